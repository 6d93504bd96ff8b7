//! Keys and the screen that they lead to, without a terminal.

mod browsing;

use std::path::Path;
use std::time::{Duration, Instant};

use ratatui::Terminal;
use ratatui::backend::TestBackend;
use ratatui::crossterm::event::{KeyCode, KeyEvent, KeyModifiers, MouseButton, MouseEvent, MouseEventKind};

use super::draw::{draw, palette::Palette};
use super::index::Shared;
use super::list::List;
use super::opened::Opener;
use super::read::{InputOptions, read};
use super::state::{Explorer, Pane};
use crate::cli::exit::Error;
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::layout::Catalogue;
use kdissect::render::Theme;
use kdissect::render::capture::clock::TimeForm;

fn explorer(file: &str) -> Explorer {
    let catalogue: &Catalogue = Box::leak(Box::new(Catalogue::embedded()));
    let shared = Shared::new();
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("samples").join(file);
    let keylogs = Vec::from_iter(Some(file.with_extension("keys")).filter(|keys| keys.exists()));
    let inputs = InputOptions {
        show_secrets: false,
        files: vec![file],
        input: Default::default(),
        ports: Vec::new(),
        keylogs,
        account: Default::default(),
    };
    read(&inputs, catalogue, &shared).unwrap_or_else(|Error(reason)| panic!("{reason}"));
    shared.lock().is_complete = true;
    let list = List::new(shared.clone(), catalogue, TimeForm::Relative);
    Explorer::new(shared, catalogue, list, Opener::new(Decoder::new(catalogue), false))
}

impl Explorer {
    /// Presses keys: letters, and the names of others in `<>`. Then draws the screen.
    fn press(&mut self, keys: &str, (width, height): (u16, u16)) -> String {
        let mut rest = keys;
        while let Some(letter) = rest.chars().next() {
            let name = rest.strip_prefix('<').and_then(|rest| rest.split_once('>'));
            let mut modifiers = KeyModifiers::NONE;
            let code = match name {
                Some((name, after)) => {
                    rest = after;
                    match name {
                        "down" => KeyCode::Down,
                        "up" => KeyCode::Up,
                        "left" => KeyCode::Left,
                        "right" => KeyCode::Right,
                        "end" => KeyCode::End,
                        "home" => KeyCode::Home,
                        "page" => KeyCode::PageDown,
                        "tab" => KeyCode::Tab,
                        "enter" => KeyCode::Enter,
                        "back" => KeyCode::Backspace,
                        "esc" => KeyCode::Esc,
                        "clear" => {
                            modifiers = KeyModifiers::CONTROL;
                            KeyCode::Char('u')
                        }
                        _ => panic!("{name}"),
                    }
                }
                None => {
                    rest = &rest[letter.len_utf8()..];
                    KeyCode::Char(letter)
                }
            };
            self.key(KeyEvent::new(code, modifiers));
            while !self.work(Instant::now() + Duration::from_secs(10)) {}
            // The panes agree after every key of every test.
            let opened = self.opened.as_ref();
            assert_eq!(opened.map(|opened| opened.index), self.list.index_at(self.list.selected), "{keys}");
            assert!(self.byte.is_none_or(|byte| opened.unwrap().selected_range().contains(&byte)), "{keys}");
        }
        while !self.work(Instant::now() + Duration::from_secs(10)) {}
        let mut terminal = Terminal::new(TestBackend::new(width, height)).unwrap();
        terminal.draw(|frame| draw(frame, self, Palette::new(&Theme::plain()))).unwrap();
        terminal.backend().to_string()
    }

    fn path(&self) -> String {
        self.opener.path(self.opened.as_ref().unwrap())
    }
}

const NARROW: (u16, u16) = (80, 30);
const WIDE: (u16, u16) = (200, 40);

#[test]
fn a_frame_has_its_fields_bytes_and_docs() {
    let mut explorer = explorer("end_txn_request_v4.bin");
    let screen = explorer.press("<end>", WIDE);
    for text in ["message 1 of 1", "EndTxn v4", "▾ RequestHeader v2", "TransactionalId string = "] {
        assert!(screen.contains(text), "{text}\n{screen}");
    }
    assert!(!screen.contains("time"), "{screen}");
    explorer.press("/committed<enter>", WIDE);
    assert_eq!(explorer.path(), "Committed");
    let screen = explorer.press("", NARROW);
    assert!(screen.contains("= true (COMMIT)") && screen.contains("01 = 1: true"), "{screen}");
}

