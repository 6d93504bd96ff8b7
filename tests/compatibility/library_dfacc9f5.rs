//! What commit dfacc9f5 added to the documented API of the library. The compiler checks it.
#![expect(dead_code, reason = "it only has to compile")]

use kdissect::statistics::FollowerCounts;

fn fields(follower: &FollowerCounts) -> Option<i64> {
    follower.silent
}
