//! The documentation refers to files and headings that exist.

use std::fs;
use std::path::Path;

/// Returns the text between backticks, outside of code blocks.
fn code_spans(text: &str) -> Vec<&str> {
    let blocks = text.split("```").step_by(2);
    blocks.flat_map(|prose| prose.split('`').skip(1).step_by(2)).collect()
}

/// Returns the file and the anchor of each local link. Either can be empty.
fn links(text: &str) -> Vec<(&str, &str)> {
    let targets = text.split("](").skip(1).filter_map(|rest| rest.split(')').next());
    let local = targets.filter(|target| !target.contains("://"));
    local.map(|target| target.split_once('#').unwrap_or((target, ""))).collect()
}

/// Returns the anchors that GitHub gives to the headings of a page.
fn anchors(text: &str) -> Vec<String> {
    let prose = text.split("```").step_by(2).flat_map(str::lines);
    let anchor = |heading: &str| {
        let mut anchor = heading.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
        anchor.retain(|letter| letter.is_alphanumeric() || matches!(letter, '-' | '_'));
        anchor
    };
    prose.filter(|line| line.starts_with('#')).map(anchor).collect()
}

#[test]
fn paths_and_links_lead_to_files_and_headings() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut pages = ["README.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md", "tests/README.md"]
        .map(|name| root.join(name))
        .to_vec();
    pages.extend(crate::common::files_below(&root.join("docs")));
    let (mut paths, mut missing) = (0, Vec::new());
    for page in pages.iter().filter(|page| page.extension().is_some_and(|extension| extension == "md")) {
        let text = fs::read_to_string(page).unwrap();
        let folder = page.parent().unwrap();
        for (file, anchor) in links(&text) {
            paths += 1;
            let target = if file.is_empty() { page.clone() } else { folder.join(file) };
            if !target.exists() {
                missing.push(format!("{}: link to {file}", page.display()));
            } else if !anchor.is_empty() {
                let headings = anchors(&fs::read_to_string(target).unwrap());
                if !headings.iter().any(|heading| heading == anchor) {
                    missing.push(format!("{}: no heading for {file}#{anchor}", page.display()));
                }
            }
        }
        // Paths of source files and folders; examples such as `orders-0/*.log` are none.
        let is_path = |span: &&str| {
            (span.ends_with(".rs") || span.ends_with('/') || span.starts_with("src/")) && !span.contains(' ')
        };
        for path in code_spans(&text).into_iter().filter(is_path) {
            paths += 1;
            if !root.join(path).exists() && !root.join("src").join(path).exists() {
                missing.push(format!("{}: {path}", page.display()));
            }
        }
    }
    assert!(missing.is_empty(), "{missing:#?}");
    assert!(paths > 30, "{paths}");
}

#[test]
fn each_folder_of_the_tests_is_described() {
    let readme = fs::read_to_string("tests/README.md").unwrap();
    for folder in fs::read_dir("tests").unwrap().map(Result::unwrap).filter(|entry| entry.path().is_dir()) {
        let name = folder.file_name().into_string().unwrap();
        assert!(name.starts_with(['.', '_']) || readme.contains(&format!("`tests/{name}/`")), "{name}");
    }
}
