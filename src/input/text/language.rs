//! The table of programming languages: how each one writes bytes.
//!
//! Pasted text does not name its language, so the lexer accepts the comment marks, words and suffixes of all
//! rows. Only escapes and leading zeros have meanings that contradict each other; see `Dialect`. The annotated
//! view writes literals from the same rows.

use std::collections::HashMap;
use std::sync::LazyLock;

/// A programming language.
#[derive(Debug)]
pub struct Language {
    /// Its name in lower case.
    pub name: &'static str,
    /// The mark of a comment that ends with the line.
    pub comment: &'static str,
    /// How to write bytes in it, if that is supported.
    pub literal: Option<LiteralSyntax>,
    /// The marks around other comments.
    pub(super) block_comment: Option<[&'static str; 2]>,
    /// The types of one byte, and the functions that convert to them.
    types: &'static [&'static str],
    /// The types and functions whose arguments, in order, are their bytes.
    containers: &'static [&'static str],
    /// The methods that append their arguments to a buffer.
    appenders: &'static [&'static str],
    /// The words that can stand among bytes without a value of their own.
    fillers: &'static [&'static str],
    /// The suffixes of numbers.
    suffixes: &'static [&'static str],
    pub(super) dialect: Dialect,
    /// Whether a string is typical of this language, given its prefix and quote, and its content.
    is_own: fn(&str, &str) -> bool,
}

/// The syntax of an expression for bytes with a line for each field.
#[derive(Debug)]
pub struct LiteralSyntax {
    /// The line before the bytes.
    pub open: &'static str,
    /// The line after the bytes.
    pub close: &'static str,
    /// The indentation of the bytes.
    pub indent: &'static str,
    /// The cast that bytes from 0x80 need if the type is signed.
    pub cast: &'static str,
}

/// The meaning of notations in which languages differ.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Dialect {
    pub digits: Digits,
    pub wide: Wide,
    /// Whether numbers with a leading 0 are octal.
    pub has_octal_numbers: bool,
}

/// The meaning of digits after a backslash.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Digits {
    /// Up to three octal digits.
    Octal,
    /// Up to three decimal digits.
    Decimal,
    /// `\0` is a zero byte, and any digits after it are text.
    Zero,
}

/// The encoding of characters from U+0080 to U+00FF.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Wide {
    /// One byte for an escape such as `\u00e9`; two bytes of UTF-8 for the character itself.
    Mixed,
    /// One byte, as in a string that was converted from bytes.
    Byte,
    /// Two bytes of UTF-8.
    Utf8,
}

/// The meaning of a word of some language.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Meaning {
    Type,
    Container,
    Appender,
    Filler,
}

/// The dialect of a string that is typical of no language.
pub(super) const COMMON: Dialect =
    Dialect { digits: Digits::Octal, wide: Wide::Mixed, has_octal_numbers: false };

const BASE: Language = Language {
    name: "",
    comment: "//",
    literal: None,
    block_comment: None,
    types: &[],
    containers: &[],
    appenders: &[],
    fillers: &[],
    suffixes: &[],
    dialect: COMMON,
    is_own: |_, _| false,
};

