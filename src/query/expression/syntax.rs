//! The syntax of expressions.

use std::ops::Range;

use nom::branch::alt;
use nom::bytes::complete::{tag, tag_no_case, take_while, take_while_m_n, take_while1};
use nom::character::complete::{char, digit1, one_of};
use nom::combinator::{cut, map, map_opt, not, opt, peek, recognize};
use nom::error::{ContextError, ErrorKind, ParseError, context};
use nom::multi::{many0, many1, separated_list1};
use nom::sequence::{delimited, pair, preceded, terminated};
use nom::{IResult, Parser};
use regex::bytes::Regex;

use super::QueryError;
use crate::inspect::paths::{Part, Path};

/// The maximum length of an expression in bytes, and the maximum depth of parentheses and negations.
const MAX_LENGTH: usize = 10_000;
const MAX_DEPTH: usize = 32;

/// Conditions of type `T`, combined.
#[derive(Clone, Debug)]
pub(super) enum Expr<T> {
    /// One of them must be true.
    Or(Vec<Expr<T>>),
    /// All of them must be true.
    And(Vec<Expr<T>>),
    /// It must be false.
    Not(Box<Expr<T>>),
    /// It must be true for one partition or record.
    Any(Box<Expr<T>>),
    /// A condition.
    Test(T),
}

/// The syntax limits the depth of these recursions.
impl<T> Expr<T> {
    /// All conditions in order.
    pub fn tests(&self) -> Vec<&T> {
        match self {
            Expr::Or(parts) | Expr::And(parts) => parts.iter().flat_map(Expr::tests).collect(),
            Expr::Not(part) | Expr::Any(part) => part.tests(),
            Expr::Test(test) => vec![test],
        }
    }
}

/// A condition as it is written.
#[derive(Clone, Debug)]
pub(super) struct Test {
    /// Whether all values must match, instead of any.
    pub all: bool,
    /// The field or property.
    pub path: Path,
    /// The comparison; `None` for a path alone.
    pub comparison: Option<Comparison>,
}

/// An operator and the values after it. Only `in` and `not in` have several.
#[derive(Clone, Debug)]
pub(super) struct Comparison {
    pub operator: Operator,
    pub place: Range<usize>,
    pub values: Vec<Value>,
}

/// An operator.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Operator {
    Equal,
    NotEqual,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
    /// A regular expression matches.
    Matches,
    /// It does not match.
    MatchesNot,
}

impl Operator {
    /// Whether its value is a regular expression.
    pub fn takes_regex(self) -> bool {
        matches!(self, Operator::Matches | Operator::MatchesNot)
    }
}

/// A value.
#[derive(Clone, Debug)]
pub(super) struct Value {
    pub literal: Literal,
    pub place: Range<usize>,
}

/// The kinds of values.
#[derive(Clone, Debug)]
pub(super) enum Literal {
    /// A string in quotes.
    Text(String),
    /// A string in quotes whose escapes are not UTF-8.
    Bytes(Vec<u8>),
    /// A number, possibly with a unit, or a date.
    Number(String),
    /// A name, or a string without quotes.
    Word(String),
    /// A string after `~`. It is compiled only once.
    Regex(Regex),
    /// Any value other than false, 0 and null. A path into a record stands for this comparison.
    Anything,
}

/// The place at which parsing failed, as the length of the remaining text, and what was expected there.
#[derive(Debug)]
struct Unexpected {
    left: usize,
    expected: &'static str,
}

impl ParseError<&str> for Unexpected {
    fn from_error_kind(input: &str, _: ErrorKind) -> Unexpected {
        Unexpected { left: input.len(), expected: "" }
    }

    fn append(_: &str, _: ErrorKind, other: Unexpected) -> Unexpected {
        other
    }
}

impl ContextError<&str> for Unexpected {
    fn add_context(_: &str, expected: &'static str, other: Unexpected) -> Unexpected {
        match other.expected {
            "" => Unexpected { expected, ..other },
            _ => other,
        }
    }
}

