//! One dump, and the byte order of its words.

use super::cells::Notation;
use super::format::Format;
use super::row::Row;
use crate::input::text::place::PlacedError;
use crate::input::text::wholeness::is_whole;

/// A dump found in a text.
#[derive(Debug)]
pub struct Section {
    /// The position of its first row.
    pub(super) at: usize,
    /// The end of its last row.
    pub(super) end: usize,
    /// The offset of its first row.
    pub(super) start: u64,
    /// The time at the start of a line before the first row, such as that of a packet.
    pub(super) time: Option<u64>,
    pub(super) bytes: Vec<u8>,
    /// The name of its notation, for messages.
    pub(super) notation: &'static str,
    /// Present if its cells have several bytes, until their order is chosen.
    pub(super) words: Option<Words>,
    /// The position at which the text omits the rest.
    pub(super) cut: Option<usize>,
    pub(super) beginning: Beginning,
    pub(super) certainty: Certainty,
    pub(super) characters: CharacterColumn,
    /// The end of the first row of characters that lacks spaces for which its offsets ask.
    pub(super) restored: Option<usize>,
    /// Whether any row of characters [is untrimmed](Row::is_untrimmed).
    pub(super) is_untrimmed: bool,
}

/// The way in which a dump begins.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Beginning {
    /// With a row that stands on its own.
    Plain,
    /// After an omission, so that the context of its bytes is unknown.
    AfterOmission,
    /// With a number that may be part of a label, as in `part 100: 00 12`, until the next offset refutes that.
    MaybeLabel,
}

/// Whether lines that look like rows are a dump.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Certainty {
    /// They may be numbers in other text.
    Doubtful,
    /// The first row or consecutive offsets confirm them.
    Confirmed,
}

/// The column of characters after the bytes, as far as the complete rows show it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum CharacterColumn {
    /// No row is complete yet.
    Unknown,
    /// No row has characters.
    Absent,
    /// The first column in which any row has them.
    At(usize),
}

impl CharacterColumn {
    /// Takes a further row into account, which has characters from `column` on, or none.
    pub(super) fn with_row(self, column: Option<usize>) -> CharacterColumn {
        match (self, column) {
            (CharacterColumn::At(known), Some(column)) => CharacterColumn::At(known.min(column)),
            (CharacterColumn::At(_), None) => self,
            (_, Some(column)) => CharacterColumn::At(column),
            (_, None) => CharacterColumn::Absent,
        }
    }
}

/// What is known about the byte order of cells with several bytes.
#[derive(Debug)]
pub(super) struct Words {
    /// The bytes if the cells are little-endian.
    pub turned: Vec<u8>,
    /// The number of rows whose characters match the bytes as written, less the number of rows whose
    /// characters match them turned.
    pub order: isize,
    /// Whether the tool prints them in the order of the machine, as od, hexdump and debuggers do. Other tools
    /// keep the order of the bytes unless they are told otherwise.
    is_native: bool,
}

impl Section {
    /// An empty dump that begins with a row.
    pub(super) fn new(row: &Row<'_>, offset: u64, format: Format) -> Section {
        let is_of_od = format.notation.is_some() && matches!(row.margin.width(), 6 | 7);
        let words = Words { turned: Vec::new(), order: 0, is_native: is_of_od || row.has_prefixed_words() };
        let has_words = row.cell_size() > 1;
        Section {
            at: row.margin.at,
            end: row.body.end(),
            start: offset,
            time: None,
            bytes: Vec::new(),
            notation: match row.notation {
                _ if has_words && words.is_native => "a dump of big-endian words",
                Notation::Hex => "a hex dump",
                Notation::Bits => "a dump of bits",
                Notation::Tabbed => "the output of a debugger",
                Notation::Octal(_) => "an octal dump",
                Notation::Decimal(_) => "a decimal dump",
                Notation::Characters => "a dump of characters",
            },
            words: has_words.then_some(words),
            cut: None,
            beginning: Beginning::Plain,
            certainty: Certainty::Doubtful,
            characters: CharacterColumn::Unknown,
            restored: None,
            is_untrimmed: false,
        }
    }

    /// Whether the dump is confirmed and complete from its first byte.
    pub(super) fn is_usable(&self) -> bool {
        self.certainty == Certainty::Confirmed && self.beginning == Beginning::Plain
    }

    /// Appends `length` bytes by repeating the last `count`.
    pub(super) fn repeat(&mut self, count: usize, length: usize) {
        let turned = self.words.as_mut().map(|words| &mut words.turned);
        for bytes in turned.into_iter().chain([&mut self.bytes]) {
            let last = bytes[bytes.len() - count..].to_vec();
            bytes.extend(last.iter().cycle().take(length));
        }
    }

    fn turn(&mut self) {
        if let Some(words) = self.words.take() {
            self.bytes = words.turned;
            self.notation = "a dump of little-endian words";
        }
    }
}

/// Decides the byte order of each dump with words: by its column of characters, or else by the size field.
///
/// # Errors
/// If neither shows the order of words that depend on the machine.
pub(super) fn choose_byte_orders(sections: &mut [Section]) -> Result<(), PlacedError> {
    let mut usable = Vec::from_iter(sections.iter_mut().filter(|section| section.is_usable()));
    let total_order: isize = usable.iter().filter_map(|section| Some(section.words.as_ref()?.order)).sum();
    for section in &mut usable {
        let Some(words) = &section.words else { continue };
        // A size such as 0x0101 fits both orders, and nearly all machines are little-endian.
        let is_straight = || is_whole(&section.bytes) && !(words.is_native && is_whole(&words.turned));
        if words.order > 0 || (words.order == 0 && is_straight()) {
            section.words = None;
        } else if words.order < 0 || is_whole(&words.turned) {
            section.turn();
        }
    }
    if usable.iter().all(|section| section.words.is_none()) {
        return Ok(());
    }
    // The others may be the parts of a frame.
    let are_whole = |turned: bool| {
        let mut all = Vec::new();
        for section in &usable {
            match &section.words {
                Some(words) if turned => all.extend(&words.turned),
                _ => all.extend(&section.bytes),
            }
        }
        is_whole(&all)
    };
    if are_whole(false) {
        return Ok(());
    }
    if total_order < 0 || are_whole(true) {
        usable.into_iter().for_each(Section::turn);
        return Ok(());
    }
    match usable.iter().find(|section| section.words.as_ref().is_some_and(|words| words.is_native)) {
        None => Ok(()),
        Some(section) => Err(PlacedError::new(
            section.at,
            "expected single bytes in hex, found words, whose byte order depends on the machine; use \
             `hexdump -C`, `od -tx1` or `xxd`",
        )),
    }
}
