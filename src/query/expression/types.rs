//! The types of fields and properties, and which values they can be compared with.

use jiff::{SignedDuration, Timestamp};
use regex::bytes::RegexBuilder;

use super::matcher::{Matcher, Network, in_utc};
use super::moment::{Moment, TypedTime};
use super::syntax::{Comparison, Literal, Operator, Value};
use super::{QueryError, is_null};
use crate::inspect::values::{Number, Symbols, Type, Unit};
use crate::protocol::layout::compiled::{Entity, Field, Op};
use crate::protocol::layout::{Catalogue, Kind, builtin};
pub(super) use crate::protocol::schema::spelling::bare;
use crate::protocol::schema::{ErrorCode, Meaning, MeaningKind, spelling};

pub(super) const MILLISECOND: i64 = 1_000_000;

/// The maximum size of all compiled regular expressions together, in bytes.
const MAX_REGEXES: usize = 16 << 20;

impl Type {
    /// The type of a field that is read by `op`.
    pub(super) fn of(field: &Field, op: Op) -> Type {
        match (op, field.entity) {
            (Op::Bool, _) => Type::Bool,
            (Op::Int8 | Op::Int16 | Op::Uint16 | Op::Int32 | Op::Uint32 | Op::Int64, _) => {
                Type::Integer(Unit::of(field), field.meaning.map(Symbols))
            }
            (Op::Float64, _) => Type::Float,
            (Op::Uuid, Some(Entity::TopicId)) => Type::TopicId,
            (Op::Uuid, _) => Type::Uuid,
            (Op::String, Some(Entity::Topic)) => Type::Topic,
            (Op::String, _) => Type::String,
            (Op::Bytes, _) => Type::Bytes,
            (Op::Records | Op::Struct | Op::Array, _) => Type::Container,
        }
    }

    /// The type of a field whose node has this kind.
    pub(super) fn of_node(field: &Field, kind: Kind) -> Type {
        let op = match kind {
            Kind::Bits => return Type::of_bits(field),
            Kind::Bool => Op::Bool,
            Kind::Float | Kind::LittleFloat => Op::Float64,
            Kind::Uuid => Op::Uuid,
            Kind::String | Kind::NullString | Kind::Text => Op::String,
            Kind::Bytes | Kind::NullBytes | Kind::VarintBytes | Kind::NullVarintBytes => Op::Bytes,
            Kind::Payload | Kind::Raw => Op::Bytes,
            kind if kind.is_container() => Op::Struct,
            _ => Op::Int64,
        };
        Type::of(field, op)
    }

    /// The type of some bits in the attributes of a batch.
    pub(super) fn of_bits(field: &Field) -> Type {
        let is_codec = std::ptr::eq(field, &builtin::fields()[usize::from(builtin::COMPRESSION)]);
        Type::Integer(if is_codec { Unit::Plain } else { Unit::Bit }, field.meaning.map(Symbols))
    }

    /// Whether its values are shown as numbers.
    pub(crate) fn is_number(self) -> bool {
        matches!(self, Type::Float | Type::Integer(Unit::Plain | Unit::Duration(_) | Unit::Nanoseconds, _))
    }

    /// Whether it can be `true` or `false`.
    pub(super) fn is_flag(self) -> bool {
        matches!(self, Type::Bool | Type::Integer(Unit::Bit, _))
    }

