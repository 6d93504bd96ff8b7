//! The nodes of a message as JSON, one object per line, for editors and viewers. `docs/nodes.schema.json`
//! describes the objects.

use std::borrow::Cow;
use std::io::{self, BufWriter, IntoInnerError, Write};

use super::explanation::secrets_in;
use super::tree::parts::{Extras, Line, Lines, line_of};
use crate::inspect::diagnostics::{DiagnosticTexts, note_text};
use crate::inspect::explain::{Explainer, Explanation, Subjects};
use crate::protocol::codec::{hex, primitive};
use crate::protocol::layout::{Kind, Node};
use crate::protocol::tree::{Diagnostic, Severity, Tree};
use crate::render::json_writer::JsonText;
use crate::render::{Options, View};
use crate::support::value_text::{ValuePart, ValueText};

/// Writes the nodes of a message, or of a section of one.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_nodes(out: &mut dyn Write, view: View<'_>) -> io::Result<()> {
    // Each value is a small write, which takes longer if the type of the output is unknown.
    let mut buffered = BufWriter::new(out);
    let mut writer = NodeWriter::new(view, &mut buffered);
    let options = Options { by_section: true, ..Options::default() };
    let mut lines = Lines::new(View { has_labels: false, ..view }, &options, None).with_only(Extras::DOC);
    let mut line = Line::default();
    while lines.read(&mut line) {
        writer.node(&line, None)?;
    }
    buffered.into_inner().map(drop).map_err(IntoInnerError::into_error)
}

/// Writes a node with its explanation.
///
/// # Errors
/// If `out` cannot be written to.
pub(crate) fn write_explained(out: &mut dyn Write, view: View<'_>, index: usize) -> io::Result<()> {
    let Some(line) = line_of(view, index, false) else { return Ok(()) };
    NodeWriter::new(view, out).node(&line, Some(&view.explainer().explain(index)))
}

struct NodeWriter<'v, W> {
    view: View<'v>,
    json: JsonText<W>,
    explainer: Explainer<'v>,
    subjects: Subjects,
    /// The texts of all diagnostics, by the index of their nodes. Those of a node can be anywhere in the tree,
    /// and looking for them in another order than that of the tree would take quadratic time.
    diagnostics: Vec<(usize, Severity, String)>,
}

