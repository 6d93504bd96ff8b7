//! Arrays as debuggers print them, with an index before each element.
//!
//! ```text
//! 0 = 0          [0] = 0x00 '\000'          0 = {uint8} 0          "0": 0,
//! ```

use super::{Between, Scanner};
use crate::input::text::language::COMMON;
use crate::input::text::lex::escapes::unescape;
use crate::input::text::lex::literal::{Link, Literal, Value};
use crate::input::text::lex::numbers::{Number, Numbers};
use crate::input::text::lex::tokens::{Bracket, Kind, Token, Tokens};

/// The maximum number of tokens before and after a value, such as its type and its character.
const MAX_EXTRA: usize = 8;

/// Fewer elements may be anything.
const FEWEST: usize = 4;

impl<'a> Scanner<'a> {
    /// Reads the array that begins at a token with the index 0. Returns whether there is one.
    pub(super) fn elements(&mut self, first: Token<'a>) -> bool {
        let is_zero = |token: Token<'_>| token.piece.text.trim_matches(['0', 'x', '"', '\'']).is_empty();
        let may_begin = match first.kind {
            Kind::Open(Bracket::Square) => self.tokens.peek().is_some_and(is_zero),
            _ => is_zero(first) && (self.tokens.next_is(Kind::Assign) || self.tokens.next_is(Kind::Colon)),
        };
        let mut tokens = self.tokens.clone();
        if !may_begin || index(first, &mut tokens) != Some(0) {
            return false;
        }
        let mut numbers = Numbers::default();
        let mut gap = None;
        let mut end = tokens.clone();
        while value(&mut tokens, &mut numbers) {
            end = tokens.clone();
            match next_index(&mut tokens) {
                Some((index, _)) if index == numbers.count => {}
                Some((index, at)) if index > numbers.count => {
                    gap = Some(at);
                    break;
                }
                _ => break,
            }
        }
        if numbers.count < FEWEST {
            return false;
        }
        self.tokens = end;
        let literal = Literal::new(first.piece.at, Value::List(Box::new(numbers)));
        self.push_linked(Literal { is_anchor: true, ..literal }, Link::Apart);
        if let Some(at) = gap {
            self.push_linked(Literal::new(at, Value::Omission), Link::Joined);
        }
        if !self.tokens.next_is(Kind::Omission) {
            self.between = Between::Other;
        }
        true
    }
}

/// Reads an index and the sign after it. `first` has been taken.
fn index<'a>(first: Token<'a>, tokens: &mut Tokens<'a>) -> Option<usize> {
    let is_bracketed = first.kind == Kind::Open(Bracket::Square);
    let number = if is_bracketed { tokens.next()? } else { first };
    let index = Number::parse(number.piece.text.trim_matches(['"', '\'']))?.value()?;
    if is_bracketed && tokens.next()?.kind != Kind::Close {
        return None;
    }
    if tokens.next_is(Kind::Assign) || tokens.next_is(Kind::Colon) {
        tokens.next();
    } else if !(is_bracketed && first.starts_line) {
        return None;
    }
    usize::try_from(index).ok()
}

/// Finds the next index, and its position.
fn next_index(tokens: &mut Tokens<'_>) -> Option<(usize, usize)> {
    for _ in 0..MAX_EXTRA {
        let first = tokens.next()?;
        let mut ahead = tokens.clone();
        if let Some(index) = index(first, &mut ahead) {
            *tokens = ahead;
            return Some((index, first.piece.at));
        }
    }
    None
}

/// Reads the value of an element. Returns whether there is a single one.
fn value(tokens: &mut Tokens<'_>, numbers: &mut Numbers) -> bool {
    for _ in 0..MAX_EXTRA {
        let Some(token) = tokens.next() else { break };
        match token.kind {
            Kind::Number if tokens.peek_in_line().is_some_and(|next| next.kind == Kind::Number) => break,
            Kind::Number => numbers.push(token.piece, false),
            Kind::String { opening: "'", content, .. } if content.text.len() <= 4 => {
                numbers.push_bytes(&unescape(content, COMMON).bytes);
            }
            Kind::Word | Kind::Open(_) | Kind::Close => continue,
            _ => break,
        }
        return true;
    }
    false
}
