//! The time in which a finding is in effect, and the causes that fit that time.

use std::hash::{BuildHasher, Hash};

use super::incidents::IncidentPart;
use super::{Key, Link, is_harmless, shows_harm};
use crate::analysis::cluster::Cluster;
use crate::analysis::coverage::View;
use crate::analysis::findings::{Evidence, Finding, Id, Severity, Subject};
use crate::capture::{Duration, Period, Time, elapsed};
use crate::query::Filter;

/// The time for which a wrong configuration can have effects before it shows, such as until the next heartbeat.
const UNNOTICED: Duration = Duration::from_secs(10);

/// Something that is always so shows within this time of the first message.
const AT_FIRST: Duration = Duration::from_secs(3);

/// What a rule knows about the time of a finding, beyond the times of its evidence.
#[derive(Default, Debug)]
pub struct Span {
    earliest_start: Option<Time>,
    latest_start: Option<Time>,
    end: Option<Time>,
    /// The last time at which the capture shows a condition, if that is later than what has proven it.
    confirmed: Option<Time>,
    /// The time in which it did harm that showed only later.
    harm: Option<Period>,
    is_standing: bool,
    is_configured: bool,
    /// The time before which a standing finding is known not to have been in effect.
    not_before: Option<Time>,
    /// Whether the capture shows no time without it.
    pub(super) was_always_so: bool,
    pub(super) incident: IncidentPart,
    /// Whether the capture has several clusters, and it is unknown which of them it is about.
    pub(super) is_cluster_unknown: bool,
    /// Whether its rule has said which nodes it concerns. Otherwise, its nodes are the last known replicas of its
    /// partitions, which can be others than at its time.
    pub(super) names_nodes: bool,
    /// The time from which the capture could have shown it, if that is later than the first message.
    pub(super) observable_since: Option<Time>,
    /// Whether a broker, the network or a member failed, or kept clients waiting.
    pub(super) is_disruption: bool,
    /// Whether it is only a symptom, although others of its kind can be causes.
    is_symptom: bool,
    /// The kinds of causes that its own evidence speaks against.
    refuted_causes: Vec<Id>,
    /// The kinds of consequences that it cannot have, although others of its kind can.
    excluded_effects: &'static [Id],
    /// A link of its kind by which it explains nothing.
    pub(super) unused_link: Option<Link>,
    /// The kinds of consequences that it can only have if they have begun by a time.
    early_effects: Option<(&'static [Id], Time)>,
    /// The API key and the error code, if it is about error responses.
    pub(in crate::analysis) refusal: Option<(i16, i16)>,
    /// The only API whose errors it can cause, and the only such error codes.
    refused_api: Option<i16>,
    refused_with: Option<Vec<i16>>,
    /// Whether it is about a client whose address other clients have too.
    pub(in crate::analysis::findings) shares_address: bool,
    /// Set if it is one of several episodes of its subject: a hash of what they must agree in to be folded.
    pub(super) variant: Option<u64>,
    /// The episode with the greatest weight stands for the others.
    pub(super) weight: i64,
}

impl Finding {
    /// States that it began somewhere between a time and its first evidence. The time is earlier for a condition
    /// that shows late, and later for a symptom whose first occurrences are normal.
    pub(crate) fn may_begin_at(&mut self, time: impl Into<Option<Time>>) -> &mut Finding {
        let time = time.into();
        self.span.earliest_start = self.span.earliest_start.into_iter().chain(time).min();
        self.span.latest_start = self.span.latest_start.max(time);
        self
    }

    /// States that it is in effect beyond its last evidence.
    pub(crate) fn lasts_until(&mut self, time: impl Into<Option<Time>>) -> &mut Finding {
        self.span.end = self.span.end.max(time.into());
        self
    }

    /// States that the capture still shows it at a time. That becomes its last time, but is of no use for finding causes.
    pub(crate) fn confirmed_at(&mut self, time: impl Into<Option<Time>>) -> &mut Finding {
        self.span.confirmed = self.span.confirmed.max(time.into());
        self
    }

    /// States a period in which it did harm that showed only later, such as that of lost writes. That is among its
    /// times, but is of no use for finding causes.
    pub(crate) fn harmed(&mut self, period: Option<Period>) -> &mut Finding {
        let Some(period) = period else { return self };
        self.span.harm = Some(self.span.harm.map_or(period, |known| known.hull(period)));
        self.lasted(period.start, period.end)
    }

