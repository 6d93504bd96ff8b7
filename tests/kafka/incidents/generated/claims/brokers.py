"""Sentences about brokers, connections and the network."""

import itertools

from claims.patterns import node, nodes
from claims.table import ACTIONS, PRECISION, Claim, advises, never, remark, require, says
from plan import NODES, Kind
from recording import Staged
from truth import APIS, BROKER_FAULTS, BROKER_HALTS, BROKER_STOPS, LINKS, Call, Span

# The time over which the program calls a response late.
LATE = 0.25
BACKOFF = 4
# Brokers can go on listing a leader for this long after the controller has replaced it.
STALE = 2


def answers(claim: Claim, broker: int | None) -> list[float]:
    calls = claim.truth.calls(broker=broker)
    return sorted(call.until for call in calls if call.has_response)


def other_answers(claim: Claim, during: Span) -> list[Call]:
    calls = [call for call in claim.truth.calls() if call.has_response and call.until in during]
    return [call for call in calls if call.connection.broker != claim.broker]


def known(api: str) -> str:
    require(api in APIS, f"no client sends {api}")
    return api


def slow_links(claim: Claim) -> list[Staged]:
    """The slow links on the way of the responses that a finding is about."""
    calls = claim.truth.calls(client=claim.client, group=claim.group_id, broker=claim.broker, during=claim.around)
    # TCP waits longer after each loss, so a packet can be sent again seconds after the last one was lost.
    losses = claim.truth.events([Kind.LOSE_PACKETS], claim.around.widened(BACKOFF, 0))
    return [
        event
        for event in claim.truth.events(LINKS, claim.around) + losses
        if any(
            event.broker == call.connection.broker or call.run and claim.truth.is_target(event, call.run)
            for call in calls
        )
    ]


@says(
    "broker-down",
    r"{n:count} attempts? to connect to (?:[\d.]+:9092|{broker:nodeId}) failed(?: over {time:durationMs})?",
)
@says("broker-down", r"The connections were refused|The connection attempts (?:were refused or )?went unanswered")
def is_down(claim: Claim) -> None:
    require(claim.facts.get("nodeId") in (None, claim.broker), f"it is broker {claim.broker}")
    failed = claim.truth.failed_attempts(claim.broker)
    require(claim.count <= len(failed), f"only {len(failed)} attempts failed, not {claim.count}")
    claim.blame(claim.truth.events(BROKER_STOPS, claim.around, claim.broker), "the broker was running")


@says("broker-down broker-frozen", r"The broker was still listed as a leader {time:stillLeaderMs} into the outage")
def still_leads(claim: Claim) -> None:
    then = claim.span.first + claim.seconds("stillLeaderMs")
    during = Span(then - STALE, max(then, claim.span.last))
    places = {(each.topic, each.partition) for each in claim.truth.recording.states}
    states = [each for topic, partition in places for each in claim.truth.states(partition, during, topic)]
    require(any(each.leader == claim.broker for each in states), "it led no partition then")


@says("broker-down", r"The broker crashed, was killed or lost its network")
@says("broker-down", r"The broker process crashed or was killed")
def has_crashed(claim: Claim) -> None:
    claim.blame(claim.truth.events([Kind.KILL_BROKER], claim.around, claim.broker), "the broker was not killed")


@says("broker-down", r"The broker had handed over leadership before the outage|A controlled shutdown")
@says("no-response", r"The broker had already handed over its partitions")
@advises("no-response", r"Check the broker log for a controlled shutdown")
def has_shut_down(claim: Claim) -> None:
    events = claim.truth.events([Kind.RESTART_BROKER], claim.around, claim.broker)
    claim.blame(events, "the broker had no controlled shutdown")


never("broker-down", r"The broker is running but unreachable from this host, .*", "no running broker is blocked")
never("broker-down", r"Check the broker's max.connections", "no broker has a limit on connections", ACTIONS)


@says("broker-down", r"Its host is still reachable")
@says("broker-unreachable advertised-unreachable", r"The connections were refused")
def refuses(claim: Claim) -> None:
    failed = [each for each in claim.truth.failed_attempts(claim.broker) if each.opened in claim.around]
    require(any(each.is_closed_by_broker for each in failed), "its host refused no connection")


