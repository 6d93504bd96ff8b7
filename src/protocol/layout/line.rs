//! The [line](crate::protocol::schema::lines) of a message for one layout, with the indices of fields in place of names.

use super::compiled::{Op, Step};
use super::{Layout, Marks};
use crate::protocol::schema::MessageKind;
use crate::protocol::schema::lines::{self, Accepted, Conditions};

/// The facts about a message or about one of its structures.
#[derive(Debug)]
pub(crate) struct Line {
    /// The structure's own error code.
    pub error: Option<Member>,
    pub facts: Vec<Fact>,
    pub subjects: Vec<Subject>,
}

/// The facts that say what an error code is for.
#[derive(Debug)]
pub(crate) struct Subject {
    /// The field of the error code.
    pub error: u16,
    pub facts: Vec<Fact>,
}

#[derive(Debug)]
pub(crate) enum Fact {
    Text { conditions: Vec<Condition>, pieces: Vec<Piece>, despite_error: bool },
    Each(Each),
    Only { elements: Selector, having: Option<Selector>, line: Line },
}

#[derive(Debug)]
pub(crate) struct Each {
    pub elements: Selector,
    pub key: Option<Vec<Piece>>,
    pub before: &'static str,
    pub between: &'static str,
    pub line: Line,
}

#[derive(Debug)]
pub(crate) struct Condition {
    pub selector: Selector,
    pub accepted: Vec<Accepted>,
    /// Whether it must hold, or must not.
    pub is_required: bool,
}

/// Literal text, or a placeholder.
#[derive(Debug)]
pub(crate) enum Piece {
    Literal(&'static str),
    Plural,
    Values(Selector, Style),
    Count(Selector, &'static str),
    Ids(Selector, &'static str),
    Topics(Box<Topics>),
    Absent(Member),
    Place,
    Records,
    Payload(Selector),
}

/// How a value is written.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Style {
    Plain,
    Label,
    Word,
    Host,
}

/// The way from a structure to some of its values.
#[derive(Debug)]
pub(crate) struct Selector {
    pub hops: Vec<Hop>,
    /// Whether conditions and counts are about the number of its values. Otherwise its last field is an integer or a bool.
    pub is_counted: bool,
}

/// A field on that way.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Hop {
    pub field: Member,
    /// The error code of its structure, or of each of its elements.
    pub error: Option<Member>,
}

/// A field of a structure.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Member {
    pub field: u16,
    /// The number of fields at the start of the structure that precede it and usually take one node each.
    pub after: u16,
}

/// An array of topics. The fields are relative to a topic, or to one of its partitions.
#[derive(Debug)]
pub(crate) struct Topics {
    pub topics: Selector,
    pub name: Option<Member>,
    pub id: Option<Member>,
    /// The way to its partitions. It is empty if each element has a topic and one partition.
    pub partitions: Option<Vec<Hop>>,
    /// The index of a partition, unless the partitions are plain numbers.
    pub index: Option<Member>,
    /// What a partition must fulfill to be listed.
    pub conditions: Vec<Condition>,
    pub offset: Option<Selector>,
    /// Whether the offset is that of records, so that only partitions with records are listed.
    pub needs_records: bool,
    /// Whether a topic without partitions is named. In a response, that would hide that its partitions have failed.
    pub names_bare_topics: bool,
}

impl Layout {
    /// Its line, if it has one.
    pub(crate) fn line(&self) -> Option<&Line> {
        let resolve = || {
            let facts = lines::facts(&self.name)?;
            (!self.bodies.is_empty()).then(|| Structure { layout: self, body: 0 }.line(facts))
        };
        self.line.get_or_init(resolve).as_ref()
    }
}

/// A structure in which names are looked up. Its methods return `None` for what the version lacks.
#[derive(Clone, Copy)]
struct Structure<'l> {
    layout: &'l Layout,
    body: u16,
}

/// The fields of a path.
struct Path {
    hops: Vec<Hop>,
    last: Step,
}

