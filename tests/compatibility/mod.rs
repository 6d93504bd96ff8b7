//! Programs and files that were made for a release keep working. `README.md` says how the files here were made.

mod interface;
mod library;
mod stored_files;
