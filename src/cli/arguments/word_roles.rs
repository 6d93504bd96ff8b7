//! The role of each word of a command line, according to clap's definitions. In contrast to clap, this also reads
//! command lines that are wrong.

use std::ffi::OsString;

use clap::{Arg, Command};

/// A command line.
pub struct CommandLine<'c> {
    /// The command, or the program if there is none.
    pub command: &'c Command,
    /// The name of the command; empty for the program.
    pub name: &'c str,
    /// The words after the command. An option and its value are always two.
    pub words: Vec<Word<'c>>,
}

/// A word of a command line.
#[derive(Clone)]
pub struct Word<'c> {
    pub text: String,
    pub role: Role<'c>,
    /// The index of the argument that it is, or is a part of.
    pub index: usize,
}

/// The meaning of a word for its command.
#[derive(Clone, Copy)]
pub enum Role<'c> {
    /// The name of an option, or `--`.
    Option,
    /// The value of this option.
    Value(&'c Arg),
    /// A positional argument; `None` if the command takes no more.
    Operand(Option<&'c Arg>),
    /// An option that the command does not have.
    Unknown,
}

impl<'c> CommandLine<'c> {
    /// Reads arguments, of which the first is the name of the program.
    pub fn read(program: &'c Command, arguments: &[OsString]) -> CommandLine<'c> {
        let named = arguments.get(1).and_then(|name| program.find_subcommand(name));
        let command = named.unwrap_or(program);
        let mut line = CommandLine { command, name: named.map_or("", Command::get_name), words: Vec::new() };
        let mut positionals = command.get_positionals().peekable();
        let mut awaited = None;
        let mut has_options = true;
        for (index, argument) in arguments.iter().enumerate().skip(1 + usize::from(named.is_some())) {
            let text = argument.to_string_lossy();
            let is_option = text.starts_with('-') && text != "-" && text.parse::<i64>().is_err();
            if let Some(option) = awaited.take() {
                line.push(&text, Role::Value(option), index);
            } else if has_options && text == "--" {
                has_options = false;
                line.push(&text, Role::Option, index);
            } else if has_options && is_option {
                awaited = line.push_option(&text, index);
            } else {
                let positional = positionals.peek().copied();
                positionals.next_if(|positional| !takes_several(positional));
                line.push(&text, Role::Operand(positional), index);
            }
        }
        line
    }

    /// Whether the command has an argument with this id.
    pub fn has(&self, id: &str) -> bool {
        self.command.get_arguments().any(|argument| argument.get_id() == id)
    }

    fn push(&mut self, text: &str, role: Role<'c>, index: usize) {
        self.words.push(Word { text: text.to_owned(), role, index });
    }

    /// Adds an option. Returns it if the next argument is its value.
    fn push_option(&mut self, text: &str, index: usize) -> Option<&'c Arg> {
        let (name, value) = text.split_once('=').map_or((text, None), |(name, value)| (name, Some(value)));
        let found = option(self.command, name);
        self.push(name, if found.is_some() { Role::Option } else { Role::Unknown }, index);
        if let Some(value) = value {
            self.push(value, found.map_or(Role::Operand(None), Role::Value), index);
            return None;
        }
        // A short option can be joined to its value: -ofile.
        let has_value = !name.starts_with("--") && name.chars().count() > 2;
        found.filter(|option| option.get_action().takes_values() && !has_value)
    }
}

impl Word<'_> {
    /// Whether it is a value of the option or positional argument with this id.
    pub fn is_value_of(&self, id: &str) -> bool {
        matches!(self.role, Role::Value(argument) | Role::Operand(Some(argument)) if argument.get_id() == id)
    }

    /// Whether it is in the place of an input file.
    pub fn is_for_file(&self) -> bool {
        self.is_value_of("files") || self.is_value_of("file")
    }

    /// Whether it does not belong to an option.
    pub fn is_operand(&self) -> bool {
        matches!(self.role, Role::Operand(_))
    }
}

/// Finds an option by its name with dashes.
pub fn option<'c>(command: &'c Command, name: &str) -> Option<&'c Arg> {
    command.get_arguments().find(|option| match name.strip_prefix("--") {
        Some(long) => {
            option.get_long() == Some(long) || option.get_all_aliases().is_some_and(|all| all.contains(&long))
        }
        None => option.get_short().is_some() && option.get_short() == name.chars().nth(1),
    })
}

fn takes_several(argument: &Arg) -> bool {
    matches!(argument.get_action(), clap::ArgAction::Append)
}
