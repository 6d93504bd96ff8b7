//! The binary files beside a segment: indexes and producer snapshots. Their formats are described by
//! definitions, as those of messages are.

use std::io::{self, Read};
use std::sync::Arc;

use super::comparison::{Comparison, is_possible};
use super::window::Window;
use super::{LogFile, LogFileKind, Part, PartKind, ROOT};
use crate::protocol::codec::primitive::{int16, parsed, uint32};
use crate::protocol::decode::cursor::{Cursor, Scope};
use crate::protocol::decode::fields::{FieldDecoder, Route};
use crate::protocol::decode::receiver::Receiver;
use crate::protocol::layout::{Catalogue, Flags, Kind, Layout, NodeType, builtin};
use crate::protocol::tree::{Diagnostic, DiagnosticKind, FieldAt, Tree};

/// The maximum number of bytes to read of a file without separate entries. A longer one is reported as truncated.
const MAX_READ_LEN: usize = 32 << 20;

/// The format of a type of file.
struct Format {
    /// The definition of an entry, or of the whole file.
    definition: &'static str,
    /// The version of the definition. Kafka has not written any other so far.
    version: i16,
    /// Whether each entry is preceded by its version.
    has_version: bool,
    /// The size of an entry; `None` if the file is a single entry.
    size: Option<usize>,
    /// The fields that ascend from entry to entry, and whether their values must be unique.
    ascending: &'static [(&'static str, bool)],
}

fn format(kind: LogFileKind) -> Option<Format> {
    let format = |definition, size, ascending| Format {
        definition,
        version: 0,
        has_version: false,
        size: Some(size),
        ascending,
    };
    Some(match kind {
        LogFileKind::OffsetIndex => {
            format("OffsetIndexEntry", 8, &[("RelativeOffset", true), ("Position", true)])
        }
        LogFileKind::TimeIndex => {
            format("TimeIndexEntry", 12, &[("Timestamp", true), ("RelativeOffset", false)])
        }
        LogFileKind::TransactionIndex => {
            Format { has_version: true, ..format("AbortedTxn", 34, &[("LastOffset", true)]) }
        }
        LogFileKind::ProducerSnapshot => {
            Format { version: 1, has_version: true, size: None, ..format("ProducerSnapshot", 0, &[]) }
        }
        _ => return None,
    })
}

/// A truncation only moves the end of an offset or time index back (`AbstractIndex.truncateToEntries`). The entries after
/// that stay in the file until the broker overwrites them, or trims the file when it closes the segment.
#[derive(Clone, Copy, PartialEq, Eq)]
enum OldEntries {
    /// All entries have fitted so far.
    NotYet,
    /// All further entries are old.
    Reached,
    /// The file has no preallocated space or is damaged, so an entry that does not fit is damage.
    Impossible,
}

/// Reads a binary file beside a segment.
pub struct Index<R> {
    window: Window<R>,
    kind: LogFileKind,
    format: Format,
    layout: Arc<Layout>,
    /// The values of the ascending fields in the previous entry.
    before: [Option<i64>; 2],
    /// The number of entries read.
    pub entries: u64,
    /// The number of bytes in the window that belong to the last part.
    current: usize,
    is_over: bool,
    comparison: Option<Comparison>,
    old_entries: OldEntries,
}

impl LogFile {
    /// Like [`Index::new`]. The entries are also compared with the segment, if it is in the same directory.
    pub fn index<R: Read>(&self, read: R, catalogue: &Catalogue) -> Option<Index<R>> {
        Some(Index { comparison: Comparison::open(self), ..Index::new(read, self.kind, catalogue)? })
    }
}

