"""Sentences about brokers, connections and the network."""

import itertools

from claims.table import ACTIONS, PRECISION, Claim, advises, never, node, require, says, seconds
from plan import NODES, Kind
from recording import Staged
from truth import APIS, BROKER_FAULTS, BROKER_STOPS, LINKS, Call, Span

# The time over which the program calls a response late.
LATE = 0.25
BACKOFF = 4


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
        if any(event.broker == call.connection.broker or call.run and event.client == call.run.name for call in calls)
    ]


@says("broker-down", r"(?:it is broker {n}, and )?connections are refused(?: for {time})?")
@says("broker-down", r"(?:it is broker {n}, and )?connection attempts .*get no answer(?: for {time})?")
def is_down(claim: Claim, number: str | None, _time: str | None) -> None:
    require(number is None or int(number) == claim.broker, f"it is broker {claim.broker}")
    failed = claim.truth.failed_attempts(claim.broker)
    require(claim.count <= len(failed), f"only {len(failed)} attempts failed, not {claim.count}")
    claim.blame(claim.truth.events(BROKER_STOPS, claim.around, claim.broker), "the broker was running")


@says("broker-down", r"it was still named as leader after {time}, as after a crash")
def has_crashed(claim: Claim, _time: str) -> None:
    claim.blame(claim.truth.events([Kind.KILL_BROKER], claim.around, claim.broker), "the broker was not killed")


@says("broker-down no-response", r"(?:it|the broker) had handed over its partitions, as in a controlled shutdown")
def has_shut_down(claim: Claim) -> None:
    events = claim.truth.events([Kind.RESTART_BROKER], claim.around, claim.broker)
    claim.blame(events, "the broker had no controlled shutdown")


never("broker-down", r"it was still named .*, so the controller hears from it.*", "no running broker is blocked")
never("broker-down", r"the other brokers are not in the capture", "the capture has all brokers")
never("broker-down", r"Look at max.connections", "no broker has a limit on connections", ACTIONS)


@says("broker-down", r"established connections still work")
def still_works(claim: Claim) -> None:
    require(any(time in claim.span for time in answers(claim, claim.broker)), "the broker answered nothing then")


@says("broker-down", r"it answered again after {time}")
def answered_again(claim: Claim, time: str) -> None:
    expected = claim.span.first + seconds(time)
    require(any(abs(each - expected) < 1 for each in answers(claim, claim.broker)), "it answered nothing then")


@says("broker-down broker-frozen", r"it did not answer again")
def stayed_silent(claim: Claim) -> None:
    later = [time for time in answers(claim, claim.broker) if time > claim.span.last + PRECISION]
    require(not later, f"it answered at {min(later, default=0):.1f} s")


@says("broker-down", r"no client tried it again in the last {time}")
def is_untried(claim: Claim, time: str) -> None:
    end = claim.truth.capture.last
    last = Span(end - seconds(time) + PRECISION, end)
    require(not any(each.opened in last for each in claim.truth.failed_attempts(claim.broker)), "a client tried it")
    stayed_silent(claim)


@says("broker-down", r"it left the cluster, and leads no partitions any more")
def has_left(claim: Claim) -> None:
    end = claim.truth.capture.last
    for partition in claim.truth.partitions:
        states = claim.truth.states(partition, Span(end - 1, end))
        require(any(each.leader != claim.broker for each in states), f"it leads partition {partition} at the end")


@says("broker-down", r"no other broker answered meanwhile")
def all_silent(claim: Claim) -> None:
    require(not other_answers(claim, claim.span.widened(-1, 0)), "other brokers answered")


@says("broker-frozen", r"other brokers answered meanwhile")
def others_answered(claim: Claim) -> None:
    require(other_answers(claim, claim.span), "no other broker answered")


@says("broker-frozen", r"no response of any kind(?: from broker {n})? for at least {time}")
def is_frozen(claim: Claim, number: str | None, time: str) -> None:
    require(number is None or int(number) == claim.broker, f"it is broker {claim.broker}")
    capture = claim.truth.capture
    times = itertools.pairwise([capture.first, *answers(claim, claim.broker), capture.last])
    longest = max(last - first for first, last in times if Span(first, last).overlaps(claim.around))
    require(longest >= seconds(time) - PRECISION, f"its longest silence was {longest:.2f} s")
    claim.credit(claim.truth.events([Kind.PAUSE_BROKER], claim.around, claim.broker))


@advises("broker-frozen", r"Look for a pause of the broker or of a proxy at that time")
def is_paused(claim: Claim) -> None:
    # A broker that starts or stops accepts connections without answering.
    require(claim.truth.events(BROKER_FAULTS, claim.around, claim.broker), "the broker was not paused")


