"""Sentences about saturated links, and about what happens between two captures."""

from claims.brokers import drops_packets, slow_links
from claims.patterns import seconds
from claims.table import PRECISION, Claim, never, require, says
from plan import Kind
from recording import Staged
from truth import lifetime

# The router's queue holds the data of this many seconds.
QUEUE = 3
# The least share of a limited rate that TCP acknowledges. The rest is headers and retransmissions.
GOODPUT = 0.5


def bottleneck(claim: Claim) -> Staged:
    kinds = {"client": Kind.SATURATE_UPLINK, "broker": Kind.LIMIT_RATE}
    sender = claim.facts.get("sender")
    limits = claim.truth.events([kinds[sender]] if sender else kinds.values(), claim.span)
    claim.blame(limits, "no link was limited in that direction")
    return limits[0]


@says("link-saturated", r"A link on the path has too little bandwidth for its traffic, so packets queue")
def lacks_bandwidth(claim: Claim) -> None:
    bottleneck(claim)


@says("link-saturated", r"TCP acknowledgments on this host's connections were late for {time}")
def lasts(claim: Claim, time: str) -> None:
    limit = bottleneck(claim)
    limited = min(lifetime(limit).last, claim.truth.capture.last) - limit.began
    require(seconds(time) <= limited + QUEUE, f"the link was limited for {limited:.1f} s")


@says(
    "link-saturated",
    r"TCP acknowledged about {megabits:bytesPerSecond} Mbit/s (from|to) this host for {time}, while more data was "
    r"in flight",
)
def has_rate(claim: Claim, direction: str, time: str) -> None:
    require((direction == "from") == (claim.facts["sender"] == "client"), "its facts differ")
    limit, length = bottleneck(claim), seconds(time)
    lasts(claim, time)
    # When the limit ends, the whole queue is acknowledged at once.
    most = limit.amount * (1 + QUEUE / length if limit.ended in claim.around else 1.1)
    is_near = GOODPUT * limit.amount <= claim.facts["bytesPerSecond"] <= most
    require(is_near, f"the link carried {limit.amount:.0f} bytes per second")


@says("link-saturated", r"The round trip grew from {time:shortestRoundTripMs} to {time:longestRoundTripMs}")
def has_queue(claim: Claim) -> None:
    bottleneck(claim)
    stated = claim.seconds("longestRoundTripMs")
    require(claim.seconds("shortestRoundTripMs") <= PRECISION < stated, "it grew from almost nothing")
    longest = max(call.duration for call in claim.truth.calls(during=claim.around))
    require(stated <= longest + PRECISION, f"the slowest exchange took {longest:.2f} s")


@says(
    "packet-loss",
    r"(?:The two captures show|Where the two captures overlap, they show) {n:lostBetweenCaptures} of "
    r"{n:segmentsBetweenCaptures} segments lost(?: \([\d.]+ % of the bytes\))? from ([\d.]+) to ([\d.]+)",
)
def loses_between_captures(claim: Claim, source: str, destination: str) -> None:
    require(len(claim.truth.recording.files()) == 2, "there is one capture")
    require(claim.truth.is_captured_at(claim.broker), "that broker was not captured")
    subject = claim.finding["subject"]
    hosts = [subject["address"], subject["broker"].partition(":")[0]]
    if claim.facts["sender"] == "broker":
        hosts.reverse()
    require([source, destination] == hosts, "its facts differ")
    lost = claim.facts["lostBetweenCaptures"]
    if not lost:
        is_lossless(claim)
        return
    drops_packets(claim)
    own = [each for each in claim.truth.recording.connections if each.broker == claim.broker and not each.caller]
    # A lost segment is sent again, unless its connection or the capture ends first.
    repeated = sum(len(each.retransmissions) for each in own)
    pending = sum(one.answered is None for each in own for one in each.exchanges)
    require(lost <= repeated + pending, f"only {repeated} segments were sent again")
    require(lost <= claim.facts["segmentsBetweenCaptures"], "that is more than were sent")


def is_lossless(claim: Claim) -> None:
    require(all(each.kind != Kind.LOSE_PACKETS for each in slow_links(claim)), "packets were lost between them")


never("packet-loss", r"The data was not lost between the two capture points, .*", "no packet is lost elsewhere")
never(
    "no-response connection-timer idle-connection-dropped",
    r"The capture nearer to the broker has .*, but not its reset|.* network device between the two capture points.*",
    "the router resets no connection",
)
never("idle-connection-dropped", r".* silently drops idle connections", "the router drops no idle connection")
