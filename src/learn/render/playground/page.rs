//! The page of the playground and its script.

use maud::{DOCTYPE, PreEscaped, html};

use crate::learn::render::SKIP_LINK_STYLE;
use crate::render::message::html::{PANES_SCRIPT, SHARED_STYLE, VIEWER_STYLE, legend, shared_meta};

/// Scripts come from the files of the site only, so that no text could run even if it became markup.
const POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; script-src 'self' file: 'wasm-unsafe-eval'; \
                      base-uri 'none'; form-action 'none'";

/// The panes of the viewer, then the playground's own scripts, in the order in which they use each other.
const SCRIPTS: [&str; 6] = [
    PANES_SCRIPT,
    include_str!("grid.js"),
    include_str!("marks.js"),
    include_str!("editor.js"),
    include_str!("storage.js"),
    include_str!("main.js"),
];

/// Returns the page. It loads `module.js` and `playground.js`.
pub fn page() -> String {
    let page = html! {
        (DOCTYPE) "\n"
        html lang="en" {
            head {
                (shared_meta())
                meta http-equiv="Content-Security-Policy" content=(POLICY);
                meta name="description" content="Change the bytes and values of Kafka messages, and see what happens";
                title { "Playground - Kafka protocol" }
                style { "\n" (PreEscaped([SHARED_STYLE, VIEWER_STYLE, SKIP_LINK_STYLE, include_str!("playground.css")].concat())) }
                @for name in ["module.js", "playground.js"] { script src=(name) defer {} }
            }
            body.viewer.playground {
                a.skip #skip href="#content" { "Skip to content" }
                header {
                    h1 { "Playground" }
                    nav aria-label="site" {
                        @for (file, name) in [("index.html", "kdissect"), ("tours.html", "Tours"), ("index.html#apis", "APIs"), ("dissector.html", "Dissect")] {
                            a href=(file) { (name) } " "
                        }
                    }
                    (legend())
                }
                "\n" (PreEscaped(include_str!("playground.html")))
            }
        }
        "\n"
    };
    page.0
}

/// Returns `playground.js`.
pub fn script() -> String {
    format!("\"use strict\";\n{}", SCRIPTS.concat())
}