@says("broker-frozen", r"another broker was silent until the same moment")
def is_not_alone(claim: Claim) -> None:
    quiet = Span(claim.span.last - 1.5, claim.span.last - 0.5)
    answering = {call.connection.broker for call in other_answers(claim, quiet)}
    require(len(answering) < len(NODES) - 1, "all other brokers answered")


@says("broker-frozen", r"acks=all writes to {list} waited")
def writes_waited(claim: Claim, _topics: str) -> None:
    calls = [call for call in claim.truth.calls("Produce", during=claim.around) if call.wait >= 1]
    producers = [claim.truth.producer(call.connection.client_id) for call in calls]
    require(any(each and each.acks == -1 for each in producers), "no write with acks=all waited")


@says("broker-frozen", r"TCP retransmits requests meanwhile")
def loses_packets(claim: Claim) -> None:
    claim.blame([each for each in slow_links(claim) if each.kind == Kind.LOSE_PACKETS], "no packet is lost")


@says("packet-loss", r"retransmissions by the (?:client|broker)")
def retransmits(claim: Claim) -> None:
    own = [each for each in claim.truth.recording.connections if claim.broker in (None, each.broker)]
    true = sum(time in claim.truth.capture for each in own for time in each.retransmissions)
    require(claim.count <= true, f"there were only {true}")
    loses_packets(claim)


never("black-hole", r".*retransmi.*", "no link loses all packets")
never("connection-timer", r"connections .* from the side of the broker .*", "no timer ends connections")


@says("slow-responses", r"(1)() {name} response is late, by {time}")
@says("slow-responses", r"{n} of {n} {name} responses are late, by up to {time}")
def are_late(claim: Claim, count: str, of: str, api: str, time: str) -> None:
    calls = claim.truth.calls(known(api), broker=claim.broker, during=claim.around)
    longest = max((call.wait for call in calls), default=0)
    require(longest >= seconds(time) - PRECISION, f"the slowest took {longest:.2f} s")
    late = sum(call.wait >= LATE for call in calls)
    require(int(count) <= late, f"only {late} were late")
    require(int(of or 1) <= len(claim.truth.calls(api, broker=claim.broker)), "there were fewer responses")


@says("slow-responses", r"the slowest had not come by the end of the capture")
def is_pending(claim: Claim) -> None:
    calls = claim.truth.calls(known(claim.facts["api"]), broker=claim.broker)
    require(any(call.has_request and not call.has_response for call in calls), "all were answered")


@says("slow-responses slow-connect", r"(?:the round trip to the broker|a round trip) takes .*")
@says("slow-responses", r"most of that time passes on the network, .*")
@says("slow-responses", r"most of that time is the transfer from the first byte to the last.*")
@says("broker-frozen", r"TCP acknowledges requests just as late")
@says("replica-behind", r"the transfer of its responses takes most of the time")
@says("growing-lag", r"the transfer of its Fetch responses takes \d+% of that time, .*")
@says("growing-lag", r"its commits spend most of that time on the network")
def is_on_network(claim: Claim) -> None:
    claim.blame(slow_links(claim), "the network was fast")


@says("slow-responses", r"the slowest is for {name} with acks=all")
def slowest_write(claim: Claim, partition: str) -> None:
    calls = [
        call for call in claim.truth.calls("Produce", broker=claim.broker, during=claim.around) if call.wait >= LATE
    ]
    parts = [part.partition for call in calls for part in call.exchange.parts]
    require(claim.partitions(partition)[0] in parts, "no write to it was late")
    producers = [claim.truth.producer(call.connection.client_id) for call in calls if call.exchange.parts]
    require(any(each and each.acks == -1 for each in producers), "none of its producers has acks=all")


@says("slow-responses", r"its followers are {list}")
def has_followers(claim: Claim, followers: str) -> None:
    stated = {node(each) for each in followers.split(", ")}
    partition = claim.partitions(claim.finding["detail"])[0]
    true = [set(each.replicas) - {claim.broker} for each in claim.truth.states(partition, claim.span.widened(10, 1))]
    require(stated in true, f"they were {sorted(true[-1])} then")


@says("request-timeout", r"closes the connection to {broker} after {time} without a response to {name}")
def gives_up(claim: Claim, broker: str, time: str, api: str) -> None:
    claim.place = node(broker)
    for call in claim.truth.calls(known(api), client=claim.client, broker=node(broker)):
        closed = call.connection.closed
        if closed is None or call.connection.is_closed_by_broker or call.until < closed:
            continue
        if abs(closed - call.exchange.asked - seconds(time)) < PRECISION:
            is_killed = call.run and call.run.killed and abs(call.run.killed - closed) < 0.1
            require(not is_killed, "the client did not give up, but was killed")
            return
    require(False, "it closed no connection after such a wait")