    /// Extends its times to all that a period selects it by, once its cause is known.
    pub(in crate::analysis) fn complete_times(&mut self) {
        self.evidence.extend_to(self.span.confirmed);
        self.evidence.extend_over(self.span.harm);
        let Some(described) = self.evidence.times else { return };
        let mut others = self.evidence.stretches();
        others.retain(|stretch| !stretch.overlaps(described));
        if !others.is_empty() {
            self.evidence.extend_over(others);
            self.and("It also happened in other episodes, which are not counted.");
        }
    }

    /// States a time throughout which clients waited or suffered from it, whatever the times of its messages.
    pub(crate) fn lasted(
        &mut self,
        start: impl Into<Option<Time>>,
        end: impl Into<Option<Time>>,
    ) -> &mut Finding {
        self.evidence.lasted(start, end);
        self
    }

    /// States the times of other episodes, if it describes only the worst. Each must be the same finding by itself, since
    /// a period that has one of them selects it.
    pub(crate) fn recurred(&mut self, episodes: impl IntoIterator<Item = Evidence>) -> &mut Finding {
        self.evidence.recurred(episodes);
        self
    }

    /// States the episodes that are this finding by themselves. Stray occurrences outside of them can still have the
    /// same cause or consequences, but are not among its times.
    pub(crate) fn only_in(&mut self, episodes: &[Period]) -> &mut Finding {
        self.may_begin_at(self.evidence.first());
        self.lasts_until(self.evidence.last());
        self.evidence.narrow_to(episodes);
        self
    }

    /// Whether it lasts into the period of a filter. That is unknown without times.
    pub(in crate::analysis::findings) fn lasts_into(&self, filter: &Filter, cluster: &Cluster) -> bool {
        if !filter.has_period() {
            return true;
        }
        // The reader of frames has applied the filter.
        let Some(capture) = cluster.times() else { return matches!(self.subject, Subject::File(_)) };
        let touches = |times| filter.touches_period(times, capture.start);
        let stretches = self.evidence.stretches();
        if self.span.is_standing || stretches.is_empty() {
            stretches.into_iter().reduce(Period::hull).is_none_or(touches)
        } else {
            stretches.into_iter().any(touches)
        }
    }

    /// States that it is over at a time.
    pub(crate) fn ends_at(&mut self, time: Time) -> &mut Finding {
        self.span.end = Some(time);
        self
    }

    /// States that it is a configuration that shows as soon as it is used, and then stays in effect.
    pub(crate) fn configured(&mut self) -> &mut Finding {
        self.span.is_configured = true;
        self.standing()
    }

    /// Notes whether it began during the capture.
    pub(crate) fn date(&mut self, cluster: &Cluster) {
        if self.span.is_configured {
            self.date_configuration(cluster);
        }
        let Some(capture) = cluster.times() else { return };
        self.span.was_always_so = if self.span.is_standing {
            self.span.not_before.is_none_or(|time| time <= capture.start)
        } else {
            let since = cluster.start().max(self.span.observable_since);
            let is_there_at_first =
                elapsed(since, self.evidence.first()).is_some_and(|time| time <= AT_FIRST);
            is_there_at_first && self.evidence.duration() >= capture.duration() / 2
        };
    }

    /// Gives a configuration its time. It has no start if the capture can lack earlier evidence.
    fn date_configuration(&mut self, cluster: &Cluster) {
        let (coverage, first) = (cluster.coverage(), self.earliest_start());
        let mut views = self.keys.iter().filter_map(|key| match *key {
            Key::Client(client) => Some(View::from(client)),
            Key::Host(host) => Some(View::from(host)),
            Key::Broker(broker) => Some(View::from(broker)),
            _ => None,
        });
        if views.all(|view| coverage.has_beginning(view) && coverage.has_all_messages(view, None, first)) {
            self.span.not_before = first.map(|first| first - UNNOTICED);
        }
    }

    /// States that it is in effect throughout the capture.
    pub(crate) fn standing(&mut self) -> &mut Finding {
        self.span.is_standing = true;
        self
    }

    /// States that a standing finding began at a time in the capture.
    pub(crate) fn not_before(&mut self, time: Time) -> &mut Finding {
        self.span.not_before = Some(time);
        self
    }

    /// States that its evidence speaks against these kinds of causes.
    pub(crate) fn refutes(&mut self, ids: &[Id]) -> &mut Finding {
        self.span.refuted_causes.extend(ids);
        self
    }

    /// States that the capture could not have shown it before a time, so it can be older.
    pub(crate) fn observable_since(&mut self, time: Option<Time>) -> &mut Finding {
        self.span.observable_since = time;
        self
    }

    /// States that a broker, the network or a member failed or kept clients waiting, however briefly.
    pub(crate) fn disrupts(&mut self) -> &mut Finding {
        self.span.is_disruption = true;
        self
    }

