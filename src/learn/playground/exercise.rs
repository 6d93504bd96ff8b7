//! The exercises at the end of the tours. They are data, in `src/learn/tour/exercises/`.
//!
//! An exercise starts from a message of its tour, with the edits of `setup`. A draft solves it if it is
//! well-formed and has the values that `solution` leads to, however they are encoded. If there are many right
//! answers, the fields in `free` may have any values for which the expression `where` is true. A tour prints the
//! bytes in the ranges of `shown`, or else all, so that the exercise can be solved without the playground.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::ops::Range;
use std::sync::{LazyLock, OnceLock};

use serde::{Deserialize, Serialize};

use super::edit::{from_hex, length_of};
use super::{Decoded, Draft, Edit, Replacement, catalogue};
use crate::capture::{DetachedMessage, Identity, Summary, TopicNames};
use crate::learn::tour::BuiltinTour;
use crate::protocol::layout::builtin;
use crate::query::expression::{Context, Query, Row};
use crate::support::budget::Budget;

macro_rules! files {
    ($($tour:literal),*) => { [$(($tour, include_str!(concat!("../tour/exercises/", $tour, ".json")))),*] };
}

const FILES: [(&str, &str); 9] = files![
    "encoding",
    "first-messages",
    "classic-group",
    "rebalance",
    "consumer-group",
    "transaction",
    "sasl-scram",
    "share-group",
    "broker"
];

/// An exercise. The page gets its texts only.
#[derive(Deserialize, Serialize, Debug)]
#[serde(deny_unknown_fields)]
pub struct Exercise {
    /// Its name in links: that of the tour, and its number.
    #[serde(skip_deserializing)]
    pub id: String,
    /// The name of its tour.
    #[serde(skip_deserializing)]
    pub tour: &'static str,
    /// Its title.
    pub title: String,
    /// What to do.
    pub task: String,
    /// How to begin.
    pub hint: String,
    /// What there is to learn from the solution.
    pub lesson: String,
    /// The number of its message in the capture of the tour, from 1.
    #[serde(skip_serializing)]
    pub message: usize,
    #[serde(default, skip_serializing)]
    setup: Vec<Edit>,
    #[serde(default, skip_serializing)]
    shown: Vec<[usize; 2]>,
    /// Edits that solve it.
    #[serde(skip_serializing)]
    pub solution: Vec<Edit>,
    #[serde(default, skip_serializing)]
    free: Vec<String>,
    #[serde(default, rename = "where", skip_serializing)]
    condition: Option<String>,
    /// The drafts before and after the solution.
    #[serde(skip)]
    drafts: OnceLock<Result<[Draft; 2], String>>,
}

/// Whether a draft solves an exercise.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[serde(tag = "kind", content = "path", rename_all = "lowercase")]
pub enum Verdict {
    /// It does.
    Solved,
    /// It is malformed.
    Malformed,
    /// It is a message of another API or direction.
    Other,
    /// A field that has nothing to do with the task has changed.
    Changed(String),
    /// The task is not done yet.
    Open,
}

