//! Statistics, stories and the model of the cluster.

mod fleets;
mod ground_truth;
mod histories;
mod late_names;
mod one_answer;
mod relays;
mod sentences;
mod states;
mod stats;
mod stats_commits;
mod stats_groups;
mod stats_producers;
mod stats_records;
mod stats_values;
mod timelines;