@says("broker-down", r"The capture does not show whether clients reached the other brokers")
def lacks_other_brokers(claim: Claim) -> None:
    require(not any(call.run for call in other_answers(claim, claim.span)), "it has their responses to clients")


@says("broker-unreachable advertised-unreachable", r"{n:count} attempts? to connect to {broker} failed")
def is_unreachable(claim: Claim, broker: str) -> None:
    failed = claim.truth.failed_attempts(node(broker))
    require(claim.count <= len(failed), f"only {len(failed)} attempts failed, not {claim.count}")
    claim.behind = claim.truth.events(BROKER_STOPS, claim.around, node(broker))


@says("advertised-unreachable", r"{name:source} advertised broker {n:nodeId} as {list:advertised}")
def is_advertised(claim: Claim) -> None:
    require(node(claim.facts["advertised"]) == claim.facts["nodeId"], "it has another address")


@says("advertised-unreachable", r"The cluster responded at {brokers}")
def responds_at(claim: Claim, brokers: str) -> None:
    require(all(answers(claim, each) for each in nodes(brokers)), "one of them answered nothing")


@says("broker-unreachable", r"Other brokers responded")
def others_responded(claim: Claim) -> None:
    require(other_answers(claim, claim.truth.capture), "no other broker answered")


@advises("advertised-unreachable", r"advertised\.listeners")
def doubts_address(claim: Claim) -> None:
    is_second = claim.finding["action"].startswith("Check that the broker is running")
    require(is_second, "each broker advertises a reachable address")
    require(claim.truth.events(BROKER_STOPS, claim.around, claim.broker), "the broker was running")


@says("broker-down advertised-unreachable", r"The attempts came from hosts? {list:hosts}")
def names_callers(claim: Claim) -> None:
    require(claim.truth.failed_attempts(claim.broker), "no attempt failed")


@says("broker-down", r"Established connections still worked|The broker kept responding on other connections")
def still_works(claim: Claim) -> None:
    require(any(time in claim.span for time in answers(claim, claim.broker)), "the broker answered nothing then")


@says("broker-down", r"The broker responded again after {time:backAfterMs}(?:, counted from the first failed attempt)?")
def answered_again(claim: Claim) -> None:
    expected = claim.span.first + claim.seconds("backAfterMs")
    require(any(abs(each - expected) < 1 for each in answers(claim, claim.broker)), "it answered nothing then")


@says("broker-down", r"The broker came back: Metadata listed it again after [\d.]+ m?s")
def is_listed_again(claim: Claim) -> None:
    stops = claim.truth.events(BROKER_STOPS, claim.around, claim.broker)
    # A broker is listed a moment before its start is noticed.
    require(any(each.ended and each.ended < claim.truth.capture.last + 2 for each in stops), "it stayed down")


@says("broker-down", r"The broker had been silent for {time:sinceCloseMs} by then, since it last closed a connection")
def was_silent_since_close(claim: Claim) -> None:
    back = claim.span.first + claim.seconds("backAfterMs")
    silence = Span(back - claim.seconds("sinceCloseMs") + 1, back - 1)
    require(not any(time in silence for time in answers(claim, claim.broker)), "it answered in that time")


@says("broker-down broker-frozen", r"The broker did not respond again before the capture ended")
def stayed_silent(claim: Claim) -> None:
    later = [time for time in answers(claim, claim.broker) if time > claim.span.last + PRECISION]
    require(not later, f"it answered at {min(later, default=0):.1f} s")


@says("broker-down", r"No client tried to reconnect in the last {time:untriedMs} of the capture")
def is_untried(claim: Claim) -> None:
    end = claim.truth.capture.last
    last = Span(end - claim.seconds("untriedMs") + PRECISION, end)
    require(not any(each.opened in last for each in claim.truth.failed_attempts(claim.broker)), "a client tried it")
    stayed_silent(claim)


@says("broker-down", r"The broker left the cluster and no longer leads any partitions")
def has_left(claim: Claim) -> None:
    end = claim.truth.capture.last
    for partition in claim.truth.partitions:
        states = claim.truth.states(partition, Span(end - 1, end))
        require(any(each.leader != claim.broker for each in states), f"it leads partition {partition} at the end")


@says("broker-down", r"No other broker responded during the outage")
def all_silent(claim: Claim) -> None:
    require(not other_answers(claim, claim.span.widened(-1, 0)), "other brokers answered")