impl Path {
    fn selector(self) -> Selector {
        use Op::{Bool, Int8, Int16, Int32, Int64, Uint16, Uint32};
        let is_number = matches!(self.last.op, Bool | Int8 | Int16 | Uint16 | Int32 | Uint32 | Int64);
        Selector { hops: self.hops, is_counted: !is_number }
    }
}

impl<'l> Structure<'l> {
    fn line(self, facts: &'static [lines::Fact]) -> Line {
        Line {
            error: self.marked(Marks::ERROR_CODE),
            facts: facts.iter().filter_map(|fact| self.fact(fact)).collect(),
            subjects: facts.iter().filter_map(|fact| self.subject(fact)).collect(),
        }
    }

    fn subject(self, fact: &'static lines::Fact) -> Option<Subject> {
        let lines::Fact::Error { error, subject } = fact else { return None };
        let (elements, code) = error.rsplit_once('.')?;
        let (_, element) = self.elements(elements)?;
        Some(Subject { error: element.named(code)?.field, facts: element.line(subject).facts })
    }

    fn fact(self, fact: &'static lines::Fact) -> Option<Fact> {
        Some(match fact {
            lines::Fact::Text(text) => {
                Fact::Text { conditions: Vec::new(), pieces: self.pieces(text)?, despite_error: false }
            }
            lines::Fact::Conditional { when, unless, say, despite_error } => Fact::Text {
                conditions: self.conditions(when, unless)?,
                pieces: self.pieces(say)?,
                despite_error: *despite_error,
            },
            lines::Fact::Each { each, key, before, between, say } => {
                let (elements, element) = self.elements(each)?;
                let key = key.as_deref().and_then(|key| element.pieces(key));
                let between = between.as_deref().unwrap_or("; ");
                Fact::Each(Each { elements, key, before, between, line: element.line(say) })
            }
            lines::Fact::Error { .. } => return None,
            lines::Fact::Only { only, having, say } => {
                let (elements, element) = self.elements(only)?;
                let having = match having {
                    Some(path) => Some(element.selector(path)?),
                    None => None,
                };
                Fact::Only { elements, having, line: element.line(say) }
            }
        })
    }

    /// Selects the failed elements of an array too, since they decide whether another one is the only one.
    fn elements(self, paths: &str) -> Option<(Selector, Structure<'l>)> {
        let mut path = self.path(paths)?;
        path.hops.last_mut()?.error = None;
        let element = self.within(path.last)?;
        Some((path.selector(), element))
    }

    fn conditions(self, when: &Conditions, unless: &Conditions) -> Option<Vec<Condition>> {
        let mut conditions = Vec::new();
        for (path, accepted) in when {
            conditions.push(Condition {
                selector: self.selector(path)?,
                accepted: accepted.clone(),
                is_required: true,
            });
        }
        for (path, accepted) in unless {
            conditions.extend(self.selector(path).map(|selector| Condition {
                selector,
                accepted: accepted.clone(),
                is_required: false,
            }));
        }
        Some(conditions)
    }

    fn pieces(self, text: &'static str) -> Option<Vec<Piece>> {
        let mut pieces = Vec::new();
        // Literal texts and placeholders alternate.
        for (place, part) in text.split(['{', '}']).enumerate() {
            if place % 2 == 1 {
                pieces.push(self.placeholder(part)?);
            } else if !part.is_empty() {
                pieces.push(Piece::Literal(part));
            }
        }
        Some(pieces)
    }

    fn placeholder(self, text: &'static str) -> Option<Piece> {
        Some(match Vec::from_iter(text.splitn(3, ' '))[..] {
            ["s"] => Piece::Plural,
            ["records"] => Piece::Records,
            ["place"] => Piece::Place,
            [path] => Piece::Values(self.selector(path)?, Style::Plain),
            ["label", path] => Piece::Values(self.selector(path)?, Style::Label),
            ["word", path] => Piece::Values(self.selector(path)?, Style::Word),
            ["host", path] => Piece::Values(self.selector(path)?, Style::Host),
            ["count", path, noun] => Piece::Count(self.selector(path)?, noun),
            ["ids", path, noun] => Piece::Ids(self.selector(path)?, noun),
            ["topics", path] => Piece::Topics(self.topics(path, "")?),
            ["topics", path, options] => Piece::Topics(self.topics(path, options)?),
            ["absent", name] => Piece::Absent(self.member(self.named(name)?)),
            ["payload", path] => Piece::Payload(self.selector(path)?),
            _ => return None,
        })
    }

