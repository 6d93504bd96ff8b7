//! `kdissect man`: the manual pages.

use clap::{Command, CommandFactory};
use clap_mangen::Man;

use crate::cli::args::Args;
use crate::cli::exit::{Error, Outcome};
use crate::cli::streams::print;
use crate::cli::suggestions::did_you_mean;
use kdissect::support::escape;

/// Arguments of `kdissect man`.
#[derive(clap::Args, Debug)]
#[command(after_help = "To view the page: kdissect man | man -l -")]
pub struct ManArgs {
    /// Command to document; kdissect itself by default
    pub command: Option<String>,
}

/// Runs `kdissect man`.
pub fn run(args: &ManArgs) -> Result<Outcome, Error> {
    let mut root = Args::command();
    // Subcommands get their whole names, such as `kdissect list`.
    root.build();
    let command = match &args.command {
        None => root,
        Some(name) => subcommand(&root, name)?,
    };
    let mut page = Vec::new();
    Man::new(command).render(&mut page).map_err(|error| Error(error.to_string()))?;
    print(&page)?;
    Ok(Outcome::Fine)
}

fn subcommand(root: &Command, name: &str) -> Result<Command, Error> {
    root.find_subcommand(name).cloned().ok_or_else(|| {
        let names = root.get_subcommands().map(Command::get_name);
        Error(format!("unknown command {}{}", escape::quoted(name), did_you_mean(name, names)))
    })
}