@says("broker-down broker-frozen", r"Other brokers kept responding")
def others_answered(claim: Claim) -> None:
    require(other_answers(claim, claim.span), "no other broker answered")


@says("broker-down", r"The broker did not respond to any request for at least {time:silenceMs}")
@says("broker-frozen", r"(?:The broker|{broker:nodeId}) did not respond to any request for at least {time:silenceMs}")
def is_frozen(claim: Claim) -> None:
    require(claim.facts.get("nodeId") in (None, claim.broker), f"it is broker {claim.broker}")
    capture = claim.truth.capture
    times = itertools.pairwise([capture.first, *answers(claim, claim.broker), capture.last])
    longest = max(last - first for first, last in times if Span(first, last).overlaps(claim.around))
    require(longest >= claim.seconds("silenceMs") - PRECISION, f"its longest silence was {longest:.2f} s")
    claim.credit(claim.truth.events([Kind.PAUSE_BROKER], claim.around, claim.broker))


@advises("broker-down", r"why the broker stalled")
@advises("broker-frozen", r"Check the broker and any proxy for a GC pause")
def is_paused(claim: Claim) -> None:
    # A broker that starts or stops accepts connections without answering.
    require(claim.truth.events(BROKER_HALTS, claim.around, claim.broker), "the broker was not paused")


@says("broker-frozen", r"Another broker was silent until the same moment")
def is_not_alone(claim: Claim) -> None:
    quiet = Span(claim.span.last - 1.5, claim.span.last - 0.5)
    answering = {call.connection.broker for call in other_answers(claim, quiet)}
    require(len(answering) < len(NODES) - 1, "all other brokers answered")


@says("broker-frozen", r"Writes to topics? {list} with acks=all were delayed at the same time")
def writes_waited(claim: Claim, _topics: str) -> None:
    calls = [call for call in claim.truth.calls("Produce", during=claim.around) if call.wait >= 1]
    producers = [claim.truth.producer(call.connection.client_id) for call in calls]
    require(any(each and each.acks == -1 for each in producers), "no write with acks=all waited")


@says("broker-frozen", r"TCP retransmitted requests during the silence")
def drops_packets(claim: Claim) -> None:
    links = slow_links(claim)
    # A full queue drops packets too. That is a symptom, so it names no event.
    queues = [each for each in links if each.kind == Kind.SATURATE_UPLINK]
    losses = [each for each in links if each.kind == Kind.LOSE_PACKETS]
    require(queues or losses, "no packet is lost")
    claim.behind += queues
    claim.credit(losses)


@says("packet-loss", r"The {name:sender} retransmitted {n:count} TCP segments?")
@says("packet-loss", r"{n:count} TCP segments from the {name:sender} were lost in transit")
def retransmits(claim: Claim) -> None:
    own = [each for each in claim.truth.recording.connections if claim.broker in (None, each.broker)]
    true = sum(time in claim.truth.capture for each in own for time in each.retransmissions)
    require(claim.count <= true, f"there were only {true}")
    drops_packets(claim)


never("black-hole broker-down", r".*retransmi.*", "no link loses all packets")
never("connection-timer", r"The broker side (?:closed|reset) connections .*", "no timer ends connections")


@says("slow-responses", r"{n:lateResponses} {name:api} response was delayed by {time:longestMs}")
@says(
    "slow-responses",
    r"{n:lateResponses} of {n:responses} {name:api} responses (?:with acks=all )?were delayed by up to {time:longestMs}",
)
@says("slow-responses", r"{n:lateResponses} {name:api} requests? got no response for (?:up to )?{time:longestMs}")
@says(
    "slow-responses",
    r"{n:lateResponses} of {n:responses} {name:api} requests (?:with acks=all )?waited for up to {time:longestMs}",
)
def are_late(claim: Claim) -> None:
    api = claim.facts["api"]
    calls = claim.truth.calls(known(api), broker=claim.broker, during=claim.around)
    longest = max((call.duration for call in calls), default=0)
    require(longest >= claim.seconds("longestMs") - PRECISION, f"the slowest took {longest:.2f} s")
    late = sum(call.duration >= LATE for call in calls)
    require(claim.facts["lateResponses"] <= late, f"only {late} were late")
    require(claim.facts["responses"] <= len(claim.truth.calls(api, broker=claim.broker)), "there were fewer responses")