impl Exercise {
    /// All exercises, in the order of the tours.
    pub fn all() -> &'static [Exercise] {
        static ALL: LazyLock<Vec<Exercise>> = LazyLock::new(|| {
            let of_tour = |(tour, json): (&'static str, &str)| {
                let read: Vec<Exercise> =
                    serde_json::from_str(json).expect("the tests read the embedded exercises");
                read.into_iter().zip(1..).map(move |(read, number)| Exercise {
                    id: format!("{tour}-{number}"),
                    tour,
                    ..read
                })
            };
            FILES.into_iter().flat_map(of_tour).collect()
        });
        &ALL
    }

    /// Finds an exercise by its id.
    pub fn find(id: &str) -> Option<&'static Exercise> {
        Exercise::all().iter().find(|exercise| exercise.id == id)
    }

    /// The draft to begin with.
    ///
    /// # Errors
    /// If the exercise is wrong. The tests solve all exercises.
    pub fn start(&self) -> Result<&Draft, String> {
        self.drafts().map(|[start, _]| start)
    }

    /// The ranges of the [first draft](Exercise::start) that a student needs to see, in ascending order.
    ///
    /// # Errors
    /// If the exercise is wrong.
    pub fn shown(&self) -> Result<Vec<Range<usize>>, String> {
        let whole = [[0, self.start()?.bytes.len()]];
        let ranges = if self.shown.is_empty() { &whole[..] } else { &self.shown };
        Ok(ranges.iter().map(|[start, end]| *start..*end).collect())
    }

    /// Whether the mistake in the first draft makes the decoder take bytes for other fields than they are.
    ///
    /// # Errors
    /// If the exercise is wrong.
    pub fn is_misread(&self) -> Result<bool, String> {
        let [start, solved] = self.drafts()?;
        let (start, solved) = (start.decode()?, solved.decode()?);
        let has_same_fields = start
            .fields()
            .map(|index| start.range(index))
            .eq(solved.fields().map(|index| solved.range(index)));
        Ok(!start.tree.is_sound() && !has_same_fields)
    }

    /// The solution as replacements in the first draft, in the order of their offsets.
    ///
    /// # Errors
    /// If the exercise is wrong.
    pub fn answer(&self) -> Result<Vec<Replacement>, String> {
        let [start, solved] = self.drafts()?;
        let solved = solved.decode()?;
        // The fields of a malformed draft cannot be compared, but its solution already says which bytes change.
        let [Edit::Bytes { at, delete, hex }] = &self.solution[..] else {
            return Ok(Replacement::between(&start.decode()?, &solved));
        };
        let field = solved.fields().find(|index| solved.range(*index).contains(at));
        let path = solved.paths[field.ok_or("The solution changes no field.")?].clone();
        Ok(vec![Replacement { path, old: *at..at + delete, new: from_hex(hex)?, is_consequence: false }])
    }

    /// Judges a draft.
    ///
    /// # Errors
    /// If the exercise is wrong.
    pub fn check(&self, draft: &Decoded<'_>) -> Result<Verdict, String> {
        let [start, solved] = self.drafts()?;
        let (start, solved) = (start.decode()?, solved.decode()?);
        if !draft.tree.is_sound() {
            return Ok(Verdict::Malformed);
        }
        if (draft.heading.direction, draft.heading.api_key)
            != (solved.heading.direction, solved.heading.api_key)
        {
            return Ok(Verdict::Other);
        }
        let [before, wanted, found] = [&start, &solved, draft].map(|decoded| self.values(decoded));
        let paths: BTreeSet<&str> = wanted.keys().chain(found.keys()).copied().collect();
        let wrong: Vec<&str> = paths.into_iter().filter(|path| wanted.get(path) != found.get(path)).collect();
        // Fields that come and go with an element or a version are on the way to a solution.
        let was_right = |path: &&&str| {
            found.contains_key(**path)
                && wanted.contains_key(**path)
                && before.get(**path) == wanted.get(**path)
        };
        if let Some(path) = wrong.iter().find(was_right) {
            return Ok(Verdict::Changed((*path).to_owned()));
        }
        let is_solved = wrong.is_empty()
            && draft.heading.api_version == solved.heading.api_version
            && self.holds(draft)?;
        Ok(if is_solved { Verdict::Solved } else { Verdict::Open })
    }

    fn drafts(&self) -> Result<&[Draft; 2], String> {
        let make = || {
            let entry = BuiltinTour::find(self.tour).ok_or("The exercise has no tour.")?;
            let tour = entry.tour(catalogue()).map_err(|error| error.to_string())?;
            let message =
                tour.messages.get(self.message.wrapping_sub(1)).ok_or("The tour has no such message.")?;
            let after = |draft: Draft, edits: &[Edit]| {
                edits.iter().try_fold(draft, |draft, edit| edit.apply(&draft).map(|edited| edited.draft))
            };
            let start = after(
                Draft::of(message.owned.frame(), &message.owned.heading, &message.owned.tree),
                &self.setup,
            )?;
            Ok([start.clone(), after(start, &self.solution)?])
        };
        self.drafts.get_or_init(make).as_ref().map_err(String::clone)
    }

    /// The values by path, without the free ones and those that depend on how others are encoded.
    fn values<'d>(&self, decoded: &'d Decoded<'_>) -> BTreeMap<&'d str, Vec<u8>> {
        let tree = &decoded.tree;
        let lengths: HashSet<usize> =
            (0..tree.nodes.len()).filter_map(|index| length_of(tree, index)).collect();
        let is_encoding = |index: usize| {
            lengths.contains(&index)
                || tree.buffer_of(index).is_some()
                || tree.nodes[index].is_builtin(builtin::CRC_32C)
        };
        let is_free = |path: &str| {
            let mut rests = self.free.iter().filter_map(|free| path.strip_prefix(free.as_str()));
            rests.any(|rest| rest.is_empty() || rest.starts_with(['.', '[']))
        };
        let values = decoded.leaves().filter(|(index, _)| !is_encoding(*index));
        values
            .map(|(index, bytes)| (decoded.paths[index].as_str(), bytes))
            .filter(|(path, _)| !is_free(path))
            .collect()
    }

    fn holds(&self, draft: &Decoded<'_>) -> Result<bool, String> {
        let Some(condition) = &self.condition else { return Ok(true) };
        let query = Query::parse(condition, catalogue()).map_err(|error| error.message)?;
        let mut summary = Summary::default();
        let names = TopicNames::default();
        let budget = Budget::default();
        let frame = draft.frame();
        let mut tree = draft.tree.duplicate();
        summary.take(&tree, tree.data(frame.bytes), &names);
        let mut facts =
            DetachedMessage::without_connection(draft.heading.clone(), summary, frame.bytes.len() as u64);
        facts.client_id = draft.heading.client_id(frame).map(str::to_owned);
        let message = facts.attach(&Identity::Unidentified, frame, &mut tree);
        Ok(query
            .matches(&Row::of(&message, Context { catalogue: catalogue(), budget: &budget, names: &names })))
    }
}
