//! What users give the program: text, JSON, schemas and expressions.

mod client_logs;
mod encodings;
mod filtered_rows;
mod grep;
mod json;
pub mod kafka_json;
mod literals;
mod log_columns;
mod newer_definitions;
mod notations;
mod parts;
mod pasted_reports;
mod pasted_texts;
mod printed;
mod queries;
mod record_schemas;
mod records_json;
mod sample_and_encode;
mod schemas;
mod serializers;
mod source_code;
mod spellings;
mod test_runners;
mod text_limits;
mod traces;
mod unsized_lines;
mod wrapped_logs;