@says("slow-responses", r"Including the wait behind earlier requests, clients waited up to {time:longestLatencyMs}")
def whole_latency(claim: Claim) -> None:
    calls = claim.truth.calls(known(claim.facts["api"]), broker=claim.broker, during=claim.around)
    longest = max((call.duration for call in calls), default=0)
    require(longest >= claim.seconds("longestLatencyMs") - PRECISION, f"the slowest took {longest:.2f} s")


@says("slow-responses", r"Meanwhile, {n:promptWrites} writes with acks=1 were answered promptly")
def prompt_writes(claim: Claim) -> None:
    calls = claim.truth.calls("Produce", broker=claim.broker, during=claim.around)
    prompt = sum(call.duration < LATE + PRECISION for call in calls)
    require(claim.facts["promptWrites"] <= prompt, f"only {prompt} were prompt")


@says("slow-responses", r"The broker answered other kinds of requests at once")
def answers_others(claim: Claim) -> None:
    calls = claim.truth.calls(broker=claim.broker, during=claim.span.widened(claim.seconds("longestMs"), 1))
    require(any(call.has_response and call.wait < LATE + PRECISION for call in calls), "it answered nothing at once")


@says("slow-responses", r"Slow or stalled replication: these requests wait for all in-sync followers")
def waits_for_followers(claim: Claim) -> None:
    during = claim.span.widened(claim.seconds("longestMs") + 1, 1)
    events = claim.truth.events([*BROKER_FAULTS, Kind.LOSE_PACKETS, *LINKS], during)
    claim.blame(events, "nothing held up a follower")


remark("slow-responses", r"Less likely, the leader's own disk is slow")


@says("slow-responses", r"The slowest request was still unanswered when the capture ended")
def is_pending(claim: Claim) -> None:
    calls = claim.truth.calls(known(claim.facts["api"]), broker=claim.broker)
    require(any(call.has_request and not call.has_response for call in calls), "all were answered")


@says("slow-responses slow-connect", r"The network round trip (?:to the broker )?took [\d.]+ \w+")
@says("slow-responses slow-connect", r"Network latency accounts for most of the delay")
@says("slow-responses", r"Most of the delay came before TCP acknowledged the requests")
@says("slow-responses", r"A network problem|A host acknowledges data immediately, even if its broker is busy")
@says("slow-responses", r"Most of the delay was transfer time, from a message's first byte to its last")
@says("slow-responses", r"The throughput was {megabits:bytesPerSecond} Mbit/s per connection")
@says("slow-responses", r"Network throughput is the bottleneck")
@says("broker-frozen", r"TCP ACKs for the requests were delayed too")
@says("broker-frozen", r"A network or host problem|A paused broker's host would still send TCP ACKs")
@says("replica-behind", r"Transferring the Fetch responses took most of that time")
@says("replica-behind", r"The link between the two brokers limits replication")
@says("growing-lag", r"Transferring Fetch responses took \d+% of that time, at [\d.]+ Mbit/s")
@says("growing-lag", r"Offset commits spent most of that time on the network")
@says("growing-lag", r"The network is the bottleneck")
def is_on_network(claim: Claim) -> None:
    claim.blame(slow_links(claim), "the network was fast")


@says("slow-responses", r"The slowest request was a write to {name:slowestPartition} with acks=all")
def slowest_write(claim: Claim) -> None:
    calls = [
        call for call in claim.truth.calls("Produce", broker=claim.broker, during=claim.around) if call.duration >= LATE
    ]
    parts = [part.partition for call in calls for part in call.exchange.parts]
    require(claim.partitions(claim.facts["slowestPartition"])[0] in parts, "no write to it was late")
    producers = [claim.truth.producer(call.connection.client_id) for call in calls if call.exchange.parts]
    require(any(each and each.acks == -1 for each in producers), "none of its producers has acks=all")


@says("slow-responses", r"The partition is replicated to {brokers:followers}")
def has_followers(claim: Claim) -> None:
    stated = set(claim.facts["followers"])
    partition = claim.partitions(claim.facts["slowestPartition"])[0]
    true = [set(each.replicas) - {claim.broker} for each in claim.truth.states(partition, claim.span.widened(10, 1))]
    require(stated in true, f"they were {sorted(true[-1])} then")