type Parsed<'i, T> = IResult<&'i str, T, Unexpected>;

/// Parses an expression.
///
/// # Errors
/// If the syntax is wrong, or the expression is too long or too deep.
pub(super) fn parse(text: &str) -> Result<Expr<Test>, QueryError> {
    whole(text, "an operator such as == or &&", |parser| parser.alternatives(text, MAX_DEPTH))
}

/// Parses a name or a path alone.
///
/// # Errors
/// If the syntax is wrong.
pub(super) fn parse_path(text: &str) -> Result<Path, QueryError> {
    whole(text, "the end of the name", |parser| context("a name", |input| parser.path(input)).parse(text))
}

/// Applies a parser to all of a text. `next` is what could follow in the place of a rest.
fn whole<'i, T>(
    text: &'i str,
    next: &'static str,
    parse: impl FnOnce(&Syntax) -> Parsed<'i, T>,
) -> Result<T, QueryError> {
    if text.len() > MAX_LENGTH {
        let message = format!("the expression is longer than {MAX_LENGTH} bytes");
        return Err(QueryError::new(message, 0..0));
    }
    let (rest, parsed) = match parse(&Syntax { length: text.len() }) {
        Ok(parsed) => parsed,
        Err(nom::Err::Error(error) | nom::Err::Failure(error)) => return Err(expected(text, &error)),
        Err(nom::Err::Incomplete(_)) => return Err(QueryError::new("incomplete", text.len()..text.len())),
    };
    match rest.trim_start() {
        "" => Ok(parsed),
        rest => Err(expected(text, &Unexpected { left: rest.len(), expected: next })),
    }
}

fn expected(text: &str, error: &Unexpected) -> QueryError {
    let rest = &text[text.len() - error.left..];
    let start = text.len() - rest.trim_start().len();
    let length = text[start..].chars().next().map_or(0, char::len_utf8);
    let message = match error.expected {
        "" => "expected a condition".to_owned(),
        TOO_DEEP => format!("more than {MAX_DEPTH} nested parentheses and negations"),
        what => format!("expected {what}"),
    };
    QueryError::new(message, start..start + length)
}

const TOO_DEEP: &str = "fewer parentheses";

fn is_word(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}

/// White space, which includes the no-break spaces of pasted text.
fn spaces(input: &str) -> Parsed<'_, &str> {
    take_while(char::is_whitespace).parse(input)
}

/// An operator or another sign.
fn sign<'i>(text: &'static str) -> impl Parser<&'i str, Output = &'i str, Error = Unexpected> {
    preceded(spaces, tag(text))
}

/// A word such as `and`.
fn keyword<'i>(word: &'static str) -> impl Parser<&'i str, Output = &'i str, Error = Unexpected> {
    preceded(spaces, terminated(tag_no_case(word), not(peek(take_while1(is_word)))))
}

/// What follows an operator.
#[derive(Clone, Copy)]
enum Operand {
    Value,
    List,
    /// A regular expression, which has escapes of its own. This function completes it.
    Regex(fn(&str) -> String),
    /// A string that this function turns into a regular expression.
    Pattern(fn(&[u8]) -> String),
}

/// The operators, also as Wireshark and SQL spell them. Of two that begin alike, the longer one is first.
const OPERATORS: &[(&[&str], Operator, Operand)] = &[
    (&["~", "=~"], Operator::Matches, Operand::Regex(str::to_owned)),
    (&["!=", "<>", "ne", "is not"], Operator::NotEqual, Operand::Value),
    (&["==", "=", "eq", "is"], Operator::Equal, Operand::Value),
    (&["<=", "le"], Operator::LessOrEqual, Operand::Value),
    (&[">=", "ge"], Operator::GreaterOrEqual, Operand::Value),
    (&["<", "lt"], Operator::Less, Operand::Value),
    (&[">", "gt"], Operator::Greater, Operand::Value),
    (&["in"], Operator::Equal, Operand::List),
    (&["not in"], Operator::NotEqual, Operand::List),
    (&["contains"], Operator::Matches, Operand::Pattern(literally)),
    // As in Wireshark, it ignores case.
    (&["matches"], Operator::Matches, Operand::Regex(|text| format!("(?i){text}"))),
    (&["like"], Operator::Matches, Operand::Pattern(like)),
    (&["not like"], Operator::MatchesNot, Operand::Pattern(like)),
    (&["!~"], Operator::MatchesNot, Operand::Regex(str::to_owned)),
];

