//! The form in which a student types a value and sees its encodings. `encoder.js` asks the module for them.

use maud::{Markup, html};

use super::Site;
use super::frame::table;

/// The form. A site without the module names the command instead.
pub fn form(site: &Site<'_>) -> Markup {
    html! {
        h2 #encode { "Encode a value" }
        @if site.module.is_some() {
            p.prose {
                label { "Type a number or a string: "
                    input #typed placeholder="300" autocomplete="off" autocapitalize="off" spellcheck="false";
                }
                " " small { "Try 300, -1, 0x12c, 1.5, null or orders. In double quotes, anything is a string." }
            }
            p #encoder-status role="status" {}
            div #encodings hidden { (table("worked", &["type", "bytes", "meaning"], &html! {})) }
        } @else {
            p.prose { code { "kdissect types 300" } " shows the encodings of a number or a string." }
        }
    }
}