    /// The type in an error message.
    fn description(self) -> &'static str {
        match self {
            Type::Integer(Unit::Plain | Unit::Bit | Unit::Duration(_), _) => "a number",
            Type::Integer(Unit::Nanoseconds, _) => "a duration such as 100ms",
            Type::Integer(Unit::Date(_) | Unit::CaptureTime, _) => "a time such as 2026-12-01T10:00:00Z",
            Type::Float | Type::Symbol(_) => "a number",
            Type::Bool => "true or false",
            Type::String | Type::Bytes | Type::Topic => "a string in quotes",
            Type::Uuid => "an id in quotes",
            Type::TopicId => "an id or the name of a topic in quotes",
            Type::Address | Type::Endpoint => {
                "an address such as 10.0.0.1, 10.0.0.1:9092, 10.0.0.0/8 or \"::1\""
            }
            Type::Direction => "request or response",
            Type::Container => "null",
            Type::Any => "a number, a time, a string in quotes, true, false or null",
        }
    }

    /// The comparisons with the values of an expression, one for each. `name` is the field, for errors.
    pub(super) fn matchers(
        self,
        catalogue: &Catalogue,
        name: &str,
        comparison: &Comparison,
    ) -> Result<Vec<Matcher>, QueryError> {
        if let Type::Symbol(symbols) = self {
            return Type::Integer(Unit::Plain, Some(symbols)).matchers(catalogue, name, comparison);
        }
        let is_number = |value: &Value| match &value.literal {
            Literal::Text(text) => in_utc(text).is_some(),
            literal => matches!(literal, Literal::Number(_)),
        };
        let is_ordered = match self {
            Type::Any => comparison.values.iter().all(is_number),
            _ => matches!(self, Type::Integer(..) | Type::Float),
        };
        let is_text = matches!(self, Type::String | Type::Bytes | Type::Topic | Type::Any);
        let is_applicable = match comparison.operator {
            Operator::Equal | Operator::NotEqual => true,
            Operator::Matches | Operator::MatchesNot => is_text,
            _ => is_ordered && !comparison.values.iter().any(is_null),
        };
        if !is_applicable {
            let message = match comparison.operator {
                Operator::Matches | Operator::MatchesNot => {
                    format!("~ is for strings, and {name} is not a string")
                }
                _ if is_text => format!("{name} can only be compared with ==, != and ~"),
                _ => format!("{name} can only be compared with == and !="),
            };
            return Err(QueryError::new(message, comparison.place.clone()));
        }
        let matcher = |value: &Value| match is_null(value) {
            true if comparison.operator.takes_regex() => Err(self.mismatch(name, value)),
            true => Ok(Matcher::Null(comparison.operator == Operator::Equal)),
            false => self.matcher(catalogue, name, comparison.operator, value),
        };
        let matchers = comparison.values.iter().map(matcher).collect::<Result<Vec<_>, _>>()?;
        let is_not_in = comparison.operator == Operator::NotEqual && matchers.len() > 1;
        Ok(if is_not_in { vec![Matcher::All(matchers)] } else { matchers })
    }

    /// The string that a value without quotes stands for, as in tshark.
    pub(super) fn unquoted_text(self, operator: Operator, value: &Value) -> Option<&str> {
        let is_keyword = |word: &str| ["true", "false", "null"].contains(&&*bare(word));
        match (self, &value.literal) {
            _ if operator.takes_regex() => None,
            (Type::String | Type::Bytes | Type::Topic | Type::TopicId, Literal::Word(word))
                if !is_keyword(word) =>
            {
                Some(word)
            }
            // The name of a topic can begin with a digit. A number alone more likely means a partition.
            (Type::Topic, Literal::Number(word)) if word.parse::<i64>().is_err() => Some(word),
            _ => None,
        }
    }

    fn mismatch(self, name: &str, value: &Value) -> QueryError {
        let message = match self {
            Type::Container => format!("{name} has fields; name one of them, or compare it with null"),
            Type::Integer(Unit::CaptureTime, _) => {
                let other = "for the time since the first message, use elapsed";
                format!("{name} must be compared with {}; {other}", self.description())
            }
            _ => format!("{name} must be compared with {}", self.description()),
        };
        QueryError::new(message, value.place.clone())
    }

    fn matcher(
        self,
        catalogue: &Catalogue,
        name: &str,
        operator: Operator,
        value: &Value,
    ) -> Result<Matcher, QueryError> {
        let mismatch = || self.mismatch(name, value);
        let is_equal = operator == Operator::Equal;
        if let Some(word) = self.unquoted_text(operator, value) {
            let quoted = Value { literal: Literal::Text(word.to_owned()), place: value.place.clone() };
            return self.matcher(catalogue, name, operator, &quoted);
        }
        match (self, &value.literal) {
            // A hidden value exists, but its fields are unknown.
            (_, Literal::Anything) => Ok(Matcher::Anything { accepts_hidden: self == Type::Bytes }),
            (Type::Integer(unit, _), Literal::Number(text)) => {
                unit.number(text).map(|number| Matcher::Number(operator, number)).ok_or_else(mismatch)
            }
            (Type::Integer(unit @ (Unit::Date(_) | Unit::CaptureTime), _), Literal::Text(text))
                if unit.number(text).is_some() =>
            {
                unit.number(text).map(|number| Matcher::Number(operator, number)).ok_or_else(mismatch)
            }
            (Type::Address | Type::Endpoint, Literal::Number(text) | Literal::Text(text)) => {
                Network::parse(text).map(|network| Matcher::Network(is_equal, network)).ok_or_else(mismatch)
            }
            (Type::Direction, Literal::Word(text) | Literal::Text(text))
                if matches!(&*bare(text), "request" | "response") =>
            {
                Ok(Matcher::Bytes(is_equal, bare(text).into_bytes()))
            }
            (Type::Integer(Unit::Bit, _), Literal::Word(word)) if word == "true" || word == "false" => {
                Type::Bool.matcher(catalogue, name, operator, value)
            }
            (Type::Integer(_, Some(Symbols(meaning))), Literal::Word(text) | Literal::Text(text)) => {
                let number = named(catalogue, meaning, text).ok_or_else(|| QueryError {
                    unknown: Some((text.clone(), names(catalogue, meaning))),
                    ..QueryError::new(format!("{name} has no value {text}"), value.place.clone())
                })?;
                Ok(Matcher::Number(operator, Number::Integer(number)))
            }
            (Type::Float, Literal::Number(text)) => text
                .parse()
                .map(|number| Matcher::Number(operator, Number::Float(number)))
                .map_err(|_| mismatch()),
            (Type::Bool, Literal::Word(word)) => {
                let wanted = bare(word).parse::<bool>().map_err(|_| mismatch())?;
                Ok(Matcher::Number(operator, Number::Integer(wanted.into())))
            }
            (Type::Any, Literal::Number(text)) => match (Unit::Plain.number(text), in_utc(text)) {
                (Some(number), _) => Ok(Matcher::Number(operator, number)),
                (None, Some(time)) => Ok(Matcher::Time(operator, time)),
                (None, None) => Err(mismatch()),
            },
            (Type::Any, Literal::Text(text)) if !is_equal && operator != Operator::NotEqual => {
                in_utc(text).map(|time| Matcher::Time(operator, time)).ok_or_else(mismatch)
            }
            (Type::Any, Literal::Word(word)) => match word.parse::<bool>() {
                Ok(wanted) => Ok(Matcher::Number(operator, Number::Integer(wanted.into()))),
                // The name of an enum's number.
                Err(_) => Ok(Matcher::Bytes(is_equal, word.clone().into_bytes())),
            },
            (Type::String | Type::Bytes | Type::Topic | Type::Any, Literal::Regex(regex)) => {
                Ok(Matcher::Regex(operator == Operator::Matches, regex.clone()))
            }
            (Type::String | Type::Bytes | Type::Any, Literal::Text(text)) => {
                Ok(Matcher::Bytes(is_equal, text.clone().into_bytes()))
            }
            (Type::String | Type::Bytes | Type::Topic | Type::Any, Literal::Bytes(bytes)) => {
                Ok(Matcher::Bytes(is_equal, bytes.clone()))
            }
            (Type::Topic, Literal::Text(text)) => Ok(Matcher::Topic(is_equal, text.clone())),
            (Type::TopicId, Literal::Text(text)) => Ok(match spelling::uuid(text) {
                Some(id) => Matcher::Bytes(is_equal, id.into()),
                None => Matcher::NameOfId(is_equal, text.clone()),
            }),
            (Type::Uuid, Literal::Text(text)) => {
                spelling::uuid(text).map(|id| Matcher::Bytes(is_equal, id.into())).ok_or_else(mismatch)
            }
            _ => Err(mismatch()),
        }
    }
}

