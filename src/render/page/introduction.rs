//! The introduction of a page: how its messages are generated and encoded, as far as it applies to them.

use super::{Sample, is_unstable};
use crate::protocol::layout::compiled::{Body, Op, Step};
use crate::protocol::layout::{Catalogue, Layout};
use crate::protocol::schema::{Api, Direction, History, Meanings, Rules};

/// Returns the introduction as one paragraph.
pub fn introduction(catalogue: &Catalogue, api: &Api, request: &Sample<'_>, response: &Sample<'_>) -> String {
    let mut sentences = making(&request.layout, &response.layout);
    sentences.extend(flexibility(&request.layout, &response.layout));
    sentences.extend([request, response].into_iter().filter_map(|sample| header(catalogue, api, sample)));
    sentences.extend(downgrade(api, response));
    sentences.extend(unanswered(api, &request.layout));
    sentences.extend(standing(catalogue, api, request.layout.version));
    sentences.push("Sizes below include the leading int32 size prefix.".to_owned());
    sentences.join(" ")
}

/// The types of fields in a message.
#[derive(Clone, Copy, Default)]
struct Contents {
    numbers: bool,
    bools: bool,
    uuids: bool,
    strings: bool,
    bytes: bool,
    records: bool,
    arrays: bool,
    nullable: bool,
    tagged: bool,
}

impl Contents {
    /// Determines which types of fields occur in the messages. Only the presence of tagged fields is
    /// determined, not their types.
    fn of(layouts: &[&Layout]) -> Contents {
        let mut contents = Contents::default();
        for layout in layouts {
            contents.add_body(layout, &layout.bodies[0]);
        }
        contents
    }

    fn add_body(&mut self, layout: &Layout, body: &Body) {
        self.tagged |= !layout.tagged_of(body).is_empty();
        for step in layout.steps_of(body) {
            self.add(layout, step);
        }
    }

    fn add(&mut self, layout: &Layout, step: &Step) {
        self.nullable |= step.nullable;
        let target = usize::from(step.target);
        match step.op {
            Op::Bool => self.bools = true,
            Op::Uuid => self.uuids = true,
            Op::String => self.strings = true,
            Op::Bytes => self.bytes = true,
            Op::Records => self.records = true,
            Op::Struct => self.add_body(layout, &layout.bodies[target]),
            Op::Array => {
                self.arrays = true;
                self.add(layout, &layout.arrays[target].element);
            }
            Op::Int8 | Op::Int16 | Op::Uint16 | Op::Int32 | Op::Uint32 | Op::Int64 | Op::Float64 => {
                self.numbers = true
            }
        }
    }
}

/// Describes the smallest valid messages.
fn making(request: &Layout, response: &Layout) -> Vec<String> {
    let has = Contents::of(&[request, response]);
    // If all three types occur, the rule is given in full, as in the documentation. Otherwise only the
    // relevant parts are.
    let whole = has.numbers && has.strings && has.arrays;
    let clauses = [
        has.numbers.then_some("numeric fields are zero"),
        has.bools.then_some("bools are false"),
        has.uuids.then_some("uuids are all zero"),
        match (has.strings, has.bytes) {
            (true, false) if !whole => Some("strings are empty"),
            (true, _) => Some("strings and byte arrays are empty"),
            (false, true) => Some("byte arrays are empty"),
            (false, false) => None,
        },
        has.arrays.then_some("every array carries exactly one sample element"),
        (whole || has.records).then_some("any records field holds one empty 61-byte RecordBatch v2"),
    ];
    let clauses: Vec<&str> = clauses.into_iter().flatten().collect();
    let rule = match clauses.as_slice() {
        [] => String::new(),
        [only] => format!(": {only}"),
        [first, last] => format!(": {first}, and {last}"),
        [first @ .., last] => format!(": {}, and {last}", first.join(", ")),
    };
    let mut sentences =
        vec![format!("This page encodes the smallest legal instance of the request and the response{rule}.")];
    sentences.extend(
        match (has.nullable, has.tagged) {
            (true, true) => Some("Fields that may be null are not null, and tagged fields are left out."),
            (true, false) => Some("Fields that may be null are not null."),
            (false, true) => Some("Tagged fields are left out."),
            (false, false) => None,
        }
        .map(str::to_owned),
    );
    let is_empty = |layout: &Layout| layout.steps_of(&layout.bodies[0]).is_empty();
    sentences.extend(
        match (is_empty(request), is_empty(response)) {
            (true, true) => Some("The bodies of both have no fields."),
            (true, false) => Some("The request's body has no fields."),
            (false, true) => Some("The response's body has no fields."),
            (false, false) => None,
        }
        .map(str::to_owned),
    );
    sentences
}