impl<R: Read> Index<R> {
    /// Creates a reader for a type of file. Returns `None` if it is not a binary type, or the catalogue does
    /// not have its definition.
    pub fn new(read: R, kind: LogFileKind, catalogue: &Catalogue) -> Option<Index<R>> {
        let format = format(kind)?;
        let layout = Arc::clone(catalogue.layout(format.definition, format.version)?);
        let window = Window::new(read);
        let is_preallocated = matches!(kind, LogFileKind::OffsetIndex | LogFileKind::TimeIndex);
        Some(Index {
            old_entries: if is_preallocated { OldEntries::NotYet } else { OldEntries::Impossible },
            window,
            kind,
            format,
            layout,
            before: [None; 2],
            entries: 0,
            current: 0,
            is_over: false,
            comparison: None,
        })
    }

    /// The bytes of the last part, if it has a tree.
    pub fn bytes(&self) -> &[u8] {
        self.window.bytes(self.current)
    }

    /// Reads the next part, with up to `most` entries, into `tree`, which is cleared first. Returns `None` at
    /// the end.
    ///
    /// # Errors
    /// If the file cannot be read.
    pub fn next_part(&mut self, most: usize, tree: &mut Tree) -> io::Result<Option<Part>> {
        self.window.advance(std::mem::take(&mut self.current));
        tree.clear();
        let start = self.window.pos();
        tree.origin = start;
        let wanted = self.format.size.map_or(MAX_READ_LEN, |size| size * most.max(1));
        let found = self.window.peek(wanted)?.len().min(wanted);
        if found == 0 || self.is_over {
            return Ok(None);
        }
        let Some(size) = self.format.size else {
            self.is_over = found < MAX_READ_LEN;
            return self.snapshot(tree, found).map(Some);
        };
        // An entry of zeros is preallocated space. Only the first entry may be valid, for offset 0, if others
        // follow. Brokers allocate whole entries, so fewer zeros are the start of one that is cut.
        let next = self.window.bytes(found);
        let zero = |entry: &[u8]| {
            !self.format.has_version && entry.len() == size && entry.iter().all(|byte| *byte == 0)
        };
        let is_first =
            |entry: usize| self.entries == 0 && entry == 0 && !next.get(size..2 * size).is_none_or(zero);
        let used = next.chunks(size).enumerate();
        let used = used.take_while(|(index, entry)| !zero(entry) || is_first(*index)).count();
        if used == 0 {
            return self.padding(tree, start).map(Some);
        }
        let len = (used * size).min(found);
        self.current = len;
        let read = self.read_entries(tree, len);
        if read == 0 {
            self.window.skip_all()?;
            self.current = 0;
            self.is_over = true;
            return Ok(Some(Part { kind: PartKind::Undecoded, start, len: self.window.pos() - start }));
        }
        self.current = read;
        self.compare(tree)?;
        if self.old_entries == OldEntries::NotYet {
            self.find_old_entries(tree, size)?;
        }
        Ok(Some(Part { kind: PartKind::Tree, start, len: read as u64 }))
    }

    /// If an entry in `tree` does not fit and a truncation explains that, replaces all diagnostics by one note at that
    /// entry. Kafka must be able to have written it and the later ones, and none of those may fit the segment.
    fn find_old_entries(&mut self, tree: &mut Tree, size: usize) -> io::Result<()> {
        let Some(first) = tree.diagnostics.iter().map(|found| found.offset as usize / size).min() else {
            return Ok(());
        };
        let ahead = self.window.peek(MAX_READ_LEN)?;
        let is_zeros = |bytes: &[u8]| bytes.iter().all(|byte| *byte == 0);
        let padding =
            ahead.chunks_exact(size).skip(first + 1).position(is_zeros).map(|later| first + 1 + later);
        let Some(padding) = padding.filter(|padding| is_zeros(&ahead[padding * size..])) else {
            self.old_entries = OldEntries::Impossible;
            return Ok(());
        };
        let entries = Vec::from_iter(ahead[first * size..padding * size].chunks(size));
        let is_damaged = !entries.iter().all(|entry| is_possible(self.kind, entry))
            || self.comparison.as_ref().map_or(Ok(false), |segment| segment.any_fits(&entries[1..]))?;
        if is_damaged {
            self.old_entries = OldEntries::Impossible;
            return Ok(());
        }
        self.old_entries = OldEntries::Reached;
        self.comparison = None;
        self.entries -= (self.current / size) as u64;
        tree.clear();
        tree.origin = self.window.pos();
        self.read_entries(tree, self.current);
        let note = DiagnosticKind::OldEntries { count: (padding - first) as u64 };
        let entry = tree.children(0).nth(first);
        tree.insert(Vec::from_iter(entry.map(|entry| tree.about(entry, note))));
        Ok(())
    }