#[test]
fn requests_and_responses_of_a_capture() {
    let mut explorer = explorer("captures/java_errors.pcap");
    let all = explorer.list.len().1;
    assert!(all > 100);
    let screen = explorer.press("f--errors --topic orders<enter>", WIDE);
    assert!(screen.contains(&format!("message 1 of 4, filtered from {all}")), "{screen}");
    assert!(screen.contains(" ms TOPIC_ALREADY_EXISTS for orders "), "{screen}");
    // The request has no error, so it is listed only while it is selected.
    let screen = explorer.press("r", WIDE);
    assert!(screen.contains("--errors --topic orders") && screen.contains("r goes back"), "{screen}");
    assert_eq!((explorer.list.index_at(explorer.list.selected), explorer.list.len().0), (Some(10), 5));
    explorer.press("r", WIDE);
    assert_eq!((explorer.list.index_at(explorer.list.selected), explorer.list.len().0), (Some(11), 4));
    let screen = explorer.press("f<clear>--nonsense<enter>", WIDE);
    assert!(screen.contains("unexpected argument '--nonsense'"), "{screen}");
    let screen =
        explorer.press("f<clear>--where 'topics.partitions.errorCode > 0 && !response'<enter>", WIDE);
    assert!(screen.contains("no message matches the filter"), "{screen}");
    let screen = explorer.press("f<clear>--where 'topics.partitions.errorCode == 1'<enter>", WIDE);
    assert!(screen.contains(&format!("message 1 of 1, filtered from {all}")), "{screen}");
    assert!(screen.contains("OFFSET_OUT_OF_RANGE for orders-0"), "{screen}");
    let screen = explorer.press("f<clear>--where 'topics.partiton == 1'<enter>", WIDE);
    assert!(screen.contains("column 8: unknown field partiton"), "{screen}");
    let screen = explorer.press("f<clear>--topic nobody<enter>", WIDE);
    assert!(screen.contains("no message matches the filter"), "{screen}");
    // Without a filter, all messages are back, and so is the last selection.
    let screen = explorer.press("f<clear><enter>", WIDE);
    assert!(screen.contains(&format!("message 52 of {all}")), "{screen}");
}

#[test]
fn characters_typed_with_alt_gr_are_entered() {
    let mut explorer = explorer("captures/java_errors.pcap");
    explorer.press("fa", WIDE);
    for letter in "|@~".chars() {
        explorer.key(KeyEvent::new(KeyCode::Char(letter), KeyModifiers::CONTROL | KeyModifiers::ALT));
    }
    explorer.key(KeyEvent::new(KeyCode::Char('x'), KeyModifiers::CONTROL));
    let screen = explorer.press("b", WIDE);
    assert!(screen.contains("a|@~b"), "{screen}");
}

#[test]
fn a_running_filter_claims_no_result_and_can_be_stopped() {
    let mut explorer = explorer("captures/java_errors.pcap");
    explorer.press("frecord.key == 'none'", WIDE);
    explorer.key(KeyCode::Enter.into());
    assert!(!explorer.work(Instant::now()));
    assert!(explorer.list.reasons()[0].starts_with("filtering"));
    assert!(explorer.press("<esc>", WIDE).contains("message 1 of 142"));
    let screen = explorer.press("f--message 999<enter><esc>", WIDE);
    assert!(screen.contains("no message matches") && screen.contains("numbers: 1 to 142"), "{screen}");
}

#[test]
fn a_search_goes_over_all_messages_and_around() {
    let mut explorer = explorer("captures/java_errors.pcap");
    explorer.press("<tab>/topic_already<enter>", NARROW);
    assert_eq!((explorer.list.selected, explorer.path().as_str()), (11, "Topics[0].ErrorCode"));
    // The next match is in the list of another message, or the same after all others.
    explorer.press("n", NARROW);
    let next = explorer.list.selected;
    explorer.press("N", NARROW);
    assert_eq!((explorer.list.selected, explorer.path().as_str()), (11, "Topics[0].ErrorCode"), "{next}");
    let screen = explorer.press("/no such text<enter>", NARROW);
    assert!(screen.contains("not found: \"no such text\""), "{screen}");
    explorer.press("<esc>/createtopics<enter>", NARROW);
    assert_eq!((explorer.focus, explorer.list.selected), (Pane::List, 12));
}

#[test]
fn a_search_in_the_list_finds_what_grep_selects() {
    // The text is only in records, most of them compressed.
    let mut explorer = explorer("captures/java_codecs.pcap");
    explorer.press("f--grep ORDER-1002<enter>", WIDE);
    let selected = Vec::from_iter((0..).map_while(|place| explorer.list.index_at(place)));
    assert_eq!(selected.len(), 10);
    explorer.press("f<clear><enter><home>/ORDER-1002<enter>", WIDE);
    for index in selected.iter().chain(&selected[..1]) {
        assert_eq!((explorer.focus, explorer.list.selected), (Pane::List, *index));
        assert!(explorer.path().ends_with(".key"), "{}", explorer.path());
        explorer.press("n", WIDE);
    }
}

