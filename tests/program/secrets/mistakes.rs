//! A programmer's mistake, in the header too, shows no secret, and a repair shows none that the plain view hides.

use std::collections::HashSet;

use kdissect::capture::diagnosis::Hints;
use kdissect::input::conversation::Wanted;
use kdissect::input::frame_stream::FrameStream;
use kdissect::input::frames::Frames;
use kdissect::protocol::codec::hex::pairs;
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::tree::Tree;

use super::messages::{oldest_and_newest, planted};
use super::needles::Needles;
use crate::common::conversation::Conversation;
use crate::common::messages::{Exchange, exchange_of_each_version};
use crate::common::mistakes::{Mistake, fields, sized, string};
use crate::common::program::{Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::{self, catalogue};

pub(super) const PASSWORD: &[u8] = b"Hn4tRw8ZpcKd2Vx6Qs";
/// The API keys of Produce, Fetch, FetchSnapshot and ShareFetch.
pub(super) const WITH_RECORDS: [i16; 4] = [0, 1, 59, 78];

fn visible(bytes: &[u8], tree: &Tree) -> Vec<u8> {
    let mut visible = bytes.to_vec();
    tree.secret_ranges(bytes).into_iter().for_each(|range| visible[range].fill(b'*'));
    visible
}

/// The bytes of an input that its plain view shows, and those that any of its suggested repairs shows.
pub(super) fn plain_and_repaired(input: &[u8]) -> [Vec<u8>; 2] {
    views(input, true)
}

/// The first of these alone, which is much faster.
pub(super) fn plain_view(input: &[u8]) -> Vec<u8> {
    let [plain, _] = views(input, false);
    plain
}

fn views(input: &[u8], repairs: bool) -> [Vec<u8>; 2] {
    let (mut decoder, mut tree) = (Decoder::new(catalogue()), Tree::new());
    let mut stream = FrameStream::in_memory(input);
    let mut frames = Frames::new(Wanted::Any).with_parts();
    let (mut plain, mut repaired) = (Vec::new(), Vec::new());
    while let Some((found, _)) = frames.read(&mut stream, &mut decoder, &mut tree).unwrap() {
        plain.extend(visible(found.frame.bytes, &tree));
        if found.is_rest || !repairs {
            continue;
        }
        let diagnosis = Hints::default().diagnose_frame(catalogue(), &found.suspect(&tree), found.is_unsized);
        for repair in diagnosis.iter().flat_map(|diagnosis| diagnosis.suggestions()) {
            let mut shown = Tree::new();
            repair.repaired.show(&mut decoder, false, &mut shown);
            repaired.extend(visible(&repair.repaired.bytes, &shown));
        }
    }
    [plain, repaired]
}

fn a_repair_shows_nothing_that_the_plain_view_hides(sweep: &Sweep) {
    let mut random = fastrand::Rng::with_seed(common::seed());
    let (mut decoder, mut tree) = (Decoder::new(catalogue()), Tree::new());
    let mut leaks = Vec::new();
    for planted in oldest_and_newest(planted(&mut decoder, false)) {
        common::decode(&mut decoder, planted.message, &planted.frame, &mut tree);
        let mut inputs = vec![("no size".to_owned(), planted.frame[4..].to_vec())];
        for node in fields(&tree) {
            for mistake in Mistake::ALL.into_iter().filter(|mistake| mistake.applies_to(&node)) {
                let frame = mistake.apply(&planted.frame, &node, &mut random);
                inputs.push((format!("{mistake:?} at {}", node.start()), frame));
            }
        }
        if !planted.before.is_empty() {
            for (name, frame) in inputs.clone() {
                inputs.push((format!("{name}, after its request"), [&planted.before[..], &frame].concat()));
            }
        }
        let pieces = HashSet::<&[u8]>::from_iter(
            planted.secrets.iter().flat_map(|secret| secret.as_bytes().windows(4)),
        );
        for (name, input) in sweep.of(inputs) {
            let [plain, repaired] = plain_and_repaired(&input);
            let shown = HashSet::<&[u8]>::from_iter(plain.windows(4));
            if repaired.windows(4).any(|piece| pieces.contains(piece) && !shown.contains(piece)) {
                leaks.push(format!("{}, {name}", planted.name));
            }
        }
    }
    assert!(leaks.is_empty(), "{leaks:#?}");
}
sweep_tests!(
    #[ignore = "takes seconds"]
    a_repair_shows_nothing_that_the_plain_view_hides,
    one_in = 600,
    thinned_by = 32
);

pub(super) fn request(start: &[u8], body: &[u8]) -> Vec<u8> {
    sized(&[start, b"\0\0\0\x02\0\x07rdkafka", body].concat())
}

/// A capture of one connection, in which the client sends these segments.
pub(super) fn capture_of(segments: &[&[u8]]) -> Vec<u8> {
    let mut talk = Conversation::default();
    talk.connect(40_000);
    segments.iter().for_each(|segment| talk.send(40_000, segment));
    talk.file()
}

pub(super) fn token(user: &str) -> Vec<u8> {
    [b"\0", user.as_bytes(), b"\0", PASSWORD].concat()
}

#[track_caller]
pub(super) fn assert_hidden(secret: &[u8], input: &[u8]) {
    for bytes in plain_and_repaired(input) {
        assert_eq!(Needles::new([secret]).find(&bytes), None, "{input:02x?}");
    }
}

#[test]
#[ignore = "takes seconds"]
fn a_repair_of_a_login_with_a_wrong_header_hides_the_password() {
    for start in [&b"\0\0\0\x24\0\x01"[..], b"\x24\0\x01", b"\0\x24\0\0\0\x01", b"\0\x24", b"\0\x01\0\x24"] {
        assert_hidden(PASSWORD, &request(start, &sized(&token("carol"))));
    }
    let input = request(b"\0\0\0\x24\0\x01", &sized(&token("carol")));
    let raw = |options: &[&str]| {
        kdissect(["--repair=guess", "--format", "raw", "-"]).args(options).run_with(&input)
    };
    let (refused, shown) = (raw(&[]), raw(&["--show-secrets"]));
    assert!(refused.status != 0 && refused.bytes.is_empty(), "{refused:?}");
    assert!(Needles::new([PASSWORD]).find(&shown.bytes).is_some(), "{shown:?}");
}

#[test]
#[ignore = "takes seconds"]
fn a_whole_plain_token_is_hidden_under_any_header() {
    let handshake = |end: &[u8]| request(b"\0\x11\0\x01", &[b"\0\x05PLAIN", end].concat());
    let with_identity = [b"admin", &token("carol")[..]].concat();
    for token in [token("carol"), token("jürgen"), token("me"), with_identity] {
        let string = string(&token);
        let compact = [&[token.len() as u8 + 1], &token[..], &[0]].concat();
        let mut truncated = request(b"\0\x0c\0\0", &[&string[..], b"\0\0\0\x01\0\x03m-1"].concat());
        truncated.pop();
        for frame in [
            handshake(&token),
            handshake(&string),
            handshake(&sized(&token)),
            handshake(&compact),
            // As the group of a Heartbeat request, and as the count of a Metadata request.
            request(b"\0\x0c\0\0", &string),
            request(b"\0\x03\0\x01", &[&sized(&token)[..], &[1]].concat()),
            truncated,
        ] {
            assert_hidden(PASSWORD, &frame);
            let shown = super::misframed::visible_in_capture(&capture_of(&[&frame]));
            assert_eq!(Needles::new([PASSWORD]).find(&shown), None, "{frame:02x?}");
        }
    }
    assert_hidden(PASSWORD, &handshake(&sized(&token("u"))));
}

#[test]
fn a_token_like_a_generation_and_a_member_id_is_hidden_where_no_layout_has_them() {
    // The password begins with its own length.
    let password = [b"$", PASSWORD, PASSWORD].concat();
    let token = [b"\0\0\0i\0", &password[..]].concat();
    // After a group id with a wrong length, and after the last field.
    for start in [&b"\x7f\xffbilling"[..], b"\0\x07billing\0\0\0\x01\0\x03m-1"] {
        let frame = request(b"\0\x0c\0\0", &[start, &token].concat());
        assert_hidden(PASSWORD, &frame);
    }

    // A generation that is no character cannot be a user name.
    let fields = b"\x7f\xffbilling\0\0\0\x01\0\x23billing-1-0123456789-0123456789-012";
    let frame = request(b"\0\x0c\0\0", fields);
    assert_eq!(plain_view(&frame), frame);
}

fn a_token_that_a_size_cuts_is_hidden(sweep: &Sweep) {
    let start = &request(b"\0\x0c\0\0", b"\0\x07billing\0\0\0\x01\0\x03m-1")[4..];
    let mut inputs = Vec::new();
    for token in [&b"\0a\0Zq7w"[..], b"\0alice\0Zq7wXk93"] {
        for after in [&[][..], &[0; 4], &[1; 100]] {
            for size in start.len() - 6..start.len() + token.len() {
                inputs.push([&(size as u32).to_be_bytes(), start, token, after].concat());
            }
        }
    }
    for input in sweep.of(inputs) {
        // The excerpt of a hint has the bytes that the size leaves out.
        let shows = |option: &str| {
            let ran = kdissect([option, "-"]).run_with(&input);
            assert!(ran.text().contains("billing"), "{ran:?}");
            ["Zq7", "5a 71 37", "k93"].iter().any(|piece| ran.text().contains(piece))
        };
        assert!(!shows("--full-values") && !shows("--repair=guess"), "{}", pairs(&input));
    }
}
sweep_tests!(
    #[ignore = "takes seconds"]
    a_token_that_a_size_cuts_is_hidden,
    one_in = 40
);

#[test]
fn bytes_that_a_size_leaves_out_are_shown_without_a_token() {
    let mut frame = request(b"\0\x0c\0\0", b"\0\x07billing\0\0\0\x01\0\x08member-1");
    frame[3] -= 4;
    assert_eq!(plain_view(&frame), frame);
}

#[test]
fn a_real_leader_and_its_members_are_no_plain_token() {
    let mut input = std::fs::read(common::samples().join("clients/java_join_group_range.bin")).unwrap();
    let response_at = 4 + u32::from_be_bytes(input[..4].try_into().unwrap()) as usize;
    input[response_at + 3] += 1;
    let ran = kdissect(["-"]).run_with(&input);
    assert!(
        ran.errors.contains("size field is 374, expected 373") && !ran.text().contains("hidden"),
        "{ran:?}"
    );
}

#[test]
#[ignore = "takes seconds"]
fn a_token_is_hidden_where_it_passes_for_the_length_of_records() {
    let produce = |partition: &[u8]| {
        request(
            b"\0\0\0\x03",
            &[b"\xff\xff\0\x01\0\0\x27\x10\0\0\0\x01\0\x06orders\0\0\0\x01", partition].concat(),
        )
    };
    for zeros in 0..=4 {
        assert_hidden(PASSWORD, &produce(&[&vec![0; zeros], &token("carol")[..]].concat()));
    }
    let frame = produce(&[&b"\0\0\0\0\0\0\x01\0"[..], &[0; 8], b"order 17\0\0"].concat());
    assert_eq!(plain_view(&frame), frame);
}

#[test]
fn a_size_and_an_api_key_are_no_plain_token() {
    // DeleteGroups with a stray byte. The size is "!", and the API key is "*".
    let frame = request(b"\0\x2a\0\0", b"\0\0\0\x01\0\x09billing-1\x01");
    assert!(frame.starts_with(b"\0\0\0!\0*\0"));
    for input in [&frame[..], &frame[..12]] {
        assert_eq!(plain_view(input), input);
    }
    assert_hidden(PASSWORD, &[b"\0\0", &token("u")[..]].concat());
}

#[test]
#[ignore = "takes seconds"]
fn a_token_response_that_passes_for_a_request_hides_its_hmac() {
    let mut random = fastrand::Rng::with_seed(1);
    let hmac = Vec::from_iter((0..64).map(|_| random.u8(..)));
    let rest = [
        &b"\0\x05carol"[..],
        &1_700_000_000_000_i64.to_be_bytes().repeat(3),
        b"\0\x04t-17",
        &sized(&hmac),
        &[0; 4],
    ];
    // No correlation id, an error code of four bytes, and the same with another type and an id that is the key of Metadata.
    for start in [&b"\0\0\0\x04User"[..], b"\0\0\0\x07\0\0\0\0\0\x04User", b"\0\x03\0\x01\0\0\0\0\0\x05Group"]
    {
        let frame = sized(&[start, &rest.concat()].concat());
        assert_hidden(&hmac, &frame);
    }
    let valid = sized(&[&b"\0\0\0\x07\0\0\0\x04User"[..], &rest.concat()].concat());
    assert_hidden(&hmac, &[&b"\xef\xbb\xbf"[..], &valid].concat());
}

#[test]
fn the_value_after_the_name_of_a_secret_config_is_hidden_in_any_fields() {
    for (name, is_secret) in
        [("ssl.key.password", true), ("sasl.jaas.config", true), ("log.cleanup.policy", false)]
    {
        let config = [&[name.len() as u8 + 1], name.as_bytes(), b"\x08oak-leg"].concat();
        // A DescribeConfigs response with a correlation id of two bytes, which passes for a Fetch request.
        let frame = sized(
            &[&b"\0\x01\0\0\0\0\0\x02\0\0\0\x04\x021\x02"[..], &config, b"\0\x02\x01\x01\x09\0\0\0\0"]
                .concat(),
        );
        let plain = plain_view(&frame);
        assert_eq!(Needles::new([&b"oak-leg"[..]]).find(&plain).is_none(), is_secret, "{name}");
    }
}

#[test]
fn a_short_token_after_its_mechanism_is_hidden() {
    for (token, password) in [(&b"\0a\0Zq7wXk93pLm"[..], "Zq7wXk"), (b"\0sa\0qzx", "qzx")] {
        let handshake = [b"\0\x11\0\x01\0\0\0\x01\0\x02me\0\x05PLAIN", token].concat();
        let frame = [&(handshake.len() as u32).to_be_bytes()[..], &handshake].concat();
        let shows = |options: &[&str]| kdissect(options).run_with(&frame).text().contains(password);
        assert!(!shows(&["-"]) && shows(&["--show-secrets", "-"]), "{password}");
    }
}

fn a_token_is_hidden_at_any_offset_of_a_real_message(sweep: &Sweep) {
    let mut random = fastrand::Rng::with_seed(common::seed());
    let tokens = ["a", "sa", "alice"].map(token);
    let mut cases = Vec::new();
    for Exchange { key, request, response, .. } in exchange_of_each_version() {
        if WITH_RECORDS.contains(&key) {
            continue;
        }
        for (before, frame) in [(&[][..], &request), (&request, &response), (&[], &response)] {
            for token in tokens.iter().cycle().take(8) {
                let at = random.usize(4..=frame.len());
                let input = [before, &sized(&[&frame[4..at], token, &frame[at..]].concat())].concat();
                cases.push(input);
            }
        }
    }
    let mut leaks = Vec::new();
    for input in sweep.of(cases) {
        if Needles::new([PASSWORD]).find(&plain_view(&input)).is_some()
            && kdissect(["-"]).run_with(&input).status != 0
        {
            leaks.push(pairs(&input));
        }
    }
    assert!(leaks.is_empty(), "{leaks:#?}");
}
sweep_tests!(
    #[ignore = "takes seconds"]
    a_token_is_hidden_at_any_offset_of_a_real_message,
    one_in = 200,
    thinned_by = 4
);

#[test]
fn a_secret_config_is_hidden_within_a_string_of_a_guessed_response() {
    // DescribeConfigs v4 with the tagged fields of its header twice is a valid FindCoordinator v3 response. The name of
    // the resource is the length of the host, which has the config.
    let response = |name: &[u8; 16]| {
        let start = b"\0\0\0\x02\0\0\0\0\0\0\x02\0\0\0\x04\x021\x02\x11";
        sized(&[&start[..], name, b"\x1a", PASSWORD, b"7bYe3Lu\0\x02\x01\x01\x09\0\0\0\0"].concat())
    };
    assert_hidden(PASSWORD, &response(b"ssl.key.password"));
    let harmless = response(b"log.retention.ms");
    assert_eq!(plain_view(&harmless), harmless);
}

#[test]
fn a_repair_that_makes_up_the_name_of_a_config_hides_its_value() {
    let create_topics = |config: &[u8]| {
        let topic = b"\0\0\0\x01\0\x06orders\xff\xff\xff\xff\xff\xff\0\0\0\0\0\0\0\x01";
        request(b"\0\x13\0\0", &[topic, config, b"\0\0\x75\x30"].concat())
    };
    let alter_configs =
        |config: &[u8]| request(b"\0\x21\0\0", &[b"\0\0\0\x01\x04\0\x011\0\0\0\x01", config, b"\0"].concat());
    for frame_with in [&create_topics as &dyn Fn(&[u8]) -> Vec<u8>, &alter_configs] {
        let repaired = |config: &[u8]| kdissect(["--repair=guess", "-"]).run_with(&frame_with(config));
        let nameless = repaired(&string(PASSWORD));
        assert!(nameless.errors.contains("a guess: Name at"), "{nameless:?}");
        assert_eq!(Needles::new([PASSWORD]).find(&nameless.bytes), None, "{nameless:?}");
        let valid = repaired(&[string(b"cleanup.policy"), string(b"compact")].concat());
        assert!(valid.text().contains("\"compact\""), "{valid:?}");
    }
}

#[test]
fn a_request_without_its_api_key_hides_its_key_when_it_passes_for_an_answer() {
    let asked = sized(b"\0\x12\0\0\0\0\0\0\0\x07rdkafka");
    // AlterUserScramCredentials v0. Its version and half of its correlation id are the id of that request.
    let key = super::real_lengths::random_bytes(&mut fastrand::Rng::with_seed(1), 32);
    let upsertion = [b"\0\x01\x02\x06carol\x01\0\0\x10\0\x03\x01\x02\x21", &key[..], b"\0\0"].concat();
    assert_hidden(&key, &[asked, request(b"\0\0", &upsertion)].concat());
}

#[track_caller]
fn assert_shown_only_on_request(frame: &[u8]) {
    let shows =
        |options: &[&str]| Needles::new([PASSWORD]).find(&kdissect(options).run_with(frame).bytes).is_some();
    assert!(!shows(&["-"]) && !shows(&["--repair=guess", "-"]), "{frame:02x?}");
    assert!(shows(&["--show-secrets", "-"]), "{frame:02x?}");
}

#[test]
#[ignore = "takes seconds"]
fn a_token_is_hidden_in_a_frame_that_passes_for_an_old_message() {
    // A SaslAuthenticate response with an error code of four bytes.
    let frame = sized(&[&b"\0\0\0\x07\0\0\0\0\0\x07welcome"[..], &sized(&token("carol"))].concat());
    assert_shown_only_on_request(&frame);
}

#[test]
#[ignore = "takes seconds"]
fn any_kind_of_token_is_hidden_in_a_request_that_passes_for_an_old_message() {
    // The API key of SaslAuthenticate is little-endian. The client id then passes for a key, and the token for a value.
    let frame = |token: &[u8]| sized(&[&b"\x24\0\0\0\0\0\0\0\0\x07rdkafka"[..], &sized(token)].concat());
    for token in [
        [b"c=biws,r=5f1c09d27ab3e648,p=", PASSWORD, b"="].concat(),
        [b"n,,\x01auth=Bearer ", PASSWORD, b"\x01\x01"].concat(),
        PASSWORD.to_vec(),
    ] {
        assert_shown_only_on_request(&frame(&token));
    }
    // Only a checksum can confirm that the bytes are a message.
    let mut record = frame(b"order 17\0\0is paid");
    let checksum = crc32fast::hash(&record[8..]);
    record[4..8].copy_from_slice(&checksum.to_be_bytes());
    let record = kdissect(["-"]).run_with(&record);
    assert!(record.text().contains("value bytes = 17 bytes 6f 72 64"), "{record:?}");
}