    /// Adds a note to each entry that does not agree with the segment.
    fn compare(&mut self, tree: &mut Tree) -> io::Result<()> {
        let Some(comparison) = &mut self.comparison else { return Ok(()) };
        let mut notes = Vec::new();
        for entry in tree.children(0).filter(|child| tree.nodes[*child].kind() == Kind::Struct) {
            if let Some((name, violation)) =
                comparison.entry(tree.nodes[entry].bytes(self.window.bytes(self.current)))?
            {
                notes.extend(
                    field(tree, entry, name)
                        .map(|index| tree.about(index, DiagnosticKind::Violation(violation))),
                );
            }
        }
        if !notes.is_empty() {
            tree.insert(notes);
        }
        Ok(())
    }

    /// Reads zeros up to the end of the file, or up to other data, which is an error.
    fn padding(&mut self, tree: &mut Tree, start: u64) -> io::Result<Part> {
        if self.window.skip_zeros()? {
            return Ok(Part { kind: PartKind::Padding, start, len: self.window.pos() - start });
        }
        self.window.skip_all()?;
        self.is_over = true;
        let root = tree.open(ROOT, 0);
        let before = self.before[0].unwrap_or(0);
        if let Some(layout) = tree.add_layout(&self.layout) {
            let kind = DiagnosticKind::NotAscending { value: 0, before };
            // Field 0 is the whole entry, so the first field is 1.
            tree.diagnostic(Diagnostic::new(FieldAt { layout, field: 1, element: None }, 0, kind));
        }
        tree.close(root, 0);
        Ok(Part { kind: PartKind::Undecoded, start, len: self.window.pos() - start })
    }

    /// Reads entries from the next `len` bytes, up to the first one of an unknown version. Returns their
    /// length in bytes.
    fn read_entries(&mut self, tree: &mut Tree, len: usize) -> usize {
        let bytes = self.window.bytes(len);
        let root = tree.open(ROOT, 0);
        let Some(id) = tree.add_layout(&self.layout) else { return 0 };
        let mut at = 0;
        for entry in bytes.chunks(self.format.size.unwrap_or(len)) {
            if let Some(version) = self.unknown_version(entry) {
                if at == 0 {
                    let known = self.format.version;
                    tree.diagnostic(Diagnostic::new(
                        builtin::CONTROL_KEY_VERSION,
                        0,
                        DiagnosticKind::UnknownFileVersion { version, known },
                    ));
                }
                break;
            }
            let mark = tree.open(NodeType::new(Kind::Struct, Flags::ELEMENT, 0).in_layout(id), at);
            let prefix = self.version(tree, entry, at);
            let cursor = Cursor::new(&entry[prefix..], at + prefix, &Scope::FIELDS, &mut *tree);
            let mut fields = FieldDecoder::new(cursor);
            let is_whole = fields.message(&Route { layout: &self.layout, id, flags: Flags::empty() }).is_ok();
            if is_whole && self.old_entries != OldEntries::Reached {
                ascending(&self.format, &mut self.before, tree, bytes, mark);
            }
            at += entry.len();
            tree.close(mark, at);
            self.entries += 1;
        }
        tree.close(root, at);
        at
    }

    /// Returns the version of the entry at the start of `bytes`, if it is unknown.
    fn unknown_version(&self, bytes: &[u8]) -> Option<i16> {
        let version = parsed(int16(bytes));
        version.filter(|version| self.format.has_version && *version != self.format.version)
    }

