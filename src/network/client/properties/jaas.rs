//! The value of `sasl.jaas.config`: a login module, a flag, and options. Kafka reads it with
//! `java.io.StreamTokenizer`.

use std::collections::HashMap;

use nom::branch::alt;
use nom::bytes::complete::{tag, take_till, take_till1, take_until, take_while_m_n, take_while1};
use nom::character::complete::{anychar, char, satisfy};
use nom::combinator::{all_consuming, recognize};
use nom::multi::{many0, many0_count};
use nom::sequence::{delimited, preceded, separated_pair, terminated};
use nom::{IResult, Parser};

/// The options of the module. Of two with one name, the last counts.
///
/// # Errors
/// If the text is not one module with its options.
pub(super) fn options(text: &str) -> Result<HashMap<String, String>, String> {
    let sign = |sign| terminated(char(sign), space);
    let option = separated_pair(token, sign('='), token);
    let module = delimited((space, token, token), many0(option), sign(';'));
    match all_consuming(module).parse(text) {
        Ok((_, options)) => Ok(options.into_iter().collect()),
        Err(_) => {
            Err("sasl.jaas.config: expected one login module, as in MODULE required username=\"NAME\" \
                       password=\"PASSWORD\";"
                .to_owned())
        }
    }
}

/// Blanks and comments. Even a single slash begins a comment.
fn space(text: &str) -> IResult<&str, usize> {
    let block = recognize((tag("/*"), take_until("*/"), tag("*/")));
    let line = preceded(char('/'), take_till(|letter| matches!(letter, '\n' | '\r')));
    many0_count(alt((take_while1(|letter| letter <= ' '), block, line))).parse(text)
}

fn token(text: &str) -> IResult<&str, String> {
    let word = take_till1(|letter| letter <= ' ' || ";=/\"'".contains(letter)).map(str::to_owned);
    terminated(alt((|text| quoted('"', text), |text| quoted('\'', text), word)), space).parse(text)
}

fn quoted(quote: char, text: &str) -> IResult<&str, String> {
    let letter = alt((preceded(char('\\'), escaped), satisfy(|letter| letter != quote && letter != '\n')));
    delimited(char(quote), many0(letter), char(quote)).map(String::from_iter).parse(text)
}

/// What follows a backslash.
fn escaped(text: &str) -> IResult<&str, char> {
    let most = if text.starts_with(['0', '1', '2', '3']) { 3 } else { 2 };
    let octal = take_while_m_n(1, most, |digit: char| digit.is_digit(8))
        .map_res(|digits| u8::from_str_radix(digits, 8).map(char::from));
    let named = anychar.map(|letter| match letter {
        'a' => '\x07',
        'b' => '\x08',
        'f' => '\x0c',
        'n' => '\n',
        'r' => '\r',
        't' => '\t',
        'v' => '\x0b',
        other => other,
    });
    alt((octal, named)).parse(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn comments_are_skipped_and_the_last_option_counts() {
        let found =
            options(r#"M required /* password="a" */ password=b password="c\"\101/" user='d'; // user=e"#);
        let found = found.unwrap();
        assert_eq!((&*found["password"], &*found["user"]), ("c\"A/", "d"));
        for wrong in [
            "M required password=\"hush;",
            "M required password hush;",
            "M required password=hush/ed;",
            "M required; N required a=hush;",
        ] {
            assert!(!options(wrong).unwrap_err().contains("hush"));
        }
    }
}
