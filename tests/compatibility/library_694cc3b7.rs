//! What commit 694cc3b7 added to the documented API of the library. The compiler checks it.
#![expect(dead_code, reason = "it only has to compile")]

fn functions() {
    let _: fn(&[u8], &str) -> kdissect::Result<String> = kdissect::to_html_with_findings;
}
