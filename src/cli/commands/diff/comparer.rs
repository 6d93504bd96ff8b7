//! Compares many pairs. The report collects their differences, and the other forms are written at once.

use std::collections::{BTreeSet, HashMap};
use std::io::{self, Write};

use super::DiffArgs;
use super::message::{Compared, GUESS};
use super::output::DiffForm;
use super::pair::{field_names, note_unmatched, with_remedy};
use crate::cli::account::RunAccount;
use crate::cli::exit::{Error, Outcome};
use crate::cli::output::output_files::Yield;
use crate::cli::terminal::streams::{say, written};
use kdissect::inspect::diff::{Comparison, PER_RUN, Passage, Which};
use kdissect::protocol::decode::Decoder;
use kdissect::render::Theme;
use kdissect::render::diff::conversation::{Report, Totals, name_and_version, write_closing, write_sides};
use kdissect::render::diff::json;
use kdissect::render::diff::relay::RelaySummary;
use kdissect::render::diff::text::write_causes;

pub struct Comparer<'c, 'd> {
    args: &'c DiffArgs,
    decoder: &'c mut Decoder<'d>,
    theme: &'c Theme,
    noun: &'static str,
    pub skips_correlation_ids: bool,
    /// What a relay has done, if the sides are its legs.
    pub relay: Option<RelaySummary>,
    report: Report<'c>,
    totals: Totals,
    causes: Causes,
    /// Whether a message is malformed, or a pair could not be compared.
    has_flaws: bool,
    has_guess: bool,
    /// The pair for a picture: the first that differs, or else the first of all.
    pictured: Option<([Compared; 2], Comparison)>,
    /// The values of `--ignore` that have matched no field, and the names of the fields so far.
    unmatched: Vec<String>,
    names: BTreeSet<String>,
}

impl<'c, 'd> Comparer<'c, 'd> {
    pub fn new(
        args: &'c DiffArgs,
        decoder: &'c mut Decoder<'d>,
        theme: &'c Theme,
        report: Report<'c>,
        noun: &'static str,
    ) -> Self {
        Comparer {
            args,
            decoder,
            theme,
            noun,
            skips_correlation_ids: false,
            relay: None,
            report,
            totals: Totals::default(),
            causes: Causes::default(),
            has_flaws: false,
            has_guess: false,
            pictured: None,
            unmatched: args.ignore.iter().filter(|text| *text != PER_RUN).cloned().collect(),
            names: BTreeSet::new(),
        }
    }

    fn decode(&mut self, message: &mut Compared) {
        message.decode(self.decoder);
        self.has_flaws |= !message.is_sound();
    }

    /// `ProduceRequest v9`.
    pub fn title(&mut self, message: &mut Compared) -> String {
        self.decode(message);
        name_and_version(message.view(self.decoder.catalogue(), false))
    }

