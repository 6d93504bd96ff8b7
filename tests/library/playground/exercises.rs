//! The exercises can be solved, and only by doing what they say.

use kdissect::inspect::diagnostics::malformed_texts;
use kdissect::learn::glossary::Term;
use kdissect::learn::playground::{Draft, Edit, Exercise, Verdict, link};
use kdissect::learn::tour::{BuiltinTour, Part, Span, TOURS};

use super::{after, bytes, sample, value};
use crate::common;

fn verdict(exercise: &Exercise, draft: &Draft) -> Verdict {
    exercise.check(&draft.decode().unwrap()).unwrap()
}

fn solved(exercise: &Exercise) -> Draft {
    let start = exercise.start().unwrap_or_else(|error| panic!("{}: {error}", exercise.id));
    exercise.solution.iter().fold(start.clone(), |draft, edit| after(&draft, edit.clone()))
}

#[test]
fn each_tour_has_two_about_messages_that_it_shows() {
    for tour in TOURS {
        assert_eq!(
            Exercise::all().iter().filter(|exercise| exercise.tour == tour.name).count(),
            2,
            "{}",
            tour.name
        );
    }
    for exercise in Exercise::all() {
        let tour = BuiltinTour::find(exercise.tour).unwrap().tour(common::catalogue()).unwrap();
        let mut parts = tour.steps.iter().flat_map(|step| &step.parts);
        let is_it =
            |part: &Part| matches!(part, Part::Excerpt(excerpt) if excerpt.message + 1 == exercise.message);
        assert!(parts.any(is_it), "{}", exercise.id);
    }
}

#[test]
#[ignore = "slow"]
fn the_solution_passes_and_the_start_and_cheats_do_not() {
    let other = &sample("describe_transactions_request_v0.bin")[0];
    for exercise in Exercise::all() {
        let (id, solved) = (&exercise.id, solved(exercise));
        let start = link::open(&link::to_exercise(exercise)).unwrap().draft;
        assert!(matches!(verdict(exercise, &start), Verdict::Open | Verdict::Malformed), "{id}");
        assert_eq!(verdict(exercise, &solved), Verdict::Solved, "{id}");
        assert_eq!(verdict(exercise, other), Verdict::Other, "{id}");
        let renumbered = after(&solved, value("correlation_id", "77"));
        assert_eq!(verdict(exercise, &renumbered), Verdict::Changed("correlation_id".to_owned()), "{id}");
        assert_eq!(
            verdict(exercise, &after(&solved, bytes(solved.bytes.len(), 0, "00"))),
            Verdict::Malformed,
            "{id}"
        );
        // No step of the solution is unnecessary.
        let all_but_one = exercise.solution[..exercise.solution.len() - 1].iter();
        assert_ne!(
            verdict(exercise, &all_but_one.fold(start, |draft, edit| after(&draft, edit.clone()))),
            Verdict::Solved,
            "{id}"
        );
    }
}

#[test]
fn near_misses_do_not_pass_and_other_right_answers_do() {
    let of = |id, edit| {
        let exercise = Exercise::find(id).unwrap();
        verdict(exercise, &after(&solved(exercise), edit))
    };
    assert_eq!(of("share-group-2", value("MaxRecords", "3")), Verdict::Solved);
    assert_eq!(of("share-group-2", value("MaxRecords", "11")), Verdict::Open);
    assert_eq!(of("share-group-2", value("MaxRecords", "0")), Verdict::Open);
    // An empty value is not a tombstone.
    let path = "TopicData[0].PartitionData[0].Records.RecordBatch.Record[0].value".to_owned();
    assert_eq!(of("first-messages-2", Edit::Null { path, null: false }), Verdict::Open);
    // A new checksum for the damaged bytes makes a well-formed frame, but restores nothing.
    let checksum = Exercise::find("transaction-2").unwrap();
    let resealed = after(checksum.start().unwrap(), bytes(86, 4, "6c a9 59 b4"));
    assert_eq!(verdict(checksum, &resealed), Verdict::Open);
}