#[test]
#[ignore = "slow"]
fn the_panes_agree_after_any_keys() {
    let mut explorer = explorer("captures/java_errors.pcap");
    let screen = explorer.press("/TOPIC_<enter>n", NARROW);
    assert!(screen.contains("ErrorCode int16 = 36 (TOPIC_ALREADY_EXISTS)"), "{screen}");
    let keys: Vec<&str> =
        "n N r [ ] <tab> <esc> <down> <up> <page> <end> <left> <right> <enter> * f<clear>errors<enter>"
            .split(' ')
            .collect();
    let mut random = fastrand::Rng::with_seed(1);
    explorer.press(&(0..200).map(|_| keys[random.usize(..keys.len())]).collect::<String>(), NARROW);
}

#[test]
fn a_small_screen_has_the_client_the_body_and_whole_errors() {
    let mut explorer = explorer("captures/java_errors.pcap");
    let screen = explorer.press("", (80, 24));
    assert!(screen.contains("ClientSoftwareName") && !screen.contains("request_api_key"), "{screen}");
    explorer.press("ferrors<enter>", (80, 24));
    for place in 0..explorer.list.len().0 {
        let (screen, row) = (explorer.press("", (80, 24)), explorer.list.row(place));
        let line = screen.lines().nth(2 + place - explorer.visible[0].top).unwrap();
        assert!(line.contains(&row.error.unwrap()) && line.contains(&row.cells[8][..2]), "{screen}");
        assert!(explorer.path().ends_with("ErrorCode"), "{screen}");
        explorer.press("]", (80, 24));
    }
}

#[test]
fn a_filter_knows_which_messages_were_encrypted() {
    for (file, is_encrypted) in [("captures/kafkajs_tls.pcap", true), ("captures/java_codecs.pcap", false)] {
        let screen = explorer(file).press("fencrypted == true<enter>", WIDE);
        assert_eq!(screen.contains("no message matches the filter"), !is_encrypted, "{screen}");
        assert_eq!(screen.contains("message 1 of"), is_encrypted, "{screen}");
    }
}

#[test]
#[ignore = "takes seconds"]
fn a_filter_on_topics_notes_ids_without_a_name() {
    for (file, has_only_ids) in [("fetch_request_v17.bin", true), ("fetch_request_v12_tagged.bin", false)] {
        for filter in ["topic == stock", "topic == stock || api == Fetch"] {
            let screen = explorer(file).press(&format!("f{filter}<enter>"), WIDE);
            assert_eq!(screen.contains("no name for some topic ids"), has_only_ids, "{screen}");
        }
    }
}

#[test]
fn a_filter_can_be_a_bare_expression() {
    let mut explorer = explorer("captures/java_errors.pcap");
    for filter in ["topic == 'orders' && error != 0", "topic orders --errors"] {
        let screen = explorer.press(&format!("f<clear><enter>f{filter}<enter>"), WIDE);
        assert_eq!(explorer.list.len().0, 4, "{screen}");
    }
    assert!(explorer.press("f<clear>topics.partiton == 1<enter>", WIDE).contains("unknown field partiton"));
    assert!(explorer.press("f<clear>api Fetsh<enter>", WIDE).contains("did you mean Fetch?"));
}

#[test]
fn the_mouse_selects_what_is_under_it() {
    let mut explorer = explorer("captures/java_errors.pcap");
    let point = |explorer: &mut Explorer, kind, text: &str| {
        let screen = explorer.press("", WIDE);
        let (row, line) = screen.lines().enumerate().find(|(_, line)| line.contains(text)).expect(&screen);
        // Each line begins with a quote.
        let column = line.split(text).next().unwrap().chars().count() as u16 - 1;
        explorer.mouse(MouseEvent { kind, column, row: row as u16, modifiers: KeyModifiers::NONE });
        explorer.press("", WIDE)
    };
    let click = MouseEventKind::Down(MouseButton::Left);
    point(&mut explorer, click, "00 12 00 0");
    assert_eq!((explorer.focus, explorer.byte, &*explorer.path()), (Pane::Bytes, Some(4), "request_api_key"));
    assert!(point(&mut explorer, click, "▾ RequestHeader v2").contains("correlation_id int32"));
    assert!(!point(&mut explorer, click, "▾ RequestHeader v2").contains("correlation_id int32"));
    point(&mut explorer, click, "← ApiVersions");
    assert_eq!((explorer.focus, explorer.list.selected), (Pane::List, 1));
    point(&mut explorer, MouseEventKind::ScrollDown, "latency");
    point(&mut explorer, click, "latency");
    assert_eq!(explorer.list.selected, 2);
}