impl Unit {
    fn of(field: &Field) -> Unit {
        match field.meaning.map(|meaning| meaning.kind) {
            Some(MeaningKind::Timestamp) => Unit::Date(MILLISECOND),
            Some(MeaningKind::Nanoseconds) => Unit::Date(1),
            _ if field.name.ends_with("Ms") => Unit::Duration(MILLISECOND),
            _ => Unit::Plain,
        }
    }

    /// Parses a number with its unit.
    fn number(self, text: &str) -> Option<Number> {
        let plain = match text.strip_prefix("0x") {
            Some(digits) => i64::from_str_radix(digits, 16).ok(),
            None => text.parse().ok(),
        };
        match self {
            Unit::Nanoseconds if plain.is_some() => None,
            Unit::CaptureTime if plain != Some(0) => in_units(instant(text)?, 1),
            _ if plain.is_some() => plain.map(Number::Integer),
            Unit::Bit | Unit::CaptureTime => None,
            // An integer that does not fit would be rounded, and match its neighbors.
            Unit::Plain if text.trim_start_matches('-').bytes().all(|byte| byte.is_ascii_digit()) => {
                text.parse().ok().map(Number::Unsigned)
            }
            Unit::Plain => match text.parse() {
                Ok(number) => Some(Number::Float(number)),
                Err(_) => {
                    let size = parse_size::Config::new().with_binary().parse_size(text).ok()?;
                    i64::try_from(size).ok().map(Number::Integer)
                }
            },
            Unit::Nanoseconds => Unit::Duration(1).number(text),
            Unit::Duration(unit) => in_units(text.parse::<SignedDuration>().ok()?.as_nanos(), unit),
            Unit::Date(unit) => in_units(instant(text)?, unit),
        }
    }
}