impl<'v, W: Write> NodeWriter<'v, W> {
    fn new(view: View<'v>, out: W) -> NodeWriter<'v, W> {
        NodeWriter {
            view,
            json: JsonText::new(out),
            explainer: view.explainer(),
            subjects: Subjects::of(view.tree),
            diagnostics: diagnostics(view.tree),
        }
    }

    /// Writes an object for the node of a line. Diagnostics have none; they are members of other objects.
    fn node(&mut self, line: &Line, explanation: Option<&Explanation>) -> io::Result<()> {
        let (tree, index) = (self.view.tree, line.node);
        let node = &tree.nodes[index];
        if node.kind() == Kind::Diagnostic {
            return Ok(());
        }
        let start = match tree.buffer_at(node.start()) {
            Some(buffer) => buffer.place_of(node.start()).into(),
            None => tree.origin + u64::from(node.start()),
        };
        let field = tree.field_of(node);
        self.json.open(b'{')?;
        self.number("message", self.view.number)?;
        self.json.key("path")?;
        self.json.string(self.explainer.borrow_path(index))?;
        self.text("name", &field.name)?;
        self.text("type", type_name(node, &field.type_name))?;
        self.version(node)?;
        self.json.key("space")?;
        self.json.string(self.explainer.source(index).unwrap_or("frame"))?;
        self.number("offset", start)?;
        self.number("size", node.len().into())?;
        self.number("depth", line.depth as u64)?;
        self.json.key("leaf")?;
        self.json.bool(line.leaf)?;
        self.text("region", line.region.name())?;
        self.value(line, node)?;
        if !line.doc.is_empty() {
            self.text("doc", &line.doc)?;
        }
        self.diagnostics(index)?;
        if let Some(explanation) = explanation {
            if secrets_in(self.view, index).is_empty() {
                let bytes = node.bytes(self.view.data());
                self.text("bytes", &hex::digits(bytes))?;
            }
            self.texts("steps", &explanation.steps)?;
            self.texts("reasons", &explanation.reasons)?;
        }
        self.json.close(b'}')?;
        self.json.end_line()
    }

    // Inlined, so that the key is a literal.
    #[inline(always)]
    fn text(&mut self, key: &str, text: &str) -> io::Result<()> {
        self.json.key(key)?;
        self.json.string(text)
    }

    #[inline(always)]
    fn number(&mut self, key: &str, number: u64) -> io::Result<()> {
        self.json.key(key)?;
        self.json.unsigned(number)
    }

    fn texts(&mut self, key: &str, texts: &[String]) -> io::Result<()> {
        self.json.key(key)?;
        self.json.open(b'[')?;
        texts.iter().try_for_each(|text| self.json.string(text))?;
        self.json.close(b']')
    }

    /// The version of a message, header or body.
    fn version(&mut self, node: &Node) -> io::Result<()> {
        let version = match node.kind() {
            Kind::Message => self.view.heading.api_version,
            Kind::Header | Kind::Body => self.view.tree.layout(node.layout()).map(|layout| layout.version),
            _ => None,
        };
        let Some(version) = version else { return Ok(()) };
        self.json.key("version")?;
        self.json.int(version.into())
    }

    fn diagnostics(&mut self, index: usize) -> io::Result<()> {
        let mut about = self.subjects.about(index).peekable();
        if about.peek().is_none() {
            return Ok(());
        }
        self.json.key("diagnostics")?;
        self.json.open(b'[')?;
        for node in about {
            let found = self.diagnostics.binary_search_by_key(&node, |(node, ..)| *node);
            let Some((_, severity, text)) = found.ok().map(|found| &self.diagnostics[found]) else {
                continue;
            };
            self.json.open(b'{')?;
            self.json.key("severity")?;
            self.json.string(if *severity == Severity::Note { "note" } else { "error" })?;
            self.json.key("text")?;
            self.json.string(text)?;
            self.json.close(b'}')?;
        }
        self.json.close(b']')
    }

    /// The value and its meaning. Nodes that consist of others have none, apart from null and the number of
    /// elements of an array.
    fn value(&mut self, line: &Line, node: &Node) -> io::Result<()> {
        let View { tree, show_secrets, .. } = self.view;
        let (index, data) = (line.node, self.view.data());
        let field = tree.field_of(node);
        let bytes = node.bytes(data);
        let is_null = matches!(node.kind(), Kind::NullString | Kind::NullBytes);
        // Compressed bytes reveal what is decompressed from them.
        let holds_secret = || node.kind() == Kind::Raw && tree.holds_secret(index);
        let is_hidden =
            node.is_secret() && !is_null || holds_secret() || tree.may_hide_secret(index, data, usize::MAX);
        if is_hidden && !show_secrets {
            self.json.key("value")?;
            return self.json.hidden(node.secret_content(data).len());
        }
        if node.kind() == Kind::Array {
            return self.number("count", tree.count(index, data).unwrap_or(0));
        }
        let has_value = tree.is_leaf(index) || node.kind() == Kind::Bits || is_null_container(node.kind());
        if !has_value || node.is_empty() || node.kind() == Kind::Folded {
            return Ok(());
        }
        let json = &mut self.json;
        json.key("value")?;
        match node.kind() {
            Kind::Bool => json.bool(node.int(data) != 0)?,
            Kind::LittleUint => json.unsigned(node.int(data) as u64)?,
            Kind::Int | Kind::Uint | Kind::Varint | Kind::Bits | Kind::LittleInt => {
                json.int(node.int(data))?
            }
            Kind::Uvarint | Kind::TaggedFields => {
                json.unsigned(primitive::uvarlong(bytes).map_or(0, |(_, value)| value))?;
            }
            Kind::Length => json.int(node.raw_length(data))?,
            Kind::Float | Kind::LittleFloat => json.float(node.float(data))?,
            Kind::Uuid if field.type_name == "guid" => json.string(&line.value)?,
            Kind::Uuid => json.uuid(bytes)?,
            Kind::String => json.text(data.slice(node.content(data)))?,
            Kind::VarintBytes if field.type_name == "string" => json.text(data.slice(node.content(data)))?,
            Kind::Bytes | Kind::VarintBytes => json.base64(data.slice(node.content(data)))?,
            Kind::Text => json.text(bytes)?,
            Kind::Protobuf | Kind::Scalar => {
                let value = field.scalar(node.kind(), bytes);
                json.scalar(value)?;
                if let Some(meaning) = field.detail.as_ref().and_then(|detail| detail.meaning(value)) {
                    self.text("meaning", &meaning)?;
                }
            }
            Kind::ProtobufTag => json.unsigned(primitive::uvarlong(bytes).map_or(0, |(_, tag)| tag))?,
            Kind::Raw => json.base64(bytes)?,
            _ => json.null()?,
        }
        match meaning(node.kind(), &line.value) {
            Some(meaning) => self.text("meaning", &meaning),
            None => Ok(()),
        }
    }
}

/// The texts of all diagnostics of a tree.
fn diagnostics(tree: &Tree) -> Vec<(usize, Severity, String)> {
    let mut texts = DiagnosticTexts::new(tree);
    let text = |diagnostic: &Diagnostic| {
        let node = diagnostic.node as usize;
        let text = match diagnostic.severity() {
            Severity::Note => note_text(tree, node),
            Severity::Malformed => texts.of(node),
        };
        (node, diagnostic.severity(), text.unwrap_or_default())
    };
    tree.diagnostics.iter().map(text).collect()
}

fn is_null_container(kind: Kind) -> bool {
    matches!(kind, Kind::NullStruct | Kind::NullArray | Kind::NullRecords)
}

/// The type of a node, including those without a type in the definitions.
fn type_name<'t>(node: &Node, defined: &'t str) -> &'t str {
    match node.kind() {
        Kind::Message => "message",
        Kind::Frame => "frame",
        Kind::Header => "header",
        Kind::Body => "body",
        Kind::Batch => "batch",
        Kind::Record => "record",
        Kind::Tag | Kind::UnknownTag => "tag",
        Kind::Folded => "folded",
        _ if !defined.is_empty() => defined,
        Kind::Text => "string",
        Kind::Struct | Kind::NullStruct => "struct",
        _ => "bytes",
    }
}

/// The meaning of a number or a uuid: what the tree has in parentheses after the value.
fn meaning(kind: Kind, value: &ValueText) -> Option<Cow<'_, str>> {
    let has_meaning = matches!(
        kind,
        Kind::Bool
            | Kind::Int
            | Kind::Uint
            | Kind::Varint
            | Kind::Uvarint
            | Kind::Bits
            | Kind::LittleInt
            | Kind::LittleUint
            | Kind::Uuid
    );
    if !has_meaning {
        return None;
    }
    let meanings = value.parts().filter(|(part, _)| *part == ValuePart::Meaning);
    meanings.map(|(_, text)| Cow::Borrowed(text)).reduce(|all, next| Cow::Owned(format!("{all}, {next}")))
}