/// A regular expression for these very bytes.
fn literally(bytes: &[u8]) -> String {
    let mut pattern = String::new();
    for chunk in bytes.utf8_chunks() {
        pattern += &regex::escape(chunk.valid());
        pattern.extend(chunk.invalid().iter().map(|byte| format!("\\x{byte:02x}")));
    }
    pattern
}

fn like(pattern: &[u8]) -> String {
    format!("(?s)^{}$", literally(pattern).replace('%', ".*").replace('_', "(?u:.)"))
}

fn operator(input: &str) -> Option<(&str, Operator, Operand)> {
    let after = |spelling: &&'static str| {
        spelling.split(' ').try_fold(input, |rest, word| {
            let parsed =
                if word.starts_with(is_word) { keyword(word).parse(rest) } else { sign(word).parse(rest) };
            Some(parsed.ok()?.0)
        })
    };
    OPERATORS.iter().find_map(|(spellings, operator, operand)| {
        Some((spellings.iter().find_map(after)?, *operator, *operand))
    })
}

/// A string in quotes. A backslash escapes a quote or a backslash, and is kept before other characters, since
/// regular expressions have many. `\xNN` is a byte, unless the string `is_regex` and reads that itself.
fn quoted(input: &str, is_regex: bool) -> Parsed<'_, Literal> {
    let (mut rest, quote) = one_of("\"'“‘").parse(input)?;
    let quote = match quote {
        '“' => '”',
        '‘' => '’',
        straight => straight,
    };
    let mut bytes = Vec::new();
    loop {
        if !is_regex && let Ok((after, byte)) = escaped_byte(rest) {
            bytes.push(byte);
            rest = after;
            continue;
        }
        let mut letters = rest.chars();
        let letter = match (letters.next(), letters.clone().next()) {
            (None, _) => return Err(nom::Err::Failure(Unexpected { left: 0, expected: "a closing quote" })),
            (Some(letter), _) if letter == quote => break,
            (Some('\\'), Some(escaped)) if escaped == quote || escaped == '\\' => {
                letters.next();
                escaped
            }
            (Some(letter), _) => letter,
        };
        bytes.extend_from_slice(letter.encode_utf8(&mut [0; 4]).as_bytes());
        rest = letters.as_str();
    }
    let literal =
        String::from_utf8(bytes).map_or_else(|error| Literal::Bytes(error.into_bytes()), Literal::Text);
    Ok((&rest[quote.len_utf8()..], literal))
}

/// `\x1f`.
fn escaped_byte(input: &str) -> Parsed<'_, u8> {
    let digits = take_while_m_n(2, 2, |letter: char| letter.is_ascii_hexdigit());
    map_opt(preceded(tag("\\x"), digits), |digits| u8::from_str_radix(digits, 16).ok()).parse(input)
}

/// A number with its unit, a date, or an address.
fn number(input: &str) -> Parsed<'_, Literal> {
    let is_part = |c: char| is_word(c) || matches!(c, '.' | ':' | '-' | '+' | '/' | 'µ');
    let digits = recognize((opt(char('-')), digit1, take_while(is_part)));
    map(digits, |text: &str| Literal::Number(text.to_owned())).parse(input)
}

