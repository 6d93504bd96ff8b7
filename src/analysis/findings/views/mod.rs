//! The state that a check keeps once for all rules. They read it from the [`Report`](super::report::Report).
//!
//! | Module | The question that it answers |
//! |---|---|
//! | `absences` | Which brokers are missing from the cluster? |
//! | `availability` | When did an endpoint answer, and when could it not be reached? |
//! | `cohorts` | Which connections showed the same identity, and how did they fare? |
//! | `failures` | Which operations were refused, and what came of them? |
//! | `outages` | When did a broker not serve its clients, and what shows that? |
//! | `relays` | Where do relays forward to, and what happened behind them? |
//! | `stalls` | When did a leader wait for its followers? |
//! | `timers` | At what age, and after what idle time, did connections end? |

pub mod absences;
pub mod admissions;
pub mod availability;
pub mod cohorts;
pub mod failures;
pub mod outages;
pub mod relays;
pub mod stalls;
pub mod timers;
