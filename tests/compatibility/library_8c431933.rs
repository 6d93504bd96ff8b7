//! What commit 8c431933 added to the documented API of the library. The compiler checks it.
#![expect(dead_code, reason = "it only has to compile")]

use kdissect::{Diagnostic, Message};

fn functions<'m>(message: &Message, diagnostic: &Diagnostic<'m>) -> Option<&'m str> {
    message.assert_valid();
    let _: bool = message.is_guess();
    diagnostic.rule()
}