/// All languages. A word that several of them have is listed once.
pub static LANGUAGES: [Language; 16] = [
    Language {
        name: "rust",
        literal: Some(LiteralSyntax { open: "&[", close: "]", indent: "    ", cast: "" }),
        types: &["u8", "i8"],
        containers: &["vec", "from", "from_static", "copy_from_slice", "concat", "concat_bytes"],
        appenders: &[
            "extend",
            "extend_from_slice",
            "push",
            "put_slice",
            "put_u8",
            "put_i8",
            "write_all",
            "chain",
        ],
        fillers: &["mut"],
        suffixes: &["u8", "i8", "_u8", "_i8"],
        dialect: Dialect { digits: Digits::Zero, wide: Wide::Utf8, ..COMMON },
        is_own: is_printed_by_rust,
        ..BASE
    },
    Language {
        name: "go",
        literal: Some(LiteralSyntax { open: "[]byte{", close: "}", indent: "\t", cast: "" }),
        types: &["byte", "uint8", "int8"],
        containers: &["Join", "Concat"],
        appenders: &["append", "Write", "WriteByte", "WriteString"],
        fillers: &["nil"],
        dialect: Dialect { wide: Wide::Utf8, ..COMMON },
        // `%q` has `\x` for bytes that are not UTF-8, so all characters are UTF-8. Ruby prints the same.
        is_own: |opening, content| opening == "\"" && content.contains("\\x"),
        ..BASE
    },
    Language {
        name: "java",
        literal: Some(LiteralSyntax { open: "new byte[] {", close: "}", indent: "    ", cast: "(byte) " }),
        block_comment: Some(["/*", "*/"]),
        types: &["Byte"],
        containers: &["wrap", "wrappedBuffer", "of"],
        appenders: &["put", "write", "writeByte", "writeBytes"],
        fillers: &["new"],
        suffixes: &["L", "l"],
        ..BASE
    },
    Language {
        name: "python",
        comment: "#",
        literal: Some(LiteralSyntax { open: "bytes([", close: "])", indent: "    ", cast: "" }),
        types: &["chr", "ord"],
        containers: &["bytes", "bytearray", "join"],
        dialect: Dialect { wide: Wide::Byte, ..COMMON },
        is_own: |opening, content| opening == "'" && content.contains("\\x"),
        ..BASE
    },
    Language {
        name: "c",
        types: &["char", "uchar", "uint8_t", "int8_t", "u_char", "BYTE", "static_cast"],
        containers: &["vector"],
        appenders: &["push_back"],
        fillers: &["unsigned", "signed"],
        suffixes: &["u", "U"],
        dialect: Dialect { has_octal_numbers: true, ..COMMON },
        ..BASE
    },
    Language {
        name: "c#",
        types: &["sbyte"],
        containers: &["GetBytes", "unchecked"],
        appenders: &["AddRange"],
        ..BASE
    },
    Language { name: "kotlin", containers: &["byteArrayOf", "ubyteArrayOf", "listOf", "arrayOf"], ..BASE },
    Language {
        name: "scala",
        containers: &["Array", "ArraySeq", "Seq", "List", "Chunk", "ByteString"],
        ..BASE
    },
    Language { name: "javascript", containers: &["Buffer", "Uint8Array", "Int8Array"], ..BASE },
    Language { name: "swift", types: &["UInt8", "Int8"], containers: &["Data", "ByteBuffer"], ..BASE },
    Language { name: "erlang", comment: "%", containers: &["iolist_to_binary", "list_to_binary"], ..BASE },
    Language { name: "elixir", comment: "#", containers: &["iodata_to_binary"], ..BASE },
    Language {
        name: "haskell",
        comment: "--",
        dialect: Dialect { digits: Digits::Decimal, wide: Wide::Byte, ..COMMON },
        is_own: |_, content| content.contains("\\NUL") || content.contains("\\SOH"),
        ..BASE
    },
    Language { name: "lua", comment: "--", dialect: Dialect { digits: Digits::Decimal, ..COMMON }, ..BASE },
    Language { name: "f#", block_comment: Some(["(* ", "*)"]), suffixes: &["uy", "y"], ..BASE },
    Language { name: "assembler", comment: ";", fillers: &["db", "DB", "dc"], ..BASE },
];

impl Language {
    /// Finds a language by its name.
    pub fn named(name: &str) -> Option<&'static Language> {
        LANGUAGES.iter().find(|language| language.name == name)
    }
}

/// The meaning of a word in any language.
pub(super) fn meaning(word: &str) -> Option<Meaning> {
    static MEANINGS: LazyLock<HashMap<&str, Meaning>> = LazyLock::new(|| {
        let mut meanings = HashMap::new();
        for language in &LANGUAGES {
            meanings.extend(language.types.iter().map(|word| (*word, Meaning::Type)));
            meanings.extend(language.containers.iter().map(|word| (*word, Meaning::Container)));
            meanings.extend(language.appenders.iter().map(|word| (*word, Meaning::Appender)));
            meanings.extend(language.fillers.iter().map(|word| (*word, Meaning::Filler)));
        }
        meanings
    });
    MEANINGS.get(word).copied()
}

/// Whether any language has this suffix for numbers.
pub(super) fn is_suffix(text: &str) -> bool {
    LANGUAGES.iter().any(|language| language.suffixes.contains(&text))
}

/// The most likely dialect of a string. `opening` is its prefix and quote.
pub(super) fn dialect_of(opening: &str, content: &str) -> Dialect {
    let language = LANGUAGES.iter().find(|language| (language.is_own)(opening, content));
    language.map_or(COMMON, |language| language.dialect)
}

/// Whether a string has `\0` for zeros and `\x` for other bytes, but no octal escape.
fn is_printed_by_rust(opening: &str, content: &str) -> bool {
    let escapes = || content.split('\\').skip(1).map(str::as_bytes);
    matches!(opening, "b\"" | "")
        && escapes().any(|escape| escape.starts_with(b"x"))
        && escapes().any(|escape| matches!(escape, [b'0'] | [b'0', ..b'0' | b':'.., ..]))
        && !escapes().any(|escape| matches!(escape, [b'1'..=b'7', ..]))
}
