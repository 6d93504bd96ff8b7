//! Compares two conversations. Their messages are paired by direction, API and order.

use std::collections::{BTreeSet, HashMap};
use std::io::{self, Write};

use super::DiffArgs;
use super::message::{GUESS, Message};
use super::output::DiffForm;
use super::pair::{field_names, note_unmatched};
use crate::cli::budget;
use crate::cli::exit::{Error, Outcome};
use crate::cli::output::output_files;
use crate::cli::terminal::streams::{say, written};
use kdissect::inspect::diff::{Aligned, Comparison, Which, by_key};
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::layout::Catalogue;
use kdissect::render::Theme;
use kdissect::render::diff::conversation::{Report, Totals, write_sides};
use kdissect::render::diff::json;
use kdissect::render::diff::text::write_causes;
use kdissect::support::budget::{Account, Share};

/// The frames of an input, or the messages of a connection.
pub struct Conversation {
    name: String,
    is_captured: bool,
    messages: Vec<Message>,
    /// Whether messages or parts of them are missing, or were not decrypted.
    pub has_gaps: bool,
    memory: Account,
    /// Whether a message had no room. Later ones are not kept either, since they would get the wrong partners.
    is_full: bool,
}

impl Conversation {
    pub fn of_frames(name: String) -> Conversation {
        let memory = budget::get().account(Share::Tables, "the end of a conversation is not compared");
        Conversation {
            name,
            is_captured: false,
            messages: Vec::new(),
            has_gaps: false,
            memory,
            is_full: false,
        }
    }

    pub fn of_capture(name: String) -> Conversation {
        Conversation { is_captured: true, ..Conversation::of_frames(name) }
    }

    pub fn add(&mut self, message: Message) {
        let bytes = size_of::<Message>() + message.name.len() + message.bytes.len() + message.tree.memory();
        self.is_full = self.is_full || !self.memory.take(bytes);
        if !self.is_full {
            self.messages.push(message);
        }
    }

    /// Puts the first frame of an input before the others.
    pub fn after(mut self, first: Message) -> Conversation {
        self.messages.insert(0, Message { name: format!("{}, frame 1", first.name), ..first });
        self
    }

    /// Says what the comparison cannot cover.
    fn omissions(&self) -> Vec<String> {
        let mut lines = Vec::from_iter(self.messages.first().and_then(|first| first.stray_bytes.clone()));
        if self.has_gaps {
            lines.push(format!(
                "{}: has gaps or undecrypted data, so the comparison is incomplete",
                self.name
            ));
        }
        lines
    }
}

pub fn run(args: &DiffArgs, [a, b]: [Conversation; 2], decoder: &mut Decoder<'_>) -> Result<Outcome, Error> {
    let theme = args.theme();
    let noun = if a.is_captured { "message" } else { "frame" };
    let omissions = [a.omissions(), b.omissions()].concat();
    let sides = [(a.name.as_str(), a.messages.len()), (b.name.as_str(), b.messages.len())];
    let mut comparer = Comparer {
        args,
        catalogue: decoder.catalogue(),
        theme: &theme,
        skips_correlation_ids: a.is_captured,
        report: Report::new(noun, args.full_values, &theme),
        totals: Totals::default(),
        causes: Causes::default(),
        has_flaws: false,
        has_guess: false,
        pictured: None,
        unmatched: args.ignore.clone(),
        names: BTreeSet::new(),
    };
    let mut out = args.output()?;
    let aligned = align(&a, &b);
    let form = args.form();
    if form == DiffForm::Annotated {
        written(write_sides(&mut out, sides, noun, &theme))?;
    }
    let compared = comparer.all(&mut out, &aligned, [a.messages, b.messages], decoder);
    let Comparer { report, totals, causes, has_flaws, has_guess, pictured, unmatched, names, .. } = comparer;
    let finish = |out: &mut dyn Write| {
        if let Some([a, b]) = &pictured {
            args.write_side_by_side(out, [a, b], decoder.catalogue(), &theme)?;
        }
        if matches!(form, DiffForm::Json | DiffForm::Picture) {
            causes.lines().iter().for_each(say);
            return out.flush();
        }
        write_causes(out, &causes.lines(), &theme)?;
        if form == DiffForm::Changes {
            write_sides(out, sides, noun, &theme)?;
        }
        report.write(out)?;
        totals.write(out, noun, &theme)?;
        out.flush()
    };
    written(compared.and_then(|()| finish(&mut out)))?;
    if let Some([a, b]) = &pictured {
        let numbers = format!("--{noun} {},{}", a.number, b.number);
        say(format!("note: {}; a picture has one pair, here that of {numbers}", totals.text(noun)));
    } else if totals.pairs == 0 && matches!(form, DiffForm::Json | DiffForm::Picture) {
        say(totals.text(noun));
        output_files::keep_existing();
    }
    if has_guess {
        say(format!("note: {GUESS}"));
    }
    note_unmatched(&unmatched, &names);
    omissions.iter().for_each(say);
    let is_equal = totals.pairs > 0 && totals.differing == 0 && totals.unpaired == [0, 0];
    Ok(if is_equal && !has_flaws && omissions.is_empty() { Outcome::Fine } else { Outcome::Malformed })
}