    /// States that it is the cause of no other finding.
    pub(crate) fn explains_nothing(&mut self) -> &mut Finding {
        self.span.is_symptom = true;
        self
    }

    /// States that one of the links of its kind does not apply to it.
    pub(crate) fn explains_nothing_by(&mut self, link: Link) -> &mut Finding {
        self.span.unused_link = Some(link);
        self
    }

    /// States that it is not the cause of these kinds of findings.
    pub(crate) fn does_not_explain(&mut self, ids: &'static [Id]) -> &mut Finding {
        self.span.excluded_effects = ids;
        self
    }

    /// States that it is about the responses of an API that have an error code.
    pub(crate) fn is_refusal(&mut self, api: i16, code: i16) -> &mut Finding {
        self.span.refusal = Some((api, code));
        self
    }

    /// Limits the error responses that it explains to an API and to some codes, as far as these are known.
    pub(crate) fn explains_errors(&mut self, api: Option<i16>, codes: Option<Vec<i16>>) -> &mut Finding {
        self.span.refused_api = api;
        self.span.refused_with = codes;
        self
    }

    /// States that these kinds of consequences cannot begin after its first evidence.
    pub(crate) fn explains_only_earlier(&mut self, ids: &'static [Id]) -> &mut Finding {
        self.span.early_effects = self.evidence.first().map(|first| (ids, first));
        self
    }

    /// States that it is one episode. After each has been linked to its cause, those with the same subject,
    /// variant, severity and cause are folded into the one with the greatest weight.
    pub(crate) fn episode(&mut self, variant: impl Hash, weight: i64) -> &mut Finding {
        self.span.variant = Some(foldhash::quality::FixedState::default().hash_one(variant));
        self.span.weight = weight;
        self
    }

    /// The time within which it began.
    pub(super) fn onset(&self) -> Option<Period> {
        let first = self.evidence.first()?;
        Some(Period::new(
            self.earliest_start()?,
            self.span.latest_start.map_or(first, |latest| latest.max(first)),
        ))
    }

    /// The time in which it can have had effects.
    pub(in crate::analysis::findings) fn time_in_effect(&self) -> Option<Period> {
        Some(Period::new(self.earliest_start()?, self.span.end.max(self.evidence.last())?))
    }

    fn earliest_start(&self) -> Option<Time> {
        self.span.earliest_start.into_iter().chain(self.evidence.first()).min()
    }
}

/// Whether the severities, the evidence and the times of two findings allow that one is the cause of the
/// other.
pub(super) fn can_explain(cause: &Finding, effect: &Finding) -> bool {
    if cause.span.is_symptom || is_harmless(cause) && shows_harm(effect) {
        return false;
    }
    if let Some((ids, last_start)) = cause.span.early_effects
        && effect.kind.is_among(ids)
        && effect.earliest_start() > Some(last_start)
    {
        return false;
    }
    if is_refuted(cause, effect) {
        return false;
    }
    if let Some((api, code)) = effect.span.refusal
        && (cause.span.refused_api.is_some_and(|own| own != api)
            || cause.span.refused_with.as_ref().is_some_and(|codes| !codes.contains(&code)))
    {
        return false;
    }
    // A request that gets an error code has no other effect.
    if effect.span.refusal.is_none()
        && cause.span.refused_with.as_ref().is_some_and(|codes| !codes.is_empty())
    {
        return false;
    }
    if effect
        .evidence
        .first()
        .is_some_and(|first| effect.span.latest_start.max(Some(first)) < cause.span.not_before)
    {
        return false;
    }
    let times = cause.earliest_start().zip(effect.evidence.times).filter(|_| !cause.span.is_standing);
    let Some((_, times)) = times else {
        return cause.severity > Severity::Info;
    };
    let Some((period, onset)) = cause.time_in_effect().zip(effect.onset()) else { return false };
    // A harmless disturbance does not explain something that lies mostly outside of it.
    period.overlaps(onset) && (!is_harmless(cause) || lies_mostly_within(times, period))
}

/// Whether the evidence of one of two findings speaks against a link between their kinds.
pub(super) fn is_refuted(cause: &Finding, effect: &Finding) -> bool {
    cause.kind.is_among(&effect.span.refuted_causes) || effect.kind.is_among(cause.span.excluded_effects)
}

pub(super) fn lies_mostly_within(times: Period, period: Period) -> bool {
    let before = (period.start - times.start).max(Duration::ZERO);
    let after = (times.end - period.end).max(Duration::ZERO);
    before + after <= period.duration()
}