/// A name, or a string without quotes. The names of topics and clients have dots and hyphens.
fn word(input: &str) -> Parsed<'_, Literal> {
    let letters =
        recognize((take_while1(is_word), take_while(|c: char| is_word(c) || matches!(c, '.' | '-'))));
    map(letters, |text: &str| Literal::Word(text.to_owned())).parse(input)
}

/// The parsers that need places. A place is the length of the expression minus that of the remaining text.
struct Syntax {
    length: usize,
}

impl Syntax {
    fn place(&self, start: &str, rest: &str) -> Range<usize> {
        self.length - start.len()..self.length - rest.len()
    }

    fn alternatives<'i>(&self, input: &'i str, depth: usize) -> Parsed<'i, Expr<Test>> {
        let next = |input| self.conjunction(input, depth);
        let or = alt((sign("||"), keyword("or")));
        let (rest, (first, more)) = pair(next, many0(preceded(or, cut(next)))).parse(input)?;
        Ok((rest, combined(first, more, Expr::Or)))
    }

    fn conjunction<'i>(&self, input: &'i str, depth: usize) -> Parsed<'i, Expr<Test>> {
        let next = |input| self.factor(input, depth);
        let and = alt((sign("&&"), keyword("and")));
        let (rest, (first, more)) = pair(next, many0(preceded(and, cut(next)))).parse(input)?;
        Ok((rest, combined(first, more, Expr::And)))
    }

    fn factor<'i>(&self, input: &'i str, depth: usize) -> Parsed<'i, Expr<Test>> {
        let Some(inner) = depth.checked_sub(1) else {
            return Err(nom::Err::Failure(Unexpected { left: input.len(), expected: TOO_DEEP }));
        };
        let enclosed = || {
            let close = context("a closing parenthesis", sign(")"));
            preceded(sign("("), cut(terminated(move |input| self.alternatives(input, inner), close)))
        };
        alt((
            map(
                preceded(alt((sign("!"), keyword("not"))), cut(|input| self.factor(input, inner))),
                |negated| Expr::Not(Box::new(negated)),
            ),
            enclosed(),
            map(preceded(keyword("any"), enclosed()), |enclosed| match enclosed {
                // One value is enough for any comparison.
                Expr::Test(_) => enclosed,
                _ => Expr::Any(Box::new(enclosed)),
            }),
            |input| self.between(input),
            map(|input| self.test(input), Expr::Test),
        ))
        .parse(input)
    }

    /// SQL's `size between 10 and 20`.
    fn between<'i>(&self, input: &'i str) -> Parsed<'i, Expr<Test>> {
        let one = |input| context("a value", |input| self.value(input, false)).parse(input);
        let (rest, path) = terminated(|input| self.path(input), keyword("between")).parse(input)?;
        let (rest, (low, _, high)) = cut((one, context("and", keyword("and")), one)).parse(rest)?;
        let bound = |operator, value: Value| {
            let comparison = Some(Comparison { operator, place: value.place.clone(), values: vec![value] });
            Expr::Test(Test { all: false, path: path.clone(), comparison })
        };
        Ok((rest, Expr::And(vec![bound(Operator::GreaterOrEqual, low), bound(Operator::LessOrEqual, high)])))
    }

    fn test<'i>(&self, input: &'i str) -> Parsed<'i, Test> {
        let close = context("a closing parenthesis (all takes one comparison)", sign(")"));
        let of_all =
            preceded((keyword("all"), sign("(")), cut(terminated(|input| self.comparison(input), close)));
        alt((map(of_all, |test| Test { all: true, ..test }), |input| self.comparison(input))).parse(input)
    }

    fn comparison<'i>(&self, input: &'i str) -> Parsed<'i, Test> {
        let (rest, path) = self.path(input)?;
        let (start, _) = spaces.parse(rest)?;
        let Some((after, operator, operand)) = operator(start) else {
            return Ok((rest, Test { all: false, path, comparison: None }));
        };
        let place = self.place(start, after);
        let is_regex = matches!(operand, Operand::Regex(_));
        let one = |input| context("a value", |input| self.value(input, is_regex)).parse(input);
        let (rest, values) = if let Operand::List = operand {
            let list = || separated_list1(sign(","), one);
            let close = |text| cut(context("a comma or a closing parenthesis", sign(text)));
            let lists = alt((
                delimited(sign("("), cut(list()), close(")")),
                delimited(sign("["), cut(list()), close("]")),
                // Wireshark used to separate the values with spaces.
                delimited(sign("{"), cut(many1(terminated(one, opt(sign(","))))), close("}")),
            ));
            cut(context("a list of values in parentheses", lists)).parse(after)?
        } else {
            let (rest, mut value) = cut(one).parse(after)?;
            match (operand, &mut value.literal) {
                (Operand::Regex(complete), Literal::Text(text)) => *text = complete(text),
                (Operand::Pattern(convert), Literal::Text(text)) => *text = convert(text.as_bytes()),
                (Operand::Pattern(convert), Literal::Bytes(bytes)) => {
                    value.literal = Literal::Text(convert(bytes))
                }
                // Elsewhere, NULL can be the name of an enum's number.
                (_, Literal::Word(word)) if word == "NULL" && start.starts_with(['i', 'I']) => {
                    word.make_ascii_lowercase()
                }
                _ => {}
            }
            (rest, vec![value])
        };
        let comparison = Some(Comparison { operator, place, values });
        Ok((rest, Test { all: false, path, comparison }))
    }

    fn path<'i>(&self, input: &'i str) -> Parsed<'i, Path> {
        let (start, _) = spaces.parse(input)?;
        let next = |input| alt((|input| self.part(input), |input| self.quoted_part(input))).parse(input);
        let (rest, (first, more)) =
            pair(|input| self.part(input), many0(preceded(char('.'), next))).parse(start)?;
        let parts = std::iter::once(first).chain(more).collect();
        if rest.starts_with('.') {
            return Err(nom::Err::Failure(Unexpected { left: rest.len() - 1, expected: "a field name" }));
        }
        Ok((rest, Path { parts }))
    }

    /// Finds where a name and its index end within an expression.
    fn part<'i>(&self, input: &'i str) -> Parsed<'i, Part> {
        // The parts of a SASL token and the headers of records have hyphens.
        let others = take_while(|c: char| is_word(c) || c == '-');
        let name = pair(take_while1(|c: char| c.is_ascii_alphabetic() || c == '_'), others);
        let number = map_opt(digit1, |digits: &str| digits.parse::<usize>().ok());
        let close = context("a closing bracket", char(']'));
        let index = preceded(char('['), cut(terminated(context("the index of an element", number), close)));
        let (rest, text) = recognize(pair(name, opt(index))).parse(input)?;
        Ok((rest, Part::parse(text, self.place(input, rest))))
    }

    /// A name with other characters, such as a header of a record.
    fn quoted_part<'i>(&self, input: &'i str) -> Parsed<'i, Part> {
        let (rest, name) = map_opt(
            |input| quoted(input, false),
            |literal| match literal {
                Literal::Text(name) => Some(name),
                _ => None,
            },
        )
        .parse(input)?;
        Ok((rest, Part::new(&name, None, self.place(input, rest))))
    }

    fn value<'i>(&self, input: &'i str, is_regex: bool) -> Parsed<'i, Value> {
        let (start, _) = spaces.parse(input)?;
        let (rest, literal) = alt((|input| quoted(input, is_regex), number, word)).parse(start)?;
        Ok((rest, Value { literal, place: self.place(start, rest) }))
    }
}

fn combined(first: Expr<Test>, more: Vec<Expr<Test>>, of: fn(Vec<Expr<Test>>) -> Expr<Test>) -> Expr<Test> {
    if more.is_empty() { first } else { of(std::iter::once(first).chain(more).collect()) }
}
