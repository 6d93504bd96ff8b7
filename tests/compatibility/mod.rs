//! Programs and files that were made for a release keep working. `README.md` says how the files here were made.

/// Compiles only if the structs have these fields, of these types.
macro_rules! fields {
    ($($name:ident { $($field:ident: $type:ty),* })*) => {
        $(let _ = |value: &$name| { $(let _: &$type = &value.$field;)* };)*
    };
}

mod interface;
mod library;
mod library_0be84552;
mod library_401eedb6;
mod library_4b15caf;
mod library_694cc3b7;
mod library_7af69edb;
mod library_8c431933;
mod library_b49c3fcb;
mod library_dfacc9f5;
mod stored_files;