@says("request-timeout", r"the request lets the broker wait {n} ms")
def lets_wait(_claim: Claim, wait: str) -> None:
    require(wait == "500", "all fetches wait 500 ms")


never("request-timeout", r"Set request.timeout.ms well above fetch.max.wait.ms", "it is well above", ACTIONS)


@says("reconnect-loop", r"connections in a row without a response")
def reconnects(claim: Claim) -> None:
    opened = [each for each in claim.truth.recording.connections if each.opened in claim.truth.capture]
    mute = [each for each in opened if each.broker == claim.broker and not any(one.answered for one in each.exchanges)]
    abandoned = {id(call.connection) for call in claim.truth.calls(broker=claim.broker) if call.is_abandoned}
    require(claim.count <= len(mute) + len(abandoned), f"only {len(mute) + len(abandoned)} had no response")


@says("reconnect-loop", r"all were refused")
def were_refused(claim: Claim) -> None:
    failed = claim.truth.failed_attempts(claim.broker)
    require(claim.count <= len(failed), f"only {len(failed)} were refused")


never("reconnect-loop", r"Compare security.protocol", "all listeners and clients use plain text", ACTIONS)


@says("no-response", r"requests without a response, most often {name} v\d+ of up to \d+ bytes")
def is_cut_off(claim: Claim, api: str) -> None:
    calls = claim.truth.calls(known(api), broker=claim.broker, during=claim.around)
    is_cut = any(call.exchange.answered is None and call.connection.is_closed_by_broker for call in calls)
    require(is_cut, "the broker closed no connection with such a request")


@says("no-response", r"later ones were answered")
def later_answered(claim: Claim) -> None:
    calls = claim.truth.calls(during=Span(claim.span.last, claim.truth.capture.last))
    require(any(call.run and call.is_success for call in calls), "no later request was answered")


@says("connection-churn", r"connections of less than 5 s")
def churns(claim: Claim) -> None:
    own = [each for each in claim.truth.recording.connections if each.client_id == claim.client]
    short = [each for each in own if each.opened is not None and each.closed and each.closed - each.opened <= 5]
    require(claim.count <= len(short), f"it had only {len(short)}")


never("connection-churn", r"Create the client once and reuse it", "each run creates one client", ACTIONS)


@says("slow-connect", r"the TCP handshake takes {time} on average")
def connects_slowly(claim: Claim, time: str) -> None:
    waits = [each.handshake() for each in claim.truth.recording.connections]
    require(max(waits) >= seconds(time) - PRECISION, f"the slowest took {max(waits):.2f} s")


@advises("slow-connect", r"Look for packet loss, or for a full accept queue")
def overflows(claim: Claim) -> None:
    pauses = claim.truth.events([Kind.PAUSE_BROKER, Kind.LOSE_PACKETS], claim.around)
    require(pauses, "no packet is lost, and the broker accepted connections at once")


@says("behind-fetch", r"responses up to {time} late, right after that of a Fetch request")
def waits_behind_fetch(claim: Claim, time: str) -> None:
    calls = claim.truth.calls(client=claim.client, during=claim.around)
    waits = [
        call.wait
        for before, call in itertools.product(calls, calls)
        if before.exchange.api in (APIS["Fetch"], APIS["ShareFetch"])
        and before.exchange.api != call.exchange.api
        and before.connection is call.connection
        and call.exchange.asked < before.until <= call.until
    ]
    require(max(waits, default=0) >= seconds(time) - PRECISION, "no request waited that long behind a Fetch")


@says("empty-fetches", r"{n} empty responses per second with a maximum wait of 500 ms")
@says("empty-fetches", r"()the responses come before the wait is over")
def fetches_nothing(claim: Claim, rate: str) -> None:
    calls = [call for call in claim.truth.calls("Fetch", client=claim.client, during=claim.span) if call.wait < LATE]
    empty = sum(not any(part.batches for part in call.exchange.parts) for call in calls)
    stated = int(rate or 1) * (claim.span.last - claim.span.first)
    require(empty >= stated / 2, f"only {empty} prompt responses were empty")


@says("throttled", r"responses with up to {n} ms to wait")
def is_throttled(claim: Claim, wait: str) -> None:
    waits = [call.exchange.throttle_ms for call in claim.truth.calls(client=claim.client) if call.has_response]
    require(int(wait) == max(waits, default=0), f"the longest wait was {max(waits, default=0)} ms")
    claim.blame(claim.truth.events([Kind.QUOTA], claim.around, runs=claim.runs), "the client had no quota")
