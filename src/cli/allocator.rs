//! The allocator of builds with musl, whose own is slow and has one lock for all threads.
//!
//! `captures.sh`, `captures_length.sh` and `proxy.py` in `benches/` measure the effect of the settings.

use kdissect::support::budget::{self, Budget, system};
use mimalloc::{MiMalloc, option_set, option_set_enabled, sys};

#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

/// Chooses between speed and memory.
///
/// mimalloc keeps freed memory in arenas, which it reserves in advance. They save about a tenth of the time, but
/// take the process beyond a small budget or `ulimit -v`. So `.cargo/config.toml` starts the program without them.
pub fn configure(budget: &Budget) {
    if budget.bytes() < budget::DEFAULT || system::address_space().is_some() {
        // A large block that grows would otherwise reserve twice its size.
        option_set(sys::mi_option_remap_threshold, 0);
    } else {
        option_set_enabled(sys::mi_option_disallow_arena_alloc, false);
        // Both sizes are in KiB. Larger objects return to the system as soon as they are freed.
        option_set(sys::mi_option_arena_max_object_size, 512);
        option_set(sys::mi_option_arena_reserve, 32 << 10);
    }
}