@says(
    "request-timeout",
    r"Closed the connection to {broker:broker} after {time:waitedMs} without a response to {name:api}",
)
def gives_up(claim: Claim) -> None:
    claim.place = node(claim.facts["broker"])
    for call in claim.truth.calls(known(claim.facts["api"]), client=claim.client, broker=claim.place):
        closed = call.connection.closed
        if closed is None or call.connection.is_closed_by_broker or call.until < closed:
            continue
        starts = (call.exchange.asking, call.exchange.asked)
        if any(abs(closed - start - claim.seconds("waitedMs")) < PRECISION for start in starts):
            is_killed = call.run and call.run.killed and abs(call.run.killed - closed) < 0.1
            require(not is_killed, "the client did not give up, but was killed")
            return
    require(False, "it closed no connection after such a wait")


@says("request-timeout", r"The request allowed the broker to wait up to {n:maxWaitMs} ms")
@says("empty-fetches", r"The requests allowed the broker to wait up to {n:maxWaitMs} ms \(MaxWaitMs\)")
def lets_wait(claim: Claim) -> None:
    require(claim.facts["maxWaitMs"] == 500, "all fetches wait 500 ms")


never("request-timeout", r"The client's request timeout is too short for .*", "it is well above the wait")
never("request-timeout", r"Set request.timeout.ms well above fetch.max.wait.ms", "it is well above", ACTIONS)


@says("reconnect-loop", r"{n:count} consecutive connections ended without a response")
def reconnects(claim: Claim) -> None:
    opened = [each for each in claim.truth.recording.connections if each.opened in claim.truth.capture]
    mute = [each for each in opened if each.broker == claim.broker and not any(one.answered for one in each.exchanges)]
    abandoned = {id(call.connection) for call in claim.truth.calls(broker=claim.broker) if call.is_abandoned}
    require(claim.count <= len(mute) + len(abandoned), f"only {len(mute) + len(abandoned)} had no response")


@says("reconnect-loop", r"{n:count} consecutive connections were refused")
def were_refused(claim: Claim) -> None:
    reconnects(claim)
    failed = claim.truth.failed_attempts(claim.broker)
    require(claim.count <= len(failed), f"only {len(failed)} were refused")


@says("reconnect-loop", r"Nothing was listening on this port")
def is_not_listening(claim: Claim) -> None:
    require(claim.truth.events(BROKER_STOPS, claim.around, claim.broker), "the broker was running")


never("reconnect-loop", r"Check that security.protocol matches", "all listeners and clients use plain text", ACTIONS)


@says("no-response", r"(?:The broker side disconnected|The connection was reset) with {n:count} requests? unanswered")
def leaves_unanswered(claim: Claim) -> None:
    calls = claim.truth.calls(broker=claim.broker, during=claim.around)
    true = sum(call.exchange.answered is None and call.connection.is_closed_by_broker for call in calls)
    require(claim.count <= true, f"it left only {true} unanswered")


@says("no-response", r"The (?:most common )?request was {name:api} v\d+ \((?:up to )?{n:bytes} bytes\)")
def is_cut_off(claim: Claim) -> None:
    calls = claim.truth.calls(known(claim.facts["api"]), broker=claim.broker, during=claim.around)
    is_cut = any(call.exchange.answered is None and call.connection.is_closed_by_broker for call in calls)
    require(is_cut, "the broker closed no connection with such a request")


@says("no-response", r"Connection \d+ was (?:closed \(FIN\)|reset \(RST\)) \S+ \S+ after message \d+")
@says("no-response", r"Connection \d+ had been (?:closed \(FIN\)|reset \(RST\)) \S+ \S+ before message \d+ was sent.*")
def is_closed_by_broker(claim: Claim) -> None:
    is_cut_off(claim)


@says("no-response", r"At least {n} connections to \S+ were closed within \S+ \S+")
def closes_together(claim: Claim, count: str) -> None:
    ends = [each.closed for each in claim.truth.recording.connections if each.is_closed_by_broker and each.closed]
    # A client can notice the end long after it.
    most = max((sum(abs(other - end) <= 1 for other in ends) for end in ends if end <= claim.around.last), default=0)
    require(int(count) <= most, f"at most {most} ended together")


never("no-response", r"Nothing ever responded on this port, .*", "all advertised ports work")
never(
    "no-response connection-timer broker-unreachable broker-down",
    r"Behind the relay, .*|The relay .*|Meanwhile, the relay .*",
    "there is no relay",
)


