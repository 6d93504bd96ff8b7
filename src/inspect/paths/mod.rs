//! The paths by which users name fields, such as `Topics[0].Name` or `topics.partitions.error_code`.
//!
//! Letter case, underscores and hyphens do not matter, and a name without an index stands for all elements.
//!
//! | File | Question |
//! |---|---|
//! | `syntax` | What are the parts of a path, and how well does it fit one that a view prints? |
//! | `search` | Which fields does it lead to, with the names that work in every API? |
//! | `nodes` | Which nodes does it most likely mean, including lengths and tags? |

mod nodes;
mod search;
mod syntax;

pub use nodes::Named;
pub(crate) use search::{Reached, Search, is_index, is_list_of_partitions};
pub use syntax::Path;
pub(crate) use syntax::{Fit, Part};