fn align(a: &Conversation, b: &Conversation) -> Vec<Aligned> {
    let keys = |side: &Conversation| {
        Vec::from_iter(
            side.messages.iter().map(|message| (message.heading.direction, message.heading.api_key)),
        )
    };
    let mut aligned = by_key(&keys(a), &keys(b));
    // The partners of the others may be among the messages that were not kept.
    aligned.retain(|aligned| match aligned {
        Aligned::Both(..) => true,
        Aligned::OnlyA(_) => !b.is_full,
        Aligned::OnlyB(_) => !a.is_full,
    });
    aligned
}

/// Compares the pairs. The report collects their differences, and the other forms are written at once.
struct Comparer<'c> {
    args: &'c DiffArgs,
    catalogue: &'c Catalogue,
    theme: &'c Theme,
    skips_correlation_ids: bool,
    report: Report<'c>,
    totals: Totals,
    causes: Causes,
    /// Whether a message is malformed, or a pair could not be compared.
    has_flaws: bool,
    has_guess: bool,
    /// The pair for a picture: the first that differs, or else the first of all.
    pictured: Option<[Message; 2]>,
    /// The values of `--ignore` that have matched no field, and the names of the fields so far.
    unmatched: Vec<String>,
    names: BTreeSet<String>,
}

impl Comparer<'_> {
    fn all(
        &mut self,
        out: &mut dyn Write,
        aligned: &[Aligned],
        messages: [Vec<Message>; 2],
        decoder: &mut Decoder<'_>,
    ) -> io::Result<()> {
        let [mut a, mut b] = messages.map(|messages| Vec::from_iter(messages.into_iter().map(Some)));
        for aligned in aligned {
            let (x, y) = match *aligned {
                Aligned::Both(x, y) => (a[x].take(), b[y].take()),
                Aligned::OnlyA(x) => (a[x].take(), None),
                Aligned::OnlyB(y) => (None, b[y].take()),
            };
            match [x, y].map(|message| Some(self.decoded(message?, decoder))) {
                [Some(a), Some(b)] => {
                    let before = self.totals;
                    self.pair(out, &a, &b)?;
                    let is_first = before.pairs == 0 && self.totals.pairs == 1;
                    let is_first_differing = before.differing == 0 && self.totals.differing == 1;
                    if self.args.form() == DiffForm::Picture && (is_first || is_first_differing) {
                        self.pictured = Some([a, b]);
                    }
                }
                [Some(a), None] => self.unpaired(out, Which::A, &a)?,
                [None, Some(b)] => self.unpaired(out, Which::B, &b)?,
                [None, None] => {}
            }
        }
        Ok(())
    }

    fn decoded(&mut self, mut message: Message, decoder: &mut Decoder<'_>) -> Message {
        message.decode(decoder);
        self.has_flaws |= !message.is_sound();
        self.has_guess |= message.is_guess();
        message
    }

    fn pair(&mut self, out: &mut dyn Write, a: &Message, b: &Message) -> io::Result<()> {
        let is_sound = a.is_sound() && b.is_sound();
        // The version of a response is that of its request, and not in its bytes.
        if is_sound
            && a.bytes == b.bytes
            && a.heading.api_version == b.heading.api_version
            && self.unmatched.is_empty()
        {
            self.totals.pairs += 1;
            return Ok(());
        }
        let comparison = match a.compare(b, self.args, self.catalogue, self.skips_correlation_ids) {
            Ok(comparison) => comparison,
            Err(error) => {
                self.has_flaws = true;
                self.causes.add(&a.name, vec![error.to_string()]);
                self.unpaired(out, Which::A, a)?;
                return self.unpaired(out, Which::B, b);
            }
        };
        self.totals.pairs += 1;
        for message in [a, b] {
            self.causes.add(&message.name, self.args.causes_beside(message, self.catalogue));
        }
        self.unmatched.retain(|text| comparison.unmatched.contains(text));
        if !self.unmatched.is_empty() {
            self.names.extend(field_names([&a.tree, &b.tree]));
        }
        if !is_sound || !comparison.is_equal() {
            self.totals.differing += 1;
        } else if comparison.encodings.is_empty() {
            return Ok(());
        }
        self.show(out, [a, b], &comparison)
    }

    fn show(
        &mut self,
        out: &mut dyn Write,
        messages: [&Message; 2],
        comparison: &Comparison,
    ) -> io::Result<()> {
        let [a, b] = messages.map(|message| message.shown(self.catalogue, self.args.show_secrets));
        match self.args.form() {
            DiffForm::Changes => self.report.add_pair(a.view, b.view, comparison),
            DiffForm::Json => json::write_diff(out, a, b, comparison, &[], self.args.full_values)?,
            DiffForm::Annotated => {
                self.args.write_side_by_side(out, messages, self.catalogue, self.theme)?;
                writeln!(out)?;
            }
            DiffForm::Picture => {}
        }
        Ok(())
    }

    fn unpaired(&mut self, out: &mut dyn Write, which: Which, message: &Message) -> io::Result<()> {
        self.totals.unpaired[which as usize] += 1;
        self.causes.add(&message.name, message.causes(self.catalogue));
        let shown = message.shown(self.catalogue, self.args.show_secrets);
        if self.args.form() == DiffForm::Json {
            return json::write_unpaired(out, which, shown, &[]);
        }
        self.report.add_unpaired(which, shown.view);
        Ok(())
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