/// Parses a time that does not depend on the capture. Returns nanoseconds since 1970.
fn instant(text: &str) -> Option<i128> {
    match TypedTime::parse(text).map(|time| time.first) {
        Some(Moment::At(time)) => Some(time.into()),
        // Fields can have later times than captures.
        _ => text.parse().ok().map(Timestamp::as_nanosecond),
    }
}

/// Compiles the regular expression after `~`, which is one of `count`.
pub(super) fn regex(value: Value, count: usize) -> Result<Value, QueryError> {
    let Literal::Text(text) = &value.literal else { return Ok(value) };
    let limit = MAX_REGEXES / count;
    // Strings of a message can be invalid UTF-8.
    let built = RegexBuilder::new(text).unicode(false).size_limit(limit).dfa_size_limit(limit / 8).build();
    let regex = built.map_err(|error| {
        if matches!(error, regex::Error::CompiledTooBig(_)) {
            let most = MAX_REGEXES >> 20;
            let message = format!("regular expression too large: all of them share a limit of {most} MiB");
            return QueryError::new(message, value.place.clone());
        }
        let text = error.to_string();
        let reason = text.lines().last().unwrap_or_default().trim_start_matches("error: ");
        QueryError::new(format!("invalid regular expression: {reason}"), value.place.clone())
    })?;
    Ok(Value { literal: Literal::Regex(regex), ..value })
}

/// Converts nanoseconds to a number of longer units.
fn in_units(nanoseconds: i128, unit: i64) -> Option<Number> {
    match nanoseconds % i128::from(unit) {
        0 => i64::try_from(nanoseconds / i128::from(unit)).ok().map(Number::Integer),
        _ => Some(Number::Float(nanoseconds as f64 / unit as f64)),
    }
}

/// The number that a name stands for. Case, hyphens, underscores and spaces do not matter.
fn named(catalogue: &Catalogue, meaning: &Meaning, text: &str) -> Option<i64> {
    if meaning.kind == MeaningKind::ApiKeys {
        return catalogue.find_api(text).map(|api| api.key.into());
    }
    if meaning.is_error_code() {
        return ErrorCode::number(text);
    }
    let wanted = bare(text);
    // Producers are configured with `acks=all`.
    let is_it = |name: &str| bare(name) == wanted || (wanted == "all" && name.starts_with("all "));
    meaning.names().find(|(_, name)| is_it(name)).map(|(number, _)| number)
}

fn names(catalogue: &Catalogue, meaning: &Meaning) -> Vec<String> {
    match meaning.kind {
        MeaningKind::ApiKeys => catalogue.apis().map(|api| api.name.clone()).collect(),
        _ => meaning.names().map(|(_, name)| name.to_owned()).collect(),
    }
}
