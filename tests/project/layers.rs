//! Checks the order of the parts in `src/`: each may only use those before it.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

/// The parts of the library in order, and its public API. They are described in `docs/architecture.md`.
const PARTS: &[&str] = &[
    "support", "protocol", "inspect", "input", "capture", "query", "render", "data_set", "analysis", "learn",
    "network", "dissect",
];

/// The modules of `protocol` in order.
const PROTOCOL: &[&str] = &[
    "codec",
    "compression",
    "schema",
    "layout",
    "api_keys",
    "error_codes",
    "tree",
    "validate",
    "decode",
    "batches",
    "encode",
];

/// A path in code to another top-level module, with its line.
#[derive(PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Use {
    line: usize,
    module: String,
}

/// Returns the source without comments and strings, with the same lines.
fn code(text: &str) -> String {
    let mut code = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(next) = rest.chars().next() {
        let len = if rest.starts_with("//") {
            rest.find('\n').unwrap_or(rest.len())
        } else if next == '"' {
            let mut escaped = false;
            let end = rest[1..].find(|letter| {
                let is_end = letter == '"' && !escaped;
                escaped = letter == '\\' && !escaped;
                is_end
            });
            end.map_or(rest.len(), |end| end + 2)
        } else if rest.starts_with("'\"'") || rest.starts_with("'\\") {
            3
        } else {
            code.push(next);
            rest = &rest[next.len_utf8()..];
            continue;
        };
        code.extend(rest[..len].chars().filter(|letter| *letter == '\n'));
        rest = &rest[len..];
    }
    code
}

/// Returns the first name of a path, or of each path in a group: for `{a::b, c}` these are `a` and `c`.
fn first_names(path: &str) -> Vec<String> {
    let name = |text: &str| -> String {
        text.trim_start().chars().take_while(|letter| letter.is_alphanumeric() || *letter == '_').collect()
    };
    let Some(group) = path.strip_prefix('{') else { return vec![name(path)] };
    let (mut depth, mut names, mut start) = (0, Vec::new(), 0);
    for (at, letter) in group.char_indices() {
        match letter {
            '{' => depth += 1,
            '}' if depth > 0 => depth -= 1,
            ',' | '}' if depth == 0 => {
                names.push(name(&group[start..at]));
                start = at + 1;
                if letter == '}' {
                    break;
                }
            }
            _ => {}
        }
    }
    names.retain(|name| !name.is_empty());
    names
}

/// Returns the uses of other top-level modules in a file. `depth` is the number of modules that contain the
/// file's code.
fn uses(text: &str, module: &str, depth: usize) -> BTreeSet<Use> {
    let code = code(text);
    let mut found = BTreeSet::new();
    let mut add = |at: usize, path: &str| {
        let line = code[..at].matches('\n').count() + 1;
        found.extend(first_names(path).into_iter().map(|module| Use { line, module }));
    };
    for (at, found) in code.match_indices("crate::") {
        let before = code[..at].chars().next_back();
        if !before.is_some_and(|letter| letter.is_alphanumeric() || matches!(letter, '_' | '$' | ':')) {
            add(at, &code[at + found.len()..]);
        }
    }
    // Inner modules increase the number of `super` that lead out of the top-level module.
    for (at, _) in code.match_indices("super::") {
        if code[..at].ends_with("super::") {
            continue;
        }
        let rest = &code[at..];
        let levels = rest.split("::").take_while(|part| *part == "super").count();
        let indent =
            code[..at].rfind('\n').map_or(0, |line| code[line + 1..].find(|c| c != ' ').unwrap_or(0));
        let inner = usize::from(indent > 0 && code[..at].contains("\nmod tests {"));
        if levels > depth - 1 + inner {
            add(at, &rest["super::".len() * levels..]);
        }
    }
    found.retain(|found| found.module != module);
    found
}

fn source_files(folder: &Path) -> Vec<PathBuf> {
    let files = crate::common::files_below(folder).into_iter();
    files.filter(|path| path.extension().is_some_and(|extension| extension == "rs")).collect()
}

/// Returns the top-level module and the depth of a file, including `lib.rs` and `main.rs`.
fn place(path: &Path) -> (String, usize) {
    let parts: Vec<_> = path.iter().map(|part| part.to_string_lossy().into_owned()).collect();
    let is_module = parts.last().is_some_and(|last| last == "mod.rs");
    (parts[0].trim_end_matches(".rs").to_owned(), parts.len() - usize::from(is_module))
}

/// Returns an error for each use of a module that does not precede `module`.
fn check(order: &[&str], module: &str, uses: &BTreeSet<Use>) -> Vec<String> {
    let place = |name: &str| order.iter().position(|module| *module == name);
    let own = place(module).unwrap_or_else(|| panic!("{module} is not in the list of modules"));
    let is_up = |found: &&Use| place(&found.module).is_none_or(|other| other > own);
    uses.iter()
        .filter(is_up)
        .map(|found| format!("line {}: {module} uses {}", found.line, found.module))
        .collect()
}

#[test]
fn each_part_uses_only_those_before_it() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let mut wrong = Vec::new();
    for path in source_files(&root) {
        let relative = path.strip_prefix(&root).unwrap();
        let (module, depth) = place(relative);
        // The library root and the program may use all modules.
        if matches!(&*module, "lib" | "main" | "cli") {
            continue;
        }
        let text = fs::read_to_string(&path).unwrap();
        let found = check(PARTS, &module, &uses(&text, &module, depth));
        wrong.extend(found.into_iter().map(|found| format!("src/{}, {found}", relative.display())));
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn each_module_of_the_protocol_uses_only_those_before_it() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/protocol");
    let mut wrong = Vec::new();
    for path in source_files(&root).into_iter().filter(|path| *path != root.join("mod.rs")) {
        let relative = path.strip_prefix(&root).unwrap();
        let (module, depth) = place(relative);
        // The test above covers the uses of other parts.
        let text = fs::read_to_string(&path).unwrap().replace("crate::support::", "");
        let found =
            check(PROTOCOL, &module, &uses(&text.replace("crate::protocol::", "crate::"), &module, depth));
        wrong.extend(found.into_iter().map(|found| format!("src/protocol/{}, {found}", relative.display())));
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn planted_arrows_are_found() {
    let up = |text: &str| check(PROTOCOL, "tree", &uses(text, "tree", 2));
    assert_eq!(up("use crate::layout::Node;\nuse super::Tree;\n"), [""; 0]);
    assert_eq!(up("\nuse crate::render::Theme;"), ["line 2: tree uses render"]);
    assert_eq!(up("use crate::{layout::{Node, Kind}, decode::Frame};"), ["line 1: tree uses decode"]);
    assert_eq!(up("fn f() -> u8 {\n    crate::decode::g()\n}"), ["line 2: tree uses decode"]);
    assert_eq!(up("use super::super::input;"), ["line 1: tree uses input"]);
    assert_eq!(up("use super::node;\n#[cfg(test)]\nmod tests {\n    use super::super::Tree;\n}"), [""; 0]);
    assert_eq!(up("// crate::render\nlet text = \"crate::render\";"), [""; 0]);
}
