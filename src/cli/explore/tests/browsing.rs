//! Labels, sorting, and filters from the selection.

use std::time::Instant;

use super::super::sorting::SortKey;
use super::super::state::{Explorer, Mode};
use super::{NARROW, WIDE, explorer};

const ERRORS: &str = "captures/java_errors.pcap";

impl Explorer {
    fn listed(&self) -> Vec<usize> {
        (0..self.list.len().0).map(|place| self.list.index_at(place).unwrap()).collect()
    }

    fn selected(&self) -> Option<usize> {
        self.list.index_at(self.list.selected)
    }

    /// The expression that `=` offers for each node of the selected message that has one.
    fn offers(&mut self) -> Vec<String> {
        self.open();
        let mut offers = Vec::new();
        for node in 0..self.opened.as_ref().unwrap().owned.tree.nodes.len() {
            self.select_node(node);
            self.filter_by_field();
            if let Mode::Prompt(prompt) = std::mem::replace(&mut self.mode, Mode::Browse) {
                offers.push(prompt.text);
            }
        }
        offers
    }
}

/// After any keys, the list has the same messages as without sorting, in order.
#[test]
fn sorting_changes_only_the_order() {
    let mut explorer = explorer(ERRORS);
    explorer.press("<home>", NARROW);
    let mut random = fastrand::Rng::with_seed(1);
    for _ in 0..80 {
        let keys =
            random.choice(["s", "s", "e", "c", "r", "<page>", "<end>", "<home>", "f<clear><enter>"]).unwrap();
        let before = explorer.selected();
        explorer.press(keys, NARROW);
        assert!(!["s", "c"].contains(&keys) || explorer.selected() == before, "{keys}");
        let key = explorer.list.sort_key();
        let sorted = explorer.listed();
        explorer.list.sort_by(None);
        let mut expected = explorer.listed();
        assert!(expected.is_sorted());
        expected.sort_by_cached_key(|index| {
            let message = explorer.shared.lock().entry(*index).unwrap().message;
            match key {
                Some(SortKey::Latency) => message.facts.latency.map_or(1, |latency| -latency.last),
                Some(SortKey::Size) => -(message.facts.size as i64),
                Some(SortKey::Time) => message.facts.first.time.unwrap().0,
                None => 0,
            }
        });
        assert_eq!(sorted, expected);
        explorer.list.sort_by(key);
    }
}

#[test]
fn sorting_shows_the_top_until_a_message_is_selected() {
    let mut explorer = explorer(ERRORS);
    for _ in 0..4 {
        explorer.press("s", NARROW);
        assert_eq!(explorer.list.selected, 0);
    }
    explorer.press("<enter>s", NARROW);
    assert!(explorer.list.selected > 0 && explorer.listed()[explorer.list.selected] == 0);
}

#[test]
fn a_filter_leaves_a_sorted_list_at_its_top() {
    for keys in ["se", "es"] {
        let mut explorer = explorer(ERRORS);
        explorer.press(keys, NARROW);
        assert_eq!((explorer.list.selected, explorer.listed()[0]), (0, 141));
    }
}

#[test]
fn messages_that_arrive_later_are_sorted_in() {
    let mut explorer = explorer(ERRORS);
    explorer.press("ss<home>", NARROW);
    let largest = explorer.selected();
    let mut index = explorer.shared.lock();
    let mut entry = index.entry(0).unwrap();
    let bytes = index.bytes(entry.place).unwrap();
    for more in 0..1000 {
        entry.message.facts.size = 1_000_000_000 + more;
        index.add(&mut entry, &bytes, None).unwrap();
    }
    drop(index);
    while !explorer.work(Instant::now()) {
        assert_eq!(explorer.selected(), largest);
    }
    assert_eq!((explorer.list.selected, explorer.listed()[0]), (1000, 1141));
}

#[test]
fn sorting_shows_its_column_and_keeps_to_the_budget() {
    let mut explorer = explorer(ERRORS);
    explorer.list.max_sorted = 100;
    let screen = explorer.press("s", NARROW);
    assert!(screen.contains("--max-memory") && !screen.contains("latency"), "{screen}");
    assert!(explorer.listed().is_sorted());
    let screen = explorer.press("es<home>", NARROW);
    assert!(screen.contains("slowest first") && screen.contains("latency"), "{screen}");
}