/// Describes the encoding of a flexible or non-flexible version.
fn flexibility(request: &Layout, response: &Layout) -> Vec<String> {
    let version = request.version;
    if request.flexible == response.flexible {
        let who = format!("Version {version}");
        return vec![encoding(&who, request.flexible, Contents::of(&[request, response]))];
    }
    [("request", request), ("response", response)]
        .map(|(word, layout)| {
            encoding(&format!("Version {version} of the {word}"), layout.flexible, Contents::of(&[layout]))
        })
        .to_vec()
}

fn encoding(who: &str, flexible: bool, has: Contents) -> String {
    let strings = has.strings.then_some("strings");
    let others = [
        has.bytes.then_some("byte arrays"),
        has.records.then_some("records fields"),
        has.arrays.then_some("arrays"),
    ];
    let list = |words: &[Option<&'static str>]| {
        let words: Vec<&str> = words.iter().copied().flatten().collect();
        match words.as_slice() {
            [] => None,
            [only] => Some((*only).to_owned()),
            [first @ .., last] => Some(format!("{} and {last}", first.join(", "))),
        }
    };
    if flexible {
        let prefixed = list(&[strings, others[0], others[1], others[2]]);
        let prefixes = prefixed
            .map(|words| format!(" and {words} carry compact length-plus-one prefixes"))
            .unwrap_or_default();
        return format!(
            "{who} is a flexible version, so every struct is terminated by a uvarint tagged-field count{prefixes}."
        );
    }
    let prefixes = match (strings, list(&others)) {
        (None, None) => String::new(),
        (Some(strings), None) => format!(" and {strings} carry int16 length prefixes"),
        (None, Some(others)) => format!(" and {others} carry int32 length prefixes"),
        (Some(strings), Some(others)) => {
            format!(", {strings} carry int16 length prefixes, and {others} carry int32 ones")
        }
    };
    format!("{who} is not a flexible version, so no struct has a tagged-field count{prefixes}.")
}

/// Explains a header version that does not follow from the flexibility of the body.
fn header(catalogue: &Catalogue, api: &Api, sample: &Sample<'_>) -> Option<String> {
    let Layout { version, flexible, .. } = *sample.layout;
    let direction = sample.owned.heading.direction;
    let found = catalogue.header_version(direction, api.key, version, flexible);
    let usual = match direction {
        Direction::Request => 1 + i16::from(flexible),
        Direction::Response => i16::from(flexible),
    };
    if found.version == usual {
        return None;
    }
    let reason = found.reason.unwrap_or("its definition declares that in headerVersions");
    let word = direction.word();
    Some(format!("The {word} has header v{}, not v{usual}: {reason}.", found.version))
}

/// Describes when the response is in another version.
fn downgrade(api: &Api, response: &Sample<'_>) -> Option<String> {
    let rule = Rules::get().downgrade(api.key)?;
    if rule.version == response.layout.version {
        return None;
    }
    let code = rule.error_code;
    let name = Meanings::get().named("error").and_then(|errors| errors.name(code.into()));
    let name = name.map(|name| format!(" ({name})")).unwrap_or_default();
    Some(format!(
        "A response with error code {code}{name} is sent in version {}: {}.",
        rule.version, rule.reason
    ))
}

/// Describes when there is no response.
fn unanswered(api: &Api, request: &Layout) -> Option<String> {
    let rule = Rules::get().unanswered(api.key)?;
    let (field, value) = (&rule.field, rule.value);
    request
        .steps_of(&request.bodies[0])
        .iter()
        .find(|step| *request.fields[usize::from(step.field)].name == **field)?;
    // In the smallest message, all numbers are zero.
    Some(if value == 0 {
        format!(
            "A request with {field} 0 gets no response. The request below is one; the response below answers a request \
             with a different {field}."
        )
    } else {
        format!("A request with {field} {value} gets no response.")
    })
}

/// Describes whether the version is removed, deprecated or unstable.
fn standing(catalogue: &Catalogue, api: &Api, version: i16) -> Vec<String> {
    let messages: Vec<_> = [Direction::Request, Direction::Response]
        .into_iter()
        .filter_map(|direction| catalogue.message(api, direction, version))
        .map(|definition| definition.message())
        .collect();
    let mut sentences = Vec::new();
    let history = History::get().of_key(api.key);
    if let Some(release) =
        history.and_then(|history| history.version(version).and(history.dropped_in(version)))
    {
        sentences.push(format!("Kafka {release} removed this version."));
    } else if messages.iter().any(|message| message.deprecated_versions.contains(version)) {
        sentences.push("This version is deprecated.".to_owned());
    }
    if messages.iter().any(|message| is_unstable(message, version)) {
        sentences.push("This version is unstable: a later release may change it.".to_owned());
    }
    sentences
}
