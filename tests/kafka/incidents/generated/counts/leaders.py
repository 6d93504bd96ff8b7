"""The table of leaders, against the log of the controller."""

from collections.abc import Iterator

from counts.tables import Tables
from plan import Kind
from truth import BROKER_FAULTS, Span
from verdict import Verdict

# Brokers learn of the controller's decisions at once, unless they are paused. Responses can be slow, too.
STALE_SECONDS = 12
LEADER_NOT_AVAILABLE = 5
LISTINGS = ("Metadata", "DescribeTopicPartitions")


class Leaders(Tables):
    def judge(self) -> Iterator[Verdict]:
        for row in self.rows("leaders"):
            time = self.truth.since_origin(row["time"])
            # A broker without ZooKeeper keeps the state that it had.
            cuts = self.truth.events([Kind.CUT_ZOOKEEPER], Span(time - STALE_SECONDS, time))
            oldest = min([time - STALE_SECONDS, *(each.began for each in cuts)])
            states = self.truth.states(row["partition"], Span(oldest, time))
            subject = f"partition {row['partition']} at {time:.1f} s"
            leader, epoch = -1 if row["leader"] is None else row["leader"], row["leaderEpoch"]
            leaders = {leader} | (self.hidden_leaders(time) if leader == -1 else set())
            states = [each for each in states if each.leader in leaders and epoch in (None, each.epoch)]
            reason = None if states else "the controller has no such state"
            yield Verdict("leaders.leader", f"{subject}: leader {leader} in epoch {epoch}", reason)
            if not states:
                continue
            # An error or a fetch can show a new leader first. Its row then has the lists of a later response.
            listed = [call.until for call in self.truth.calls(*LISTINGS) if call.has_response]
            if not any(abs(each - time) < 1e-5 for each in listed):
                later = [each for each in listed if each > time]
                shown = [one for each in later for one in self.truth.states(row["partition"], Span(each, each))]
                states += [each for each in shown if each.epoch == states[-1].epoch]
            for key, field in {"isInSync": "isr", "isBeingAdded": "adding", "isBeingRemoved": "removing"}.items():
                stated = {each["nodeId"] for each in row["replicas"] if each[key]}
                true = [set(getattr(each, field)) for each in states]
                # Only a tool's requests show a reassignment, so a row need not have it.
                if row["replicas"] and (stated or key == "isInSync"):
                    reason = None if stated in true else f"the controller has {[sorted(each) for each in true]}"
                    yield Verdict(f"leaders.{key}", f"{subject}: {sorted(stated)}", reason)
            if row.get("isUncleanElection"):
                history = self.truth.history(row["partition"])
                is_unclean = any(each.is_unclean and each.leader == leader and each.time <= time for each in history)
                reason = None if is_unclean else "the controller elected it cleanly"
                yield Verdict("leaders.isUncleanElection", f"{subject}: unclean", reason)

    def hidden_leaders(self, time: float) -> set[int | None]:
        """Metadata has no leader as soon as its broker is gone, even before the partition's state changes."""
        calls = [call for call in self.truth.calls("Metadata") if abs(call.until - time) < 1e-3]
        if not any(LEADER_NOT_AVAILABLE in call.exchange.errors for call in calls):
            return set()
        return {each.broker for each in self.truth.events(BROKER_FAULTS, Span(time - 1, time))}