    /// Adds the leaf of the version, if the format has one. Returns its length in bytes.
    fn version(&self, tree: &mut Tree, bytes: &[u8], at: usize) -> usize {
        if !self.format.has_version || bytes.len() < 2 {
            return 0;
        }
        tree.leaf(NodeType::new(Kind::Int, Flags::empty(), builtin::CONTROL_KEY_VERSION), at, 2);
        2
    }

    /// Reads the next `len` bytes as a producer snapshot.
    fn snapshot(&mut self, tree: &mut Tree, len: usize) -> io::Result<Part> {
        let start = self.window.pos();
        self.current = len;
        let bytes = self.window.bytes(len);
        let root = tree.open(ROOT, 0);
        let prefix = self.version(tree, bytes, 0);
        let (mut rest, mut crc) = (&bytes[prefix..], None);
        if let Some(version) = self.unknown_version(bytes) {
            let known = self.format.version;
            tree.diagnostic(Diagnostic::new(
                builtin::CONTROL_KEY_VERSION,
                0,
                DiagnosticKind::UnknownFileVersion { version, known },
            ));
        } else if let Some(id) = tree.add_layout(&self.layout) {
            crc = Some(tree.nodes.len());
            let cursor = Cursor::new(rest, prefix, &Scope::FIELDS, &mut *tree);
            let mut fields = FieldDecoder::new(cursor);
            let result = fields.message(&Route { layout: &self.layout, id, flags: Flags::empty() });
            rest = &rest[rest.len() - fields.cursor.left()..];
            if result.is_ok() && !rest.is_empty() {
                let left = rest.len() as u64;
                tree.diagnostic(Diagnostic::new(
                    builtin::TRAILING,
                    len - rest.len(),
                    DiagnosticKind::Rest { bytes: left },
                ));
            }
        }
        if !rest.is_empty() {
            let node_type = NodeType::new(Kind::Raw, Flags::empty(), builtin::UNDECODED);
            tree.leaf(node_type, len - rest.len(), rest.len());
        }
        tree.close(root, len);
        if let Some(mark) = crc {
            checksum(tree, mark, &bytes[prefix..]);
        }
        self.entries += 1;
        Ok(Part { kind: PartKind::Tree, start, len: len as u64 })
    }
}

/// Adds a diagnostic after the node at `mark` if the checksum is wrong. The checksum is the first field, and
/// covers the bytes after it.
fn checksum(tree: &mut Tree, mark: usize, bytes: &[u8]) {
    let (Ok((covered, stored)), Some(node)) = (uint32(bytes), tree.nodes.get(mark)) else {
        return;
    };
    let computed = crc32c::crc32c(covered);
    if stored != computed && node.kind() == Kind::Uint {
        tree.insert(vec![tree.about(mark, DiagnosticKind::Checksum { stored, computed, cause: None })]);
    }
}

/// Adds a diagnostic if the ascending fields of an entry do not ascend. `mark` is the index of the entry's
/// node.
fn ascending(format: &Format, before: &mut [Option<i64>; 2], tree: &mut Tree, bytes: &[u8], mark: usize) {
    for ((name, is_strict), before) in format.ascending.iter().zip(before) {
        let Some(node) = field(tree, mark, name).map(|index| tree.nodes[index]) else { continue };
        let value = node.int(bytes);
        if let Some(before) =
            before.replace(value).filter(|before| *before > value || *before == value && *is_strict)
        {
            tree.diagnostic(Diagnostic::new(
                &node,
                node.start() as usize,
                DiagnosticKind::NotAscending { value, before },
            ));
        }
    }
}

/// The node of a field of the entry at `mark`.
fn field(tree: &Tree, mark: usize, name: &str) -> Option<usize> {
    (mark..tree.nodes.len()).find(|index| &*tree.field_of(&tree.nodes[*index]).name == name)
}