@says("no-response", r"Later requests were answered")
def later_answered(claim: Claim) -> None:
    calls = claim.truth.calls(during=Span(claim.span.last, claim.truth.capture.last))
    require(any(call.run and call.is_success for call in calls), "no later request was answered")


@says("no-response", r"Only other brokers answered later requests")
def fails_over(claim: Claim) -> None:
    calls = claim.truth.calls(broker=claim.broker, during=claim.span.widened(PRECISION, PRECISION))
    closed = max(call.until for call in calls if call.exchange.answered is None and call.connection.is_closed_by_broker)
    later = Span(closed + PRECISION, claim.truth.capture.last)
    require(other_answers(claim, later), "no other broker answered")
    require(not any(time in later for time in answers(claim, claim.broker)), "this broker answered too")


@says("connection-churn", r"Opened {n:count} connections that each lasted 5 s or less")
def churns(claim: Claim) -> None:
    own = [each for each in claim.truth.recording.connections if each.client_id == claim.client]
    short = [each for each in own if each.opened is not None and each.closed and each.closed - each.opened <= 5]
    require(claim.count <= len(short), f"it had only {len(short)}")


never("connection-churn", r"Create the client once and reuse it", "each run creates one client", ACTIONS)


@says("slow-connect", r"On {n:count} connections?, the TCP handshake took {time:meanMs} on average")
def connects_slowly(claim: Claim) -> None:
    waits = [each.handshake() for each in claim.truth.recording.connections]
    require(max(waits) >= claim.seconds("meanMs") - PRECISION, f"the slowest took {max(waits):.2f} s")


@says("slow-connect", r"This includes connections to {brokers:otherBrokers}")
def others_connect_slowly(claim: Claim) -> None:
    for broker in map(node, claim.facts["otherBrokers"]):
        own = [each for each in claim.truth.recording.connections if each.broker == broker]
        is_slow = any(each.handshake() >= LATE for each in own)
        require(is_slow or abandoned_handshakes(claim, {broker}), f"broker {broker} accepted connections at once")


def abandoned_handshakes(claim: Claim, brokers: set[int | None]) -> list[float]:
    """The longest time that each slow connection without a request can have lasted."""
    own = [each for each in claim.truth.recording.connections if each.broker in brokers and not each.exchanges]
    lengths = [(each.closed or claim.truth.capture.last) - each.opened for each in own if each.opened is not None]
    return [each for each in lengths if each >= LATE]


@says(
    "slow-connect",
    r"The client gave up on {n} connections?(?: during the TCP handshake, after {time:meanMs} on average)?",
)
def abandons_handshakes(claim: Claim, count: str) -> None:
    lengths = abandoned_handshakes(claim, {claim.broker, *map(node, claim.facts.get("otherBrokers", []))})
    require(int(count) <= len(lengths), f"it gave up on {len(lengths)}")
    if claim.mentions("during the TCP handshake"):
        require(max(lengths) >= claim.seconds("meanMs") - PRECISION, f"it waited at most {max(lengths):.2f} s")


@says("slow-connect", r"Packet loss, network delay, or a full accept queue on the broker")
def overflows(claim: Claim) -> None:
    pauses = claim.truth.events([Kind.PAUSE_BROKER, Kind.LOSE_PACKETS], claim.around)
    require(pauses or slow_links(claim), "the network was fast, and the broker accepted connections at once")


@says("behind-fetch", r"Requests were blocked for up to {time:longestMs} behind a long-polling Fetch")
def waits_behind_fetch(claim: Claim) -> None:
    calls = claim.truth.calls(client=claim.client, during=claim.around)
    waits = [
        call.wait
        for before, call in itertools.product(calls, calls)
        if before.exchange.api in (APIS["Fetch"], APIS["ShareFetch"])
        and before.exchange.api != call.exchange.api
        and before.connection is call.connection
        and call.exchange.asked < before.until <= call.until
    ]
    require(
        max(waits, default=0) >= claim.seconds("longestMs") - PRECISION, "no request waited that long behind a Fetch"
    )