    fn topics(self, paths: &str, options: &str) -> Option<Box<Topics>> {
        let (mut offset, mut when, mut unless) = (None, Conditions::new(), Conditions::new());
        let mut words = options.split_whitespace();
        while let Some(keyword) = words.next() {
            let word = words.next()?;
            if keyword == "at" {
                offset = Some(word);
                continue;
            }
            let (path, number) = word.split_once('=')?;
            let conditions = if keyword == "if" { &mut when } else { &mut unless };
            conditions.insert(path.to_owned(), vec![Accepted::Number(number.parse().ok()?)]);
        }
        let path = self.path(paths)?;
        let topic = self.within(path.last)?;
        let has_partitions = |step: &Step| {
            step.op == Op::Array && topic.marks(step).intersects(Marks::PARTITION | Marks::LISTED_PARTITION)
        };
        let (partitions, partition) = match topic.steps().find(has_partitions) {
            Some(array) => (Some(vec![topic.hop(array)]), topic.within(array)),
            None if topic.marked(Marks::PARTITION).is_some() => (Some(Vec::new()), Some(topic)),
            None => (None, None),
        };
        let offset = partition.zip(offset).and_then(|(partition, offset)| partition.path(offset));
        Some(Box::new(Topics {
            conditions: partition.unwrap_or(topic).conditions(&when, &unless)?,
            topics: path.selector(),
            name: topic.marked(Marks::TOPIC),
            id: topic.marked(Marks::TOPIC_ID),
            names_bare_topics: when.is_empty()
                && unless.is_empty()
                && (partitions.is_none() || self.layout.kind == MessageKind::Request),
            partitions,
            index: partition.and_then(|partition| partition.marked(Marks::PARTITION)),
            needs_records: offset.as_ref().is_some_and(|offset| offset.last.op == Op::Records),
            offset: offset.map(Path::selector),
        }))
    }

    fn selector(self, paths: &str) -> Option<Selector> {
        self.path(paths).map(Path::selector)
    }

    /// The first of some paths that the version has.
    fn path(self, paths: &str) -> Option<Path> {
        paths.split('|').find_map(|path| {
            let (mut hops, mut last, mut structure) = (Vec::new(), None, Some(self));
            for name in path.split('.') {
                let step = structure?.named(name)?;
                hops.push(structure?.hop(step));
                (last, structure) = (Some(step), self.within(step));
            }
            Some(Path { hops, last: last? })
        })
    }

    fn hop(self, step: Step) -> Hop {
        Hop {
            field: self.member(step),
            error: self.within(step).and_then(|structure| structure.marked(Marks::ERROR_CODE)),
        }
    }

    fn member(self, step: Step) -> Member {
        let is_plain = |earlier: &Step| {
            !matches!(earlier.op, Op::Array | Op::Struct | Op::Records) && earlier.field != step.field
        };
        Member { field: step.field, after: self.steps().take_while(is_plain).count() as u16 }
    }

    /// The structure that a step reads, once or for each element.
    fn within(self, step: Step) -> Option<Structure<'l>> {
        let step = self.layout.value_step(&step);
        (step.op == Op::Struct).then_some(Structure { body: step.target, ..self })
    }

    fn named(self, name: &str) -> Option<Step> {
        self.steps().find(|step| &*self.layout.fields[usize::from(step.field)].name == name)
    }

    /// Its first plain value with a mark.
    fn marked(self, mark: Marks) -> Option<Member> {
        let is_it = |step: &Step| !matches!(step.op, Op::Array | Op::Struct) && self.marks(step) == mark;
        Some(self.member(self.steps().find(is_it)?))
    }

    fn marks(self, step: &Step) -> Marks {
        self.layout.marks[usize::from(step.field)]
    }

    fn steps(self) -> impl Iterator<Item = Step> + 'l {
        self.layout.all_steps_of(&self.layout.bodies[usize::from(self.body)]).copied()
    }
}
