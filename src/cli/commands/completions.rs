//! `kdissect completions`: completion scripts for shells.

use clap::builder::PossibleValuesParser;
use clap::{Arg, Command, CommandFactory};
use clap_complete::Shell;

use crate::cli::arguments::options::Args;
use crate::cli::exit::{Error, Outcome};
use crate::cli::terminal::streams::print;
use kdissect::Definitions;
use kdissect::learn::tour::TOURS;
use kdissect::protocol::schema::ErrorCode;

/// Arguments of `kdissect completions`.
#[derive(clap::Args, Debug)]
#[command(
    after_help = "For bash: kdissect completions bash > ~/.local/share/bash-completion/completions/kdissect"
)]
pub struct CompletionsArgs {
    /// Shell to generate completions for
    #[arg(value_enum)]
    pub shell: Shell,
}

/// Runs `kdissect completions`.
pub fn run(args: &CompletionsArgs) -> Result<Outcome, Error> {
    let mut program = with_names(Args::command()).mut_subcommands(with_names);
    // Only the scripts for bash and zsh have the values of operands.
    let mut more = String::new();
    match args.shell {
        Shell::Fish => more = program.get_subcommands().filter_map(operands_for_fish).collect(),
        Shell::Elvish | Shell::PowerShell => program = program.mut_subcommands(with_operands_as_commands),
        _ => {}
    }
    let mut script = Vec::new();
    clap_complete::generate(args.shell, &mut program, "kdissect", &mut script);
    script.extend(more.bytes());
    print(&script)?;
    Ok(Outcome::Fine)
}

/// The names to offer for an argument. They are not its possible values, since it also takes numbers and
/// other spellings.
fn names(command: &str, argument: &Arg) -> Vec<&'static str> {
    match (command, argument.get_id().as_str()) {
        (_, "api") => Definitions::embedded().catalogue().apis().map(|api| api.name.as_str()).collect(),
        ("errors", "error") => ErrorCode::all().iter().map(|error| error.name).collect(),
        ("tour", "name") => TOURS.iter().map(|tour| tour.name).collect(),
        _ => Vec::new(),
    }
}

fn operand_names(command: &Command) -> Vec<&'static str> {
    command.get_positionals().flat_map(|operand| names(command.get_name(), operand)).collect()
}

fn with_names(command: Command) -> Command {
    let name = command.get_name().to_owned();
    command.mut_args(|argument| {
        let names = names(&name, &argument);
        if names.is_empty() { argument } else { argument.value_parser(PossibleValuesParser::new(names)) }
    })
}

fn operands_for_fish(command: &Command) -> Option<String> {
    let names = operand_names(command).join(" ");
    if names.is_empty() {
        return None;
    }
    let condition = format!("__fish_kdissect_using_subcommand {}", command.get_name());
    Some(format!("complete -c kdissect -n \"{condition}\" -f -a \"{names}\"\n"))
}

fn with_operands_as_commands(command: Command) -> Command {
    let names = operand_names(&command).into_iter().map(|name| Command::new(name).disable_help_flag(true));
    command.subcommands(names).disable_help_subcommand(true)
}