#[test]
fn a_folded_element_shows_its_key_and_its_errors() {
    let mut explorer = explorer(ERRORS);
    let screen = explorer.press("fnumber == 32<enter>", NARROW);
    assert!(screen.contains(", in \"countries\" partition 0 ─"), "{screen}");
    assert!(explorer.press("", WIDE).contains("[0] = partition 0  "));
    let screen = explorer.press("<left><left>", WIDE);
    assert!(screen.contains("[0] = partition 0 MESSAGE_TOO_LARGE"), "{screen}");
    let screen = explorer.press("<left><left><left><left>", WIDE);
    assert!(screen.contains("[0] = \"countries\" MESSAGE_TOO_LARGE"), "{screen}");
    assert!(explorer.press("=", WIDE).contains("filter: topic == \"countries\""));
    let screen = explorer.press("<esc>r<tab>/TopicId<enter><left><left>", WIDE);
    assert!(screen.contains("[0] = \"countries\"  "), "{screen}");
}

#[test]
fn the_active_filter_is_visible_and_can_be_edited() {
    let mut explorer = explorer(ERRORS);
    let screen = explorer.press("fnumber == 32<enter>=<enter>", NARROW);
    assert!(screen.contains("└ --where 'error == MESSAGE_TOO_LARGE' ─"), "{screen}");
    assert!(explorer.press("c", NARROW).contains("└ --where 'connection == 4' ─"));
    let screen = explorer.press("f<left><left><left><back>!<enter>", NARROW);
    assert!(screen.contains("--where 'connection != 4'"), "{screen}");
    assert!(explorer.press("f<clear>errors<enter>", NARROW).contains("└ --errors ─"));
    // The request has no error, but the filter stays.
    assert!(explorer.press("rf", NARROW).contains("filter: errors"));
}

#[test]
fn a_failed_filter_loses_neither_the_selection_nor_its_text() {
    let mut explorer = explorer(ERRORS);
    explorer.press("s<home>", NARROW);
    let slowest = explorer.selected();
    explorer.press("fsize == 1<enter>f<clear><enter>", NARROW);
    assert_eq!(explorer.selected(), slowest);
    assert!(explorer.press("fsise == 1<enter>f", NARROW).contains("filter: sise == 1"));
    assert!(!explorer.press("<esc>f", NARROW).contains("sise"));
}

#[test]
fn a_header_goes_by_its_key() {
    let mut offers = explorer("produce_request_v11.bin").offers();
    offers.retain(|offer| offer.contains("headers."));
    assert!(
        offers.len() >= 3 && offers.iter().all(|offer| offer.starts_with("record.headers.\"")),
        "{offers:#?}"
    );
}

#[test]
fn fields_become_expressions() {
    let offers = explorer("fetch_response_v11_records.bin").offers();
    for expected in [
        "size_field == 491",
        "correlation_id == 102",
        "topic == \"orders\"",
        "any(topic == \"orders\" && partition == 0)",
        "Responses.Partitions.HighWatermark == 46",
        "Responses.Partitions.Records.baseSequence == 12",
        "batch.producer_id == 4000",
        "batch.compression == none",
        "record.key == \"order-1\"",
        "record.value == null",
    ] {
        assert!(offers.iter().any(|offer| offer == expected), "{expected}: {offers:#?}");
    }
    assert!(
        offers.iter().all(|offer| !offer.contains("tagged_fields") && !offer.contains("[0]")),
        "{offers:#?}"
    );
}

#[test]
fn a_secret_never_becomes_a_filter() {
    for show_secrets in [false, true] {
        let mut explorer = explorer("captures/java_sasl_plain.pcap");
        explorer.opener.show_secrets = show_secrets;
        let screen =
            explorer.press("fapi == SaslAuthenticate && request<enter><tab>/AuthBytes<enter>=", WIDE);
        assert!(screen.contains("a secret never becomes a filter"), "{screen}");
        let offers = explorer.offers().join("\n");
        assert!(offers.contains("client_id == ") && !offers.contains("-secret"), "{offers}");
    }
}
