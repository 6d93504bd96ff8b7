//! From packets to messages.

mod both_ends;
mod bounded_captures;
mod capture_corpus;
mod capture_details;
mod capture_files;
mod capture_layers;
mod captures_transformed;
mod connections;
mod conversation_rules;
mod copied_loss;
mod expected_messages;
mod foreign_captures;
mod invented_packets;
mod joined_midway;
mod large_messages;
mod live_decryption;
mod overlaid;
mod packet_numbers;
mod packet_sizes;
mod recorded_captures;
mod search_steps;
mod tls_captures;
mod tls_secrets;
mod topic_ids;
mod truncated;
pub mod wire;
mod wrapped;