    /// Compares two messages, and returns whether it could. `passage` is set if a relay has made b of a.
    pub fn pair(
        &mut self,
        out: &mut dyn Write,
        [mut a, mut b]: [Compared; 2],
        passage: Option<Passage>,
    ) -> io::Result<bool> {
        let (args, catalogue) = (self.args, self.decoder.catalogue());
        // The other forms show only pairs.
        let passage = if matches!(args.form(), DiffForm::Changes | DiffForm::Json) { passage } else { None };
        self.has_guess |= a.is_guess() || b.is_guess();
        let has_same_bytes = a.has_bytes_of(&b, self.skips_correlation_ids);
        let wants_picture = args.form() == DiffForm::Picture && self.pictured.is_none();
        if has_same_bytes && a.was_sound && b.was_sound && self.unmatched.is_empty() && !wants_picture {
            self.totals.pairs += 1;
            if let Some((relay, passage)) = self.relay.as_mut().zip(passage) {
                let decodes_records = std::mem::replace(&mut self.decoder.limits.records, false);
                a.decode(self.decoder);
                self.decoder.limits.records = decodes_records;
                relay.routine.add_unchanged(passage, a.side());
            }
            return Ok(true);
        }
        self.decode(&mut a);
        self.decode(&mut b);
        let compared = a.compare(&b, args, catalogue, self.skips_correlation_ids).map_err(with_remedy);
        let mut comparison =
            match compared.and_then(|comparison| args.check_size([&a, &b]).map(|()| comparison)) {
                Ok(comparison) => comparison,
                Err(_) if has_same_bytes => Comparison::default(),
                Err(error) => {
                    self.has_flaws = true;
                    self.causes.add(&a.name, vec![error]);
                    self.unpaired(out, Which::A, a, None)?;
                    self.unpaired(out, Which::B, b, None)?;
                    return Ok(false);
                }
            };
        self.totals.pairs += 1;
        self.unmatched
            .retain(|text| comparison.unmatched.contains(text) || comparison.equal == 0 && has_same_bytes);
        if !self.unmatched.is_empty() {
            self.names.extend(field_names([&a.owned.tree, &b.owned.tree]));
        }
        let is_equal = a.is_sound() && b.is_sound() && comparison.is_equal();
        let differs = !has_same_bytes && !is_equal;
        let is_shown = differs || !comparison.encodings.is_empty();
        for message in [&a, &b] {
            let causes =
                if is_shown { args.causes_beside(message, catalogue) } else { message.causes(catalogue) };
            self.causes.add(&message.name, causes);
        }
        self.totals.differing += usize::from(differs);
        // Only the text has a summary for the routine changes, which are then taken out.
        let has_summary = args.form() == DiffForm::Changes;
        if is_shown && !has_summary {
            self.show(out, [&a, &b], &comparison)?;
        }
        if let Some((relay, passage)) = self.relay.as_mut().zip(passage) {
            relay.routine.take_from(passage, &mut comparison, [a.side(), b.side()]);
            // The fields of a malformed message are not all compared.
            if comparison.is_equal() && (a.is_sound() && b.is_sound() || a.has_bytes_of(&b, true)) {
                self.totals.routine += usize::from(differs);
            } else if differs {
                relay.add_changes(a.kind(catalogue), &comparison);
            }
        }
        if is_shown && has_summary {
            self.show(out, [&a, &b], &comparison)?;
        }
        if wants_picture || args.form() == DiffForm::Picture && differs && self.totals.differing == 1 {
            self.pictured = Some(([a, b], comparison));
        }
        Ok(true)
    }

    fn show(
        &mut self,
        out: &mut dyn Write,
        messages: [&Compared; 2],
        comparison: &Comparison,
    ) -> io::Result<()> {
        let catalogue = self.decoder.catalogue();
        let [a, b] = messages.map(|message| message.shown(catalogue, self.args.show_secrets));
        match self.args.form() {
            DiffForm::Changes => self.report.add_pair(a.view, b.view, comparison),
            DiffForm::Json => json::write_diff(out, a, b, comparison, &[], self.args.full_values)?,
            DiffForm::Annotated => {
                self.args.write_side_by_side(out, messages, comparison, catalogue, self.theme)?;
                writeln!(out)?;
            }
            DiffForm::Picture => {}
        }
        Ok(())
    }

    /// Adds a message without a partner. `fate` says more than that the other side lacks it.
    pub fn unpaired(
        &mut self,
        out: &mut dyn Write,
        which: Which,
        mut message: Compared,
        fate: Option<&str>,
    ) -> io::Result<()> {
        let catalogue = self.decoder.catalogue();
        self.decode(&mut message);
        self.has_guess |= message.is_guess();
        self.totals.unpaired[which as usize] += 1;
        self.causes.add(&message.name, message.causes(catalogue));
        let shown = message.shown(catalogue, self.args.show_secrets);
        if self.args.form() == DiffForm::Json {
            return json::write_unpaired(out, which, shown, &Vec::from_iter(fate.map(str::to_owned)));
        }
        self.report.add_unpaired(which, shown.view, fate);
        Ok(())
    }

