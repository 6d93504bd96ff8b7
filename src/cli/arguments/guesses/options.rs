//! Options and values that a command does not have, but that exist under another name or in another command.

use std::ops::RangeInclusive;
use std::path::Path;

use clap::{Arg, Command};

use super::files::{has, has_frames, is_of_range, kinds_of, values};
use super::operands::exists;
use super::working::{can_be_shown, help};
use super::{Guess, quoted, shown};
use crate::cli::arguments::api_versions;
use crate::cli::arguments::output_names::is_capture_name;
use crate::cli::arguments::similar_names::nearest;
use crate::cli::arguments::word_roles::{Role, option};
use kdissect::protocol::layout::Catalogue;
use kdissect::query::expression::Query;

/// The names that other programs have for an option. The empty name stands for a file, which needs no option.
const SYNONYMS: [(&str, &[&str]); 11] = [
    ("", &["--file", "--pcap", "--read", "-i"]),
    ("--where", &["--filter", "--query"]),
    ("--grep", &["--search", "--find", "--contains"]),
    ("--first", &["--limit", "--count", "--head", "-n", "-c"]),
    ("--from", &["--since", "--start", "--after"]),
    ("--to", &["--until", "--end", "--before"]),
    (
        "--slower-than",
        &["--latency", "--min-latency", "--slow", "--slower", "--longer-than", "--response-time"],
    ),
    ("--sort", &["--sort-by", "--order", "--order-by"]),
    ("--api", &["--api-key"]),
    ("--topic", &["-t"]),
    ("--at", &["--offset", "--path"]),
];

/// The values of tshark's `-t` that are hardly the name of a topic, with those of `--time`.
const TIME_FORMATS: [(&str, &str); 4] =
    [("ad", "absolute"), ("ud", "absolute"), ("r", "relative"), ("dd", "delta")];

/// The options with which other programs write packets to a file.
const WRITING: [&str; 3] = ["-w", "--write", "--save"];

/// The words with which a filter of tcpdump can begin, or go on after an option.
const PACKET_FILTERS: [&str; 13] =
    ["port", "portrange", "host", "net", "src", "dst", "tcp", "ip", "ip6", "vlan", "not", "and", "or"];

/// The commands whose result no other command gives. A tip for one of their options must not lead away from them.
const WITH_OWN_QUESTION: [&str; 6] = ["diff", "check", "follow", "stats", "scrub", "decrypt"];

/// The commands that list all their names if they get none.
const LISTING: [&str; 4] = ["tour", "errors", "types", "apis"];