#[test]
fn batches_of_a_segment() {
    let mut explorer = explorer("payments-0/00000000000000000004.log");
    let screen = explorer.press("<end><tab>", WIDE);
    assert!(screen.contains("message 24 of 24"), "{screen}");
    assert!(screen.contains("RecordBatch v2") && screen.contains("offset 27, 1 record"), "{screen}");
    // Offsets are those in the file.
    let start = explorer.opened.as_ref().unwrap().owned.tree.origin;
    assert!(
        start > 0 && screen.contains(&format!("[{start:#06x}, "))
            || screen.contains(&format!("{start:#06x}"))
    );
    assert!(!screen.contains("malformed"), "{screen}");
    assert!(screen.contains("file 00000000000000000004.log, topic payments, partition 0"), "{screen}");
}

#[test]
fn a_malformed_message_opens_at_its_mistake() {
    let mut frame =
        std::fs::read(Path::new(env!("CARGO_MANIFEST_DIR")).join("samples/end_txn_request_v4.bin")).unwrap();
    frame[3] -= 1;
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, frame).unwrap();
    let mut explorer = explorer(file.path().to_str().unwrap());
    let screen = explorer.press("", WIDE);
    assert!(screen.contains("hint: size field is"), "{screen}");
    assert_eq!(explorer.opened.as_ref().unwrap().selected_range(), 0..4);
}

#[test]
fn lines_fold_and_bytes_select_fields() {
    let mut explorer = explorer("end_txn_request_v4.bin");
    explorer.press("<home>", WIDE);
    let len = |explorer: &Explorer| explorer.opened.as_ref().unwrap().nodes.len();
    let all = len(&explorer);
    explorer.press("<left>", WIDE);
    assert_eq!(len(&explorer), 1);
    explorer.press("<right>", WIDE);
    assert_eq!(len(&explorer), all);
    // The last byte of the size field, and the first of the API key.
    explorer.press("<home><tab><right><right><right>", WIDE);
    assert_eq!((explorer.path().as_str(), explorer.byte), ("size", Some(3)));
    explorer.press("<right>", WIDE);
    assert_eq!((explorer.path().as_str(), explorer.byte), ("request_api_key", Some(4)));
    explorer.press("Y", WIDE);
    assert_eq!(explorer.clipboard.take().as_deref(), Some("001a"));
    explorer.press("y", WIDE);
    assert_eq!(explorer.clipboard.take().as_deref(), Some("request_api_key"));
}

#[test]
#[ignore = "takes seconds"]
fn secrets_are_neither_shown_nor_copied() {
    let mut explorer = explorer("captures/java_sasl_plain.pcap");
    explorer.press("f--api SaslAuthenticate<enter>", WIDE);
    let mut has_token = false;
    for _ in 0..explorer.list.len().0 {
        explorer.press("<esc><tab><home>", NARROW);
        let len = explorer.opened.as_ref().unwrap().nodes.len();
        for _ in 0..len {
            let screen = explorer.press("Y", WIDE);
            has_token |= screen.contains("the bytes are secret");
            let copied = explorer.clipboard.take().unwrap_or_default();
            assert!(!screen.contains("alice-secret") && !copied.contains("616c6963652d736563726574"));
            explorer.press("<down>", NARROW);
        }
        explorer.press("]", NARROW);
    }
    assert!(has_token);
}

#[test]
fn every_size_of_the_screen_can_be_drawn() {
    for file in ["fetch_response_v11_records.bin", "captures/java_errors.pcap"] {
        let mut explorer = explorer(file);
        for size in [(1, 1), (2, 2), (10, 5), (20, 8), (40, 100), (119, 10), (120, 10), (300, 3)] {
            for keys in [
                "<end>",
                "<tab><end>",
                "<tab><page>",
                "<tab><end>",
                "?",
                "<esc>i",
                "<esc>/a",
                "<esc>f",
                "<esc>",
            ] {
                explorer.press(keys, size);
            }
            explorer.press("<tab>", size);
        }
    }
}

#[test]
fn only_a_single_frame_starts_in_the_tree() {
    assert_eq!(explorer("produce_request_v11.bin").focus, Pane::Tree);
    assert_eq!(explorer("conversation.bin").focus, Pane::List);
}

