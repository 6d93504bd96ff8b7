//! SIGINT and SIGTERM: the first one finishes a live run, and any other ends the program without leaving files.

use super::terminal::pager;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst};
use std::sync::{Arc, LazyLock, Mutex, Once, OnceLock, PoisonError};
use std::thread;
use std::time::Duration;

use signal_hook::consts::{SIGINT, SIGTERM};

/// The time between two looks at the flag. A handler can do little more than set one, and not all systems can
/// wait for a signal.
const INTERVAL: Duration = Duration::from_millis(20);
const STACK: usize = 256 << 10;

/// The signal that has not been handled yet, or 0.
static RECEIVED: LazyLock<Arc<AtomicUsize>> = LazyLock::new(Arc::default);
/// The flag that stops the reader of a live run.
static STOP: OnceLock<Arc<AtomicBool>> = OnceLock::new();

/// Handles signals from now on. Without resources for a thread, they keep ending the program at once.
pub fn watch() {
    static START: Once = Once::new();
    START.call_once(|| {
        let poll = || loop {
            thread::sleep(INTERVAL);
            handle();
        };
        if thread::Builder::new().stack_size(STACK).spawn::<_, ()>(poll).is_ok() {
            for signal in [SIGINT, SIGTERM] {
                _ = signal_hook::flag::register_usize(signal, Arc::clone(&RECEIVED), signal as usize);
            }
        }
    });
}

/// Returns a flag that the first signal sets instead of ending the program.
pub fn stop_flag() -> Arc<AtomicBool> {
    let flag = Arc::clone(STOP.get_or_init(Arc::default));
    watch();
    flag
}

/// Whether a signal has stopped a live run.
pub fn has_stopped() -> bool {
    STOP.get().is_some_and(|stop| stop.load(SeqCst))
}

/// Acts on the signal that was received, if any.
pub fn handle() {
    // A thread that finds no signal must not go on while another one is ending the program.
    static HANDLING: Mutex<()> = Mutex::new(());
    let _handling = HANDLING.lock().unwrap_or_else(PoisonError::into_inner);
    let signal = RECEIVED.swap(0, SeqCst) as i32;
    // The pager handles interrupts. This program must not end before it, or both the pager and the shell would
    // read from the terminal.
    if signal == 0
        || signal == SIGINT && pager::is_running()
        || STOP.get().is_some_and(|stop| !stop.swap(true, SeqCst))
    {
        return;
    }
    kdissect::support::output_file::remove_pending();
    _ = signal_hook::low_level::emulate_default_handler(signal);
}