impl Guess<'_> {
    /// The first option or value that the command does not have.
    pub(super) fn wrong_option(&self) -> Option<String> {
        if let Some(advice) = self.as_output().or_else(|| self.as_figure()) {
            return Some(advice);
        }
        for (place, word) in self.line.words.iter().enumerate() {
            match word.role {
                Role::Unknown => return self.unknown_option(place),
                Role::Value(option) if !allows(option, &word.text) => {
                    let places = place - 1..=place;
                    return self
                        .own_value(&word.text, places.clone())
                        .or_else(|| self.foreign_value(&word.text, places));
                }
                _ => {}
            }
        }
        None
    }

    /// A word that is a value of one of the command's options. The option replaces the words at `places`.
    pub(super) fn own_value(&self, value: &str, places: RangeInclusive<usize>) -> Option<String> {
        let name = option_with_value(self.line.command, value)?;
        Some(self.with_options(&[&name, value], &self.replaced(places, &[&name, value])))
    }

    fn unknown_option(&self, place: usize) -> Option<String> {
        let name = self.line.words[place].text.as_str();
        let bare = name.trim_start_matches('-');
        let places = place..=place;
        let is_near = |is_candidate: fn(&&Arg) -> bool| {
            nearest(bare, self.line.command.get_arguments().filter(is_candidate).filter_map(Arg::get_long))
                .is_some()
        };
        let is_typo = is_near(|_| true);
        let owners = self
            .commands()
            .filter(|(_, command)| option(command, name).is_some_and(|found| !found.is_hide_set()));
        let owners = Vec::from_iter(owners.map(|(command, _)| (command, self.words())));
        let mut advice = (place..self.line.words.len())
            .find_map(|later| self.as_interface(later))
            .or_else(|| self.as_count(place))
            .or_else(|| self.as_length(place))
            .or_else(|| self.as_time_format(place))
            .or_else(|| self.synonym(place));
        // A value speaks against a flag: `--partition 3` does not mean `--partitions`.
        if !is_near(|option| option.get_action().takes_values()) && owners.is_empty() {
            advice = advice.or_else(|| self.as_condition(bare, place));
        }
        advice = advice.or_else(|| self.own_value(bare, places.clone()));
        // clap corrects typos itself.
        if advice.is_some() || is_typo {
            return advice;
        }
        self.elsewhere(&format!("{} is an option", quoted(name)), owners)
            .or_else(|| self.as_command(bare, place))
            .or_else(|| self.foreign_value(bare, places))
    }

    /// A field or a property of expressions, followed by a value: `--partition 3`.
    fn as_condition(&self, name: &str, place: usize) -> Option<String> {
        let value = &self.line.words.get(place + 1).filter(|next| next.is_operand())?.text;
        if !self.line.has("expression") || Path::new(value).exists() || quoted(value) != *value {
            return None;
        }
        let catalogue = Catalogue::embedded();
        let name = name.replace('-', "_");
        // The shell gets the other kind of quotes.
        let quote = if cfg!(windows) { '\'' } else { '"' };
        let conditions = [format!("{name} == {value}"), format!("{name} == {quote}{value}{quote}")];
        let condition = conditions.iter().find(|text| Query::parse(text, &catalogue).is_ok())?;
        let words = self.replaced(place..=place + 1, &["--where", condition]);
        Some(self.with_options(&["--where", &quoted(condition)], &words))
    }

    /// The `-w FILE` of tcpdump and tshark, for packets from a file.
    fn as_output(&self) -> Option<String> {
        let unknown = |place: &usize| matches!(self.line.words[*place].role, Role::Unknown);
        let places = Vec::from_iter((0..self.line.words.len()).filter(unknown));
        let place = *places.iter().find(|place| WRITING.contains(&self.line.words[**place].text.as_str()))?;
        if !self.line.has("files") || places.iter().any(|place| self.as_interface(*place).is_some()) {
            return None;
        }
        let mut words = self.words();
        words[place] = "-o";
        let target = self.line.words.get(place + 1).map(|word| Path::new(&word.text));
        let is_other_file = target.is_some_and(|path| path.extension().is_some() && !is_capture_name(path));
        if self.line.has("output")
            && (is_other_file || matches!(self.line.name, "cut" | "scrub" | "decrypt" | "export"))
        {
            return Some(self.with_options(&["-o"], &words));
        }
        // The -w of the program `diff` is about white space.
        if self.line.name == "diff" {
            return None;
        }
        Some(format!("to write packets to a capture, try: {}", self.working_or_help("cut", &words)))
    }

    /// `page API --format svg`. A page has several messages, and a figure has one.
    fn as_figure(&self) -> Option<String> {
        let wants_svg =
            values(&self.line, "format").any(|format| format == "svg") || has(&self.line, &["--svg"]);
        if self.line.name != "page" || !wants_svg {
            return None;
        }
        let operands = self.line.words.iter().filter(|word| word.is_operand());
        let mut message = Vec::from_iter(operands.map(|word| word.text.as_str()));
        let is_api = message
            .first()
            .is_some_and(|name| Catalogue::embedded().find_api(api_versions::split(name).0).is_some());
        message.extend(values(&self.line, "api_version").flat_map(|version| ["--api-version", version]));
        message.push("--realistic");
        // Structures have no samples of their own. A Produce request has a header, a batch and records.
        let sample = self.working("sample", &message).filter(|_| is_api);
        let sample = sample.unwrap_or_else(|| shown("sample", &["Produce", "--realistic"]));
        let mut figure = vec!["--format", "svg", "--view", "bytes"];
        let output = values(&self.line, "output").next_back().filter(|name| can_be_shown(name));
        figure.extend(["-o", output.unwrap_or("figure.svg"), "-"]);
        Some(format!("a figure shows one message; try: {sample} | {}", shown("", &figure)))
    }

    /// tcpdump's `-i eth0`, which a filter for packets can follow.
    fn as_interface(&self, place: usize) -> Option<String> {
        let [option, interface, ..] = &self.line.words[place..] else { return None };
        let is_interface = interface.is_operand() && !exists(&interface.text);
        if !matches!((option.role, option.text.as_str()), (Role::Unknown, "-i" | "--interface"))
            || !is_interface
        {
            return None;
        }
        let (mut filter, mut options) = (Vec::new(), Vec::new());
        for (index, (word, text)) in self.line.words.iter().zip(self.words()).enumerate() {
            // tcpdump's own options, such as `-w FILE`, would keep the packets from the pipe.
            let follows_unknown = index > 0 && matches!(self.line.words[index - 1].role, Role::Unknown);
            match word.role {
                Role::Unknown => {}
                // That is tcpdump's snap length.
                _ if is_of_range(&self.line, word) => {}
                Role::Option | Role::Value(_) => options.push(text),
                Role::Operand(_) if index == place + 1 => {}
                Role::Operand(_) if begins_packet_filter(text) => filter.push(text),
                Role::Operand(_) if follows_unknown => {}
                Role::Operand(_) if exists(text) => return None,
                Role::Operand(_) if filter.is_empty() => {}
                Role::Operand(_) => filter.push(text),
            }
        }
        options.push("-");
        let ports = values(&self.line, "port").flat_map(|list| list.split(','));
        let ports = Vec::from_iter(ports.filter(|port| port.parse::<u16>().is_ok()));
        let filter = if !filter.is_empty() && filter.iter().all(|word| can_be_shown(word)) {
            Vec::from_iter(filter.into_iter().map(quoted)).join(" ")
        } else if ports.is_empty() {
            "port 9092".to_owned()
        } else {
            format!("port {}", ports.join(" or port "))
        };
        let interface = quoted(&interface.text);
        let reader = match self.working(self.line.name, &options) {
            Some(reader) => reader,
            None if self.keeps_question("list", &[]) => self.working("list", &["-"])?,
            None => {
                return Some(format!("record the traffic first: tcpdump -i {interface} -w FILE {filter}"));
            }
        };
        Some(format!("to read live traffic, try: tcpdump -i {interface} -U -w - {filter} | {reader}"))
    }

    /// grep's `--count`. With a number, it is the limit that tcpdump has.
    fn as_count(&self, place: usize) -> Option<String> {
        let has_number = self.line.words.get(place + 1).is_some_and(|next| next.text.parse::<u64>().is_ok());
        if has_number || !matches!(self.line.words[place].text.as_str(), "--count" | "-c") {
            return None;
        }
        let words = self.replaced(place..=place, &[]);
        if !self.line.has("expression") || !self.keeps_question("stats", &words) {
            return None;
        }
        Some(format!("to count messages, try: {}", self.working_or_help("stats", &words)))
    }

    /// The `-n` of hexdump and hexyl, which counts bytes.
    fn as_length(&self, place: usize) -> Option<String> {
        let joined = self.line.words[place].text.strip_prefix("-n")?;
        // A pipe cannot be looked at. Those who pipe packets know -n as a flag, without a number.
        let is_piped =
            self.line.name.is_empty() && has(&self.line, &["-"]) && kinds_of(&self.line).is_empty();
        let counts_bytes = self.line.has("length") && (has_frames(&self.line) || is_piped);
        if !counts_bytes || !joined.bytes().all(|byte| byte.is_ascii_digit()) {
            return None;
        }
        // Where the result is a list, the number is more likely one of lines.
        let (name, other) = if self.line.has("top") {
            ("--top", "--length limits the bytes; to limit the lines, ")
        } else {
            ("--length", "")
        };
        let own: &[&str] = if joined.is_empty() { &[name] } else { &[name, joined] };
        Some(format!("{other}{}", self.with_options(&[name], &self.replaced(place..=place, own))))
    }

    /// tshark's `-t ad`.
    fn as_time_format(&self, place: usize) -> Option<String> {
        let [typed, value, ..] = &self.line.words[place..] else { return None };
        let (_, own) = TIME_FORMATS.iter().find(|(name, _)| typed.text == "-t" && *name == value.text)?;
        let words = self.replaced(place..=place + 1, &["--time", own]);
        let is_shown = option(self.line.command, "--time").is_some_and(|time| !time.is_hide_set());
        is_shown.then(|| self.with_options(&["--time", own], &words))
    }

    fn synonym(&self, place: usize) -> Option<String> {
        let typed = self.line.words[place].text.as_str();
        let (mut name, _) = *SYNONYMS.iter().find(|(_, synonyms)| synonyms.contains(&typed))?;
        if name == "--first" && self.limits_result(typed) {
            name = "--top";
        }
        // To the programs that dump bytes, these are numbers of bytes or of columns.
        if name == "--first" && matches!(typed, "-n" | "-c") && has_frames(&self.line) {
            return None;
        }
        if name.is_empty() {
            let line = self.working_or_help(self.line.name, &self.replaced(place..=place, &[]));
            let is_for_case = typed == "-i" && has(&self.line, &["--grep"]);
            let reason = if is_for_case { "--grep always ignores case" } else { "files need no option" };
            return Some(format!("{reason}; try: {line}"));
        }
        option(self.line.command, name)?;
        // --at would take any other word for the name of a field.
        let has_number =
            self.line.words.get(place + 1).is_some_and(|next| next.text.starts_with(char::is_numeric));
        if typed == "--offset" && !has_number {
            return Some(format!("use {name} with a number (see `{}`)", help(self.line.name)));
        }
        let words = self.replaced(place..=place, &[name]);
        // Most filters are for messages, and log files have none.
        if kinds_of(&self.line).iter().any(|kind| kind.is_log()) {
            return Some(format!("try: {}", self.working(self.line.name, &words)?));
        }
        Some(self.with_options(&[name], &words))
    }

    /// Whether a limit is meant for the lines of a result. That of tcpdump is for the input, if the result is the same.
    fn limits_result(&self, typed: &str) -> bool {
        match self.line.name {
            "list" if matches!(typed, "--count" | "-c") => {
                has(&self.line, &["--sort"]) || kinds_of(&self.line).iter().any(|kind| kind.is_log())
            }
            name => matches!(name, "list" | "stats"),
        }
    }

    /// A command with dashes: `--list`.
    fn as_command(&self, word: &str, place: usize) -> Option<String> {
        if word == "list" && LISTING.contains(&self.line.name) {
            return Some(format!("without a name, it lists them all; try: {}", shown(self.line.name, &[])));
        }
        let named = self.program.find_subcommand(word).map(Command::get_name);
        // Only a command that reads messages can be mistaken for one that counts or searches them.
        let command =
            if self.line.has("expression") { named.or_else(|| self.command_for(word))? } else { named? };
        let others = self.replaced(place..=place, &[]);
        self.keeps_question(command, &others).then(|| self.other_command(command, &others))
    }

    /// A word that is a value of an option of other commands.
    fn foreign_value(&self, value: &str, places: RangeInclusive<usize>) -> Option<String> {
        let name = self.commands().find_map(|(_, command)| option_with_value(command, value))?;
        let owners =
            self.commands().filter(|(_, command)| option_with_value(command, value).as_ref() == Some(&name));
        let owners = owners.map(|(command, _)| (command, self.replaced(places.clone(), &[&name, value])));
        self.elsewhere(&format!("{name} {value} is an option"), owners.collect())
    }

    /// Whether a command with these words answers the question of the command that was typed.
    pub(super) fn keeps_question(&self, command: &str, words: &[&str]) -> bool {
        if command == self.line.name {
            return true;
        }
        // A picture has a single message.
        let is_picture = words.windows(2).any(|pair| pair == ["--format", "svg"]);
        !WITH_OWN_QUESTION.contains(&self.line.name) && !is_picture
    }

    /// Names the commands that have something, and shows the first that answers the same question with its words.
    fn elsewhere(&self, subject: &str, owners: Vec<(&str, Vec<&str>)>) -> Option<String> {
        if owners.is_empty() {
            return None;
        }

        let names =
            Vec::from_iter(owners.iter().map(|(command, _)| {
                if command.is_empty() { "kdissect without a command" } else { *command }
            }));
        let mut advice = format!("{subject} of {}", names.join(", "));
        // A suggestion must not connect to anything.
        let usable = owners.iter().filter(|(command, _)| !matches!(*command, "proxy" | "send"));
        let mut usable = usable.filter(|(command, words)| self.keeps_question(command, words));
        if self.line.has("files")
            && let Some(line) = usable.find_map(|(command, words)| self.working(command, words))
        {
            advice += &format!("; try: {line}");
        }
        Some(advice)
    }
}

fn begins_packet_filter(text: &str) -> bool {
    text.starts_with('(') || text.split([' ', '[']).next().is_some_and(|word| PACKET_FILTERS.contains(&word))
}

/// Whether an option takes a value, or a list, as far as its possible values say.
fn allows(option: &Arg, text: &str) -> bool {
    option.get_possible_values().is_empty() || text.split(',').all(|value| has_value(option, value))
}

fn has_value(option: &Arg, value: &str) -> bool {
    option.get_action().takes_values()
        && option.get_possible_values().iter().any(|known| known.matches(value, false))
}

/// The name of the option that has a value. `--format` takes precedence.
fn option_with_value(command: &Command, value: &str) -> Option<String> {
    let options = command.get_arguments().filter(|option| has_value(option, value) && !option.is_hide_set());
    options.filter_map(Arg::get_long).min_by_key(|name| *name != "format").map(|name| format!("--{name}"))
}