impl Explorer {
    /// The rows of a pane on a screen that `press` has returned.
    fn rows(&self, pane: Pane, screen: &str) -> Vec<String> {
        let area = self.visible[pane as usize].area;
        let rows = screen.lines().skip(area.y.into()).take(area.height.into());
        // Each line begins with a quote.
        let inside = |row: &str| row.chars().skip(usize::from(area.x) + 1).take(area.width.into()).collect();
        rows.map(inside).collect()
    }
}

#[test]
#[ignore = "takes seconds"]
fn a_value_in_the_tree_is_whole_or_has_a_mark() {
    let mut marks = 0;
    for file in
        ["produce_request_v11.bin", "fetch_response_v11_records.bin", "describe_configs_response_v4.bin"]
    {
        let mut explorer = explorer(file);
        // The elements of a large message are folded at first.
        if explorer.press("<home>", WIDE).contains('▸') {
            explorer.press("*", WIDE);
        }
        for width in (40..=170).step_by(10) {
            let screen = explorer.press("<home>", (width, 130));
            let rows = explorer.rows(Pane::Tree, &screen);
            let opened = explorer.opened.as_ref().unwrap();
            let lines = explorer.opener.lines(opened, 0..rows.len().min(opened.nodes.len()));
            assert!(lines.len() > 20, "{screen}");
            for (line, row) in lines.iter().zip(&rows) {
                let has_mark = row.ends_with('…');
                // The key of an element replaces the word.
                let has_key = &*line.value == "struct" && row.contains("] = ");
                assert!(row.contains(&*line.value) || has_key || has_mark, "{}\n{screen}", line.value);
                if width >= 80 && line.title() == "baseTimestamp int64" {
                    assert!(row.contains(&*line.value), "{screen}");
                }
                marks += usize::from(has_mark);
            }
        }
    }
    assert!(marks > 100, "{marks}");
}

#[test]
fn a_row_of_the_list_is_whole_or_has_a_mark() {
    let mut explorer = explorer("captures/java_errors.pcap");
    for width in (60..=120).step_by(5) {
        let screen = explorer.press("", (width, 120));
        for (place, shown) in explorer.rows(Pane::List, &screen).iter().skip(1).enumerate() {
            let row = explorer.list.row(place);
            // The name of an error can move to the front.
            let wanted = row.error.unwrap_or(row.details);
            assert!(shown.contains(&wanted) || shown.ends_with('…'), "{wanted}\n{screen}");
            assert!(!wanted.is_empty() || !shown.ends_with('…'), "{screen}");
        }
    }
}

#[test]
fn all_rows_of_a_short_field_are_in_the_bytes() {
    let mut explorer = explorer("produce_request_v11.bin");
    explorer.press("", NARROW);
    // The field is at 0x004d to 0x0054.
    let screen = explorer.press("/baseTimestamp<enter>", NARROW);
    assert!(screen.contains("│0048 ") && screen.contains("│0050 "), "{screen}");
}

#[test]
fn details_keys_and_the_footer_mark_what_they_hide() {
    let mut explorer = explorer("produce_request_v11.bin");
    assert!(!explorer.press("/baseTimestamp<enter>", (200, 80)).contains("more line"));
    let small = explorer.press("", (80, 24));
    assert!(small.contains(" more lines ─") && small.contains("│(2023-11-14T22:13:20.000Z)"), "{small}");
    assert!(!explorer.press("<tab><tab><end>", (80, 24)).contains("more line"));
    let keys = explorer.press("?", (60, 12));
    assert!(keys.contains("… 10 more lines") && keys.contains("…│"), "{keys}");
    let footer = |screen: String| screen.lines().last().unwrap().trim_matches('"').trim_end().to_owned();
    let typed = footer(explorer.press(&format!("<esc>/{}", "x".repeat(70)), (60, 24)));
    assert!(typed.starts_with("…xxx"), "{typed}");
    let status = footer(explorer.press("<enter>", (60, 24)));
    assert!(status.starts_with("not found") && status.ends_with("xxx…"), "{status}");
}

#[test]
fn the_documentation_shows_the_screen() {
    let mut explorer = explorer("captures/java_errors.pcap");
    let screen = explorer.press("<tab>/TOPIC_ALREADY<enter>", (100, 30));
    let rows = screen.lines().map(|line| format!("    {}\n", line.trim_matches('"').trim_end()));
    let expected: String = rows.collect();
    let documentation = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/asking.md");
    let documentation = std::fs::read_to_string(documentation).unwrap();
    assert!(documentation.contains(&expected), "docs/asking.md should have this screen:\n{expected}");
}