    /// Adds a pair of requests that have different places on their connections.
    pub fn moved(
        &mut self,
        out: &mut dyn Write,
        [a, b]: [&mut Compared; 2],
        words: String,
    ) -> io::Result<()> {
        self.totals.moved += 1;
        if self.args.form() != DiffForm::Json {
            self.report.add_remark(None, words, a.number);
            return Ok(());
        }
        self.decode(b);
        let [a, b] =
            [&*a, &*b].map(|message| message.shown(self.decoder.catalogue(), self.args.show_secrets));
        json::write_moved(out, a, b, &[words])
    }

    /// Writes the rest, and says what the comparison has omitted.
    pub fn finish(
        mut self,
        out: &mut dyn Write,
        sides: [(&str, usize); 2],
        omissions: &[String],
        account: &RunAccount,
    ) -> Result<Outcome, Error> {
        let mut summary = self.relay.take();
        if let Some(summary) = &summary {
            summary.report_exceptions(&mut self.report, &mut self.totals, self.decoder.catalogue());
        }
        let Comparer { args, theme, noun, report, totals, causes, pictured, .. } = self;
        let has_summary = summary.is_some() && args.form() == DiffForm::Changes;
        let is_text = matches!(args.form(), DiffForm::Changes | DiffForm::Annotated);
        let write = |out: &mut dyn Write| {
            if let Some(([a, b], comparison)) = &pictured {
                args.write_side_by_side(out, [a, b], comparison, self.decoder.catalogue(), theme)?;
            }
            let mut closing = Vec::new();
            match &mut summary {
                Some(summary) if has_summary => summary.write(out, self.decoder.catalogue(), theme)?,
                Some(summary) => {
                    if args.form() == DiffForm::Json {
                        summary.write_exceptions(out, self.decoder.catalogue())?;
                    }
                    closing.extend(summary.delays().map(|delays| format!("the relay delays {delays}")))
                }
                None => {}
            }
            if !is_text {
                causes.lines().iter().chain(&closing).for_each(say);
                return out.flush();
            }
            write_causes(out, &causes.lines(), theme)?;
            if args.form() == DiffForm::Changes && !(has_summary && report.is_empty()) {
                write_sides(out, sides, noun, theme)?;
            }
            report.write(out)?;
            closing.push(totals.text(noun));
            write_closing(out, &closing, theme)?;
            out.flush()
        };
        written(write(out))?;
        if let Some(([a, b], _)) = &pictured {
            let numbers = format!("--{noun} {},{}", a.number, b.number);
            say(format!(
                "note: {}; a picture can show only one pair, and this one shows {numbers}",
                totals.text(noun)
            ));
        } else if totals.pairs == 0 && !is_text {
            say(totals.text(noun));
            account.add_yield(Yield::Nothing);
        }
        if self.has_guess {
            say(format!("note: {GUESS}"));
        }
        note_unmatched(&self.unmatched, &self.names);
        if !has_summary {
            omissions.iter().for_each(say);
        }
        let is_equal = totals.pairs > 0
            && totals.differing + totals.exceptions + totals.moved == 0
            && totals.unpaired == [0, 0];
        Ok(if is_equal && !self.has_flaws && omissions.is_empty() {
            Outcome::Fine
        } else {
            Outcome::Malformed
        })
    }
}

/// The distinct mistakes of the messages.
#[derive(Default)]
struct Causes {
    /// Each with the name of the first message that has it, and its count.
    found: Vec<(String, usize)>,
    places: HashMap<String, usize>,
}

impl Causes {
    fn add(&mut self, name: &str, causes: Vec<String>) {
        for cause in causes {
            let place = *self.places.entry(cause).or_insert_with_key(|cause| {
                self.found.push((format!("{name}: {cause}"), 0));
                self.found.len() - 1
            });
            self.found[place].1 += 1;
        }
    }

    fn lines(&self) -> Vec<String> {
        let line = |(text, count): &(String, usize)| match count {
            1 => text.clone(),
            _ => format!("{text} ({count} times)"),
        };
        self.found.iter().map(line).collect()
    }
}
