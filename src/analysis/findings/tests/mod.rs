//! Tests of a check as a whole. Those of a rule are in its file.

mod applications;
mod incidents;
mod limits;
mod processes;
mod summary;
mod unexplained;