#[test]
fn the_version_of_a_malformed_frame_is_set_and_that_of_a_sound_one_converted() {
    let exercise = Exercise::find("classic-group-2").unwrap();
    let set = |draft: &Draft, version| after(draft, value("request_api_version", version));
    let start = exercise.start().unwrap();
    assert_eq!(set(start, "3"), solved(exercise));
    assert_eq!(verdict(exercise, &set(start, "2")), Verdict::Malformed);
    assert_eq!(set(&solved(exercise), "4"), after(&solved(exercise), Edit::Version { version: 4 }));
}

fn words(text: &str) -> Vec<&str> {
    text.split(|letter: char| !letter.is_alphanumeric() && letter != '_')
        .filter(|word| !word.is_empty())
        .collect()
}

/// The terms of the glossary in a text. The longest name counts, so "record batch" is not also "record".
fn terms_in(text: &str) -> Vec<&'static str> {
    let words = words(text);
    let mut rest = &words[..];
    let mut found = Vec::new();
    while !rest.is_empty() {
        let mut lengths = (1..=rest.len().min(3)).rev();
        let longest = lengths.find_map(|length| Some((length, Term::find(&rest[..length].join(" "))?)));
        found.extend(longest.map(|(_, term)| term.name.as_str()));
        rest = &rest[longest.map_or(1, |(length, _)| length)..];
    }
    found
}

#[test]
#[ignore = "slow"]
fn exercises_use_only_terms_that_the_tours_have_taught() {
    assert_eq!(terms_in("A compacted topic has record batches."), ["compaction", "topic", "record batch"]);
    let mut taught = Vec::new();
    let mut untaught = Vec::new();
    for entry in TOURS {
        let tour = entry.tour(common::catalogue()).unwrap();
        for part in tour.steps.iter().flat_map(|step| &step.parts) {
            let Part::Paragraph(spans) = part else { continue };
            for span in spans {
                let Span::Term(name) = span else { continue };
                let term = Term::find(name).unwrap_or_else(|| panic!("the glossary lacks {name}"));
                taught.push(term.name.as_str());
            }
        }
        for exercise in Exercise::all().iter().filter(|exercise| exercise.tour == entry.name) {
            let texts = [&exercise.title, &exercise.task, &exercise.hint, &exercise.lesson];
            let used = texts.into_iter().flat_map(|text| terms_in(text));
            untaught.extend(used.filter(|term| !taught.contains(term)).map(|term| (&exercise.id, term)));
        }
    }
    assert!(untaught.is_empty(), "{untaught:?}");
}

#[test]
fn no_exercise_shows_its_answer() {
    let has = |text: &str, answer: &str| {
        let answer = words(answer);
        words(text).windows(answer.len()).any(|window| window == answer)
    };
    assert!(has("A bool is 01 or 00.", "00") && !has("Order 1001", "00"));
    for exercise in Exercise::all() {
        let Exercise { id, title, task, hint, .. } = exercise;
        let start = exercise.start().unwrap().decode().unwrap();
        let diagnostics = malformed_texts(&start.tree);
        for edit in &exercise.solution {
            match edit {
                Edit::Bytes { hex, .. } => {
                    assert!(![title, task, hint].iter().any(|text| has(text, hex)), "{id}");
                    let number = format!("0x{}", hex.replace(' ', ""));
                    assert!(!diagnostics.iter().any(|text| has(text, &number)), "{id}: {diagnostics:?}");
                }
                // The task may name the value, if the question is where it belongs.
                Edit::Value { text, .. } => assert!(!has(title, text) && !has(hint, text), "{id}"),
                Edit::Null { .. } => {
                    assert!(![title, task, hint].iter().any(|text| has(text, "null")), "{id}")
                }
                _ => {}
            }
        }
    }
}