@says("empty-fetches", r"Received {n:perSecond} empty Fetch responses per second")
@says("empty-fetches", r"The responses arrived before that wait was over")
def fetches_nothing(claim: Claim) -> None:
    calls = [call for call in claim.truth.calls("Fetch", client=claim.client, during=claim.span) if call.wait < LATE]
    empty = sum(not any(part.batches for part in call.exchange.parts) for call in calls)
    stated = claim.facts["perSecond"] * (claim.span.last - claim.span.first)
    require(empty >= stated / 2, f"only {empty} prompt responses were empty")


def empty_fetches(claim: Claim) -> list[Call]:
    calls = claim.truth.calls("Fetch", client=claim.client, during=claim.span)
    return [call for call in calls if call.is_success and not any(part.batches for part in call.exchange.parts)]


@says("empty-fetches", r"The broker throttled the client|Throttled fetches return empty immediately")
def fetches_throttled(claim: Claim) -> None:
    is_seen = any(call.exchange.throttle_ms and call.wait < LATE for call in empty_fetches(claim))
    require(is_seen, "no prompt empty response had a throttle time")
    claim.blame(claim.truth.events([Kind.QUOTA], claim.around, runs=claim.runs), "the client had no quota")


@says("empty-fetches", r"The client exceeds a quota and ignores the throttle time")
def ignores_throttle(claim: Claim) -> None:
    fetches_throttled(claim)
    is_early = any(
        0 < each.asking - call.until < call.exchange.throttle_ms / 2000
        for call in empty_fetches(claim)
        for each in call.connection.exchanges
    )
    require(is_early, "it always waited for at least half of the throttle time")


@says("empty-fetches", r"The fetch offset was above the high watermark")
@says("empty-fetches", r"The broker does not wait for records while a consumer is ahead of the high watermark")
def fetches_ahead(claim: Claim) -> None:
    parts = [part for call in empty_fetches(claim) if call.wait < LATE for part in call.exchange.parts]
    is_ahead = any(part.high_watermark is not None and 0 <= part.high_watermark < (part.offset or 0) for part in parts)
    require(is_ahead, "no prompt empty response had a high watermark below the fetch offset")


@says("zero-window", r"The (broker|client) advertised a TCP zero window {n:count} times?")
def stops_reading(claim: Claim, side: str) -> None:
    """The truth has no windows. It shows whether that side had a reason not to read, or a message to it was held up."""
    calls = claim.truth.calls(broker=claim.broker, during=claim.around)
    if side == "broker":
        events = claim.truth.events([Kind.PAUSE_BROKER], claim.around, claim.broker)
        # A broker does not read from a connection while it handles a request or throttles the client.
        writes = [call for call in calls if call.exchange.api == APIS["Produce"]]
        is_held = any(call.duration >= LATE or call.exchange.throttle_ms for call in writes)
    else:
        events = claim.truth.events([Kind.PAUSE_CLIENT, Kind.STALL_CLIENT], claim.around)
        is_held = any(call.until - (call.exchange.answering or call.until) >= LATE for call in calls)
    require(events or is_held, f"the {side} was running, and no message to it was held up")
    claim.behind += events


@says("throttled", r"Responses had a throttle time of up to {n:throttleMs} ms")
def is_throttled(claim: Claim) -> None:
    waits = [call.exchange.throttle_ms for call in claim.truth.calls(client=claim.client) if call.has_response]
    require(claim.facts["throttleMs"] == max(waits, default=0), f"the longest wait was {max(waits, default=0)} ms")
    claim.blame(claim.truth.events([Kind.QUOTA], claim.around, runs=claim.runs), "the client had no quota")


@says("no-brokers", r"Metadata from {broker:broker} listed no brokers")
def lists_no_brokers(claim: Claim) -> None:
    """With ZooKeeper, a broker that starts answers before the controller has sent it the metadata."""
    broker = node(claim.facts["broker"])
    require(claim.truth.calls("Metadata", broker=broker, during=claim.around), "it answered no Metadata request")
    restarts = claim.truth.events(BROKER_STOPS, claim.span.widened(STALE, 0), broker)
    require(restarts and claim.truth.plan.has_zookeeper, "it was not starting")
    claim.behind += restarts


@says("no-brokers", r"A later Metadata response did list brokers")
def lists_brokers_later(claim: Claim) -> None:
    calls = claim.truth.calls("Metadata", client=claim.client)
    require(any(call.has_response and call.until > claim.span.last for call in calls), "there was no later one")
