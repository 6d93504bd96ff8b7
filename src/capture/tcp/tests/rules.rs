//! Tests of the rules of reassembly.

use super::*;
use crate::capture::Period;
use Flow::{Backward, Forward};

#[test]
fn segments_in_order_are_not_copied() {
    struct Addresses(Vec<*const u8>);
    impl Receiver for Addresses {
        fn open(&mut self, _: ConnectionId, _: &Opening) {}
        fn data(&mut self, _: StreamPosition, bytes: &[u8], _: PacketRef) {
            self.0.push(bytes.as_ptr());
        }
        fn gap(&mut self, _: StreamPosition, _: u64, _: GapReason, _: Period) {}
        fn close(&mut self, _: ConnectionId, _: CloseReason) {}
    }
    let payload = *b"abc";
    let mut tcp = Tcp::new(Limits::default());
    let mut addresses = Addresses(Vec::new());
    tcp.segment(&syn(request(99, b"")), &mut addresses);
    tcp.segment(&request(100, &payload), &mut addresses);
    assert_eq!(addresses.0, [payload.as_ptr()]);
}

#[test]
fn out_of_order_segments_wait() {
    let out =
        reassemble(&[syn(request(99, b"")), request(103, b"def"), request(106, b"g"), request(100, b"abc")]);
    assert_eq!(out.text(1, Forward), "abcdefg");
    assert_eq!(out.streams[&(ConnectionId(1), Forward)].packets, [4, 2, 3]);
    assert_eq!(out.notes, []);
}

#[test]
fn sequence_numbers_wrap() {
    let out = reassemble(&[
        syn(request(u32::MAX - 2, b"")),
        request(u32::MAX - 1, b"ab"),
        request(2, b"ef"),
        request(0, b"cd"),
    ]);
    assert_eq!(out.text(1, Forward), "abcdef");
}

#[test]
fn a_gap_is_skipped_only_if_it_was_acknowledged() {
    let begin = [syn(request(99, b"")), request(100, b"abc"), request(106, b"ghi")];
    let came = [request(103, b"def")];
    // Neither data of the other side nor an acknowledgment before the end of the gap is evidence.
    for no_evidence in [response(1, b"x"), acknowledge(103), acknowledge(105)] {
        let out = reassemble(&[&begin[..], &[no_evidence], &came].concat());
        assert_eq!(out.text(1, Forward), "abcdefghi");
    }
    let out = reassemble(&[&begin[..], &[acknowledge(109)], &came].concat());
    assert_eq!(out.text(1, Forward), "abc...ghi");
    assert_eq!(out.streams[&(ConnectionId(1), Forward)].gaps, [(3, 3, GapReason::Lost)]);
    assert_eq!(out.notes, [(Forward, TcpNote::Late { offset: 3, length: 3 })]);
    // A capture can have the acknowledgment before the segment.
    let out = reassemble_with(Limits::default(), &[&begin[..], &[acknowledge(109)], &came].concat());
    assert_eq!(out.text(1, Forward), "abcdefghi");
}

#[test]
fn an_acknowledged_gap_is_not_waited_for_longer_than_a_second() {
    let at = |time: i64, segment| Segment { time: Some(crate::capture::Time(time)), ..segment };
    let mut tcp = Tcp::new(Limits::default());
    let mut recorder = Recorder::default();
    let segments = [
        at(0, syn(request(99, b""))),
        at(0, request(103, b"def")),
        at(1, acknowledge(106)),
        at(1_000_000_001, acknowledge(106)),
    ];
    for segment in segments {
        assert_eq!(recorder.text(1, Forward), "");
        tcp.segment(&segment, &mut recorder);
    }
    assert_eq!(recorder.text(1, Forward), "...def");
}

#[test]
fn missed_data_is_skipped_on_a_silent_connection_once_both_sides_are_past_it() {
    let text = |next_of_sender: u32| {
        let mut segments =
            vec![syn(request(99, b"")), request(100, b"abc"), acknowledge(106), request(next_of_sender, b"")];
        segments.extend((0..200).map(|index| Segment { source: endpoint(1000), ..request(index, b"x") }));
        segments.push(request(103, b"def"));
        reassemble(&segments).text(1, Forward)
    };
    assert_eq!(text(106), "abc...");
    // This direction only lags behind the other.
    assert_eq!(text(103), "abcdef");
}

#[test]
fn buffered_segments_are_bounded() {
    let limits = Limits { stream_bytes: 1000, total_bytes: 1500, ..Limits::default() };
    let mut segments = vec![syn(request(99, b""))];
    let payload = [7; 100];
    segments.extend((1..50).map(|index| request(100 + 200 * index, &payload)));
    let out = reassemble_with(limits, &segments);
    let output = &out.streams[&(ConnectionId(1), Forward)];
    assert_eq!(output.bytes.iter().flatten().count(), 49 * 100);
    assert_eq!(output.gaps[0], (0, 200, GapReason::Limit));
    assert_eq!(output.gaps[48], (9700, 100, GapReason::End));
    // Pieces of one byte take more memory than their bytes.
    let few = Limits { stream_segments: 10, ..Limits::default() };
    let tiny: Vec<_> = (1..100).map(|index| request(100 + 2 * index, b"x")).collect();
    let mut tcp = Tcp::new(few);
    let mut recorder = Recorder::default();
    tcp.segment(&syn(request(99, b"")), &mut recorder);
    for segment in &tiny {
        tcp.segment(segment, &mut recorder);
        assert!(tcp.held <= 10 * 129);
    }
}

#[test]
fn the_total_limit_covers_all_connections() {
    let limits = Limits { stream_bytes: 1 << 20, total_bytes: 1000, ..Limits::default() };
    let payload = [7; 100];
    let segments: Vec<_> = (0..50)
        .flat_map(|port| {
            let from = move |segment| Segment { source: endpoint(1000 + port), ..segment };
            [from(syn(request(99, b""))), from(request(200, &payload))]
        })
        .collect();
    let out = reassemble_with(limits, &segments);
    let known = out.streams.values().flat_map(|output| &output.bytes).flatten().count();
    assert_eq!(known, 5000);
}

#[test]
fn a_retransmission_is_silent() {
    let out = reassemble(&[
        syn(request(99, b"")),
        request(100, b"abc"),
        request(100, b"abc"),
        request(106, b"ghi"),
        request(106, b"ghi"),
        request(101, b"bcdefgh"),
        request(100, b"abcdefghi"),
    ]);
    assert_eq!(out.text(1, Forward), "abcdefghi");
    assert_eq!(out.notes, []);
}

#[test]
fn conflicting_retransmissions_are_reported() {
    let out = reassemble(&[
        syn(request(99, b"")),
        request(103, b"def"),
        request(102, b"XYZE"),
        request(100, b"ab"),
        request(100, b"aB"),
    ]);
    assert_eq!(out.text(1, Forward), "abXdef");
    assert_eq!(
        out.notes,
        [(Forward, TcpNote::Conflict { offset: 3, length: 3 })],
        "only the end of the segment that was handed on last is compared"
    );
    let out = reassemble(&[syn(request(99, b"")), request(100, b"abc"), request(101, b"XcD")]);
    assert_eq!(out.text(1, Forward), "abcD");
    assert_eq!(out.notes, [(Forward, TcpNote::Conflict { offset: 1, length: 2 })]);
}

#[test]
fn a_capture_may_start_in_the_middle() {
    // Without SYN, earlier segments are waited for, but not for long.
    let out = reassemble(&[request(103, b"def"), request(100, b"abc"), request(106, b"ghi")]);
    assert_eq!(out.text(1, Forward), "abcdefghi");
    let output = &out.streams[&(ConnectionId(1), Forward)];
    assert_eq!(output.beginning, Some(Beginning::Midway));
    // Acknowledged data is delivered without waiting.
    let out =
        reassemble(&[request(103, b"def"), acknowledge(106), request(100, b"abc"), request(106, b"ghi")]);
    assert_eq!(out.text(1, Forward), "defghi");
    assert_eq!(out.notes, [(Forward, TcpNote::BeforeStart { length: 3 })]);
    // A late SYN gives the start of the stream.
    let out = reassemble(&[request(103, b"def"), syn(request(99, b"")), request(100, b"abc")]);
    assert_eq!(out.text(1, Forward), "abcdef");
    assert_eq!(out.openings.len(), 1);
}

#[test]
fn a_syn_ack_gives_the_start_of_a_stream_without_syn() {
    let answer = Segment { acknowledgment: Some(SeqNumber(100)), ..syn(response(500, b"")) };
    let out = reassemble(&[answer, request(102, b"cd"), request(100, b"ab"), syn(request(99, b""))]);
    assert_eq!(out.text(1, Forward), "abcd");
    assert_eq!(out.openings.len(), 1);
    let opening = out.openings[0].1;
    assert!(opening.client_is_known);
    assert_eq!((opening.from.port, opening.to.port), (50000, 9092));
}

#[test]
fn data_that_is_missed_together_with_the_syn_ack_is_a_gap() {
    let client = |sequence, next, payload| Segment {
        acknowledgment: Some(SeqNumber(next)),
        ..request(sequence, payload)
    };
    let backward = |end: u32| {
        let opening = [syn(request(99, b"")), client(100, 501, b""), client(100, 501, b"ab")];
        let closing = [fin(response(end, b"")), fin(client(102, end + 1, b""))];
        reassemble(&[&opening[..], &closing].concat()).text(1, Backward)
    };
    assert_eq!([backward(504), backward(501)], ["...", ""]);
}

#[test]
fn syn_may_carry_data() {
    let answer = Segment { acknowledgment: Some(SeqNumber(103)), ..syn(response(500, b"")) };
    let out = reassemble(&[syn(request(99, b"abc")), answer, request(103, b"def"), response(501, b"x")]);
    assert_eq!((out.text(1, Forward), out.text(1, Backward)), ("abcdef".into(), "x".into()));
    assert_eq!(out.openings.len(), 1);
}

#[test]
fn one_direction_is_enough() {
    let out = reassemble(&[response(1, b"ab"), response(5, b"ef"), fin(response(7, b""))]);
    assert_eq!(out.text(1, Forward), "ab..ef");
    assert_eq!(out.closings, [(ConnectionId(1), CloseReason::EndOfCapture)]);
    assert!(!out.openings[0].1.client_is_known);
}

#[test]
fn fin_after_missing_data_leaves_a_gap() {
    let begin = [syn(request(99, b"")), request(100, b"ab"), fin(request(104, b"ef"))];
    let out = reassemble(&begin);
    assert_eq!(out.text(1, Forward), "ab..ef");
    assert!(out.streams[&(ConnectionId(1), Forward)].ended);
    // The missing data can still arrive, and FIN can be repeated.
    let out = reassemble(&[&begin[..], &[fin(request(106, b"")), request(102, b"cd")]].concat());
    assert_eq!(out.text(1, Forward), "abcdef");
    // All of the data can be missing.
    let out = reassemble(&[syn(request(99, b"")), fin(request(104, b"")), acknowledge(105)]);
    assert_eq!(out.text(1, Forward), "....");
    assert_eq!(out.streams[&(ConnectionId(1), Forward)].gaps, [(0, 4, GapReason::Lost)]);
}

#[test]
fn a_connection_ends_with_both_fins() {
    let segments = [
        syn(request(99, b"")),
        syn(response(499, b"")),
        fin(request(100, b"ab")),
        response(500, b"cd"),
        fin(response(502, b"")),
        request(103, b""),
        fin(response(500, b"cd")),
    ];
    let out = reassemble(&segments);
    assert_eq!((out.text(1, Forward), out.text(1, Backward)), ("ab".into(), "cd".into()));
    assert_eq!(out.closings, [(ConnectionId(1), CloseReason::Finished)]);
    assert_eq!(out.notes, []);
}

#[test]
fn data_under_way_at_a_reset_is_handed_on() {
    let out = reassemble(&[
        syn(request(99, b"")),
        request(102, b"cd"),
        rst(response(1, b"")),
        request(100, b"ab"),
        request(106, b"gh"),
    ]);
    assert_eq!(out.text(1, Forward), "abcd..gh");
    assert_eq!(out.closings, [(ConnectionId(1), CloseReason::Reset(Backward))]);
}

#[test]
fn the_payload_of_a_reset_is_not_data() {
    let out = reassemble(&[syn(request(99, b"")), request(100, b"ab"), rst(request(102, b"no such topic"))]);
    assert_eq!(out.text(1, Forward), "ab");
}

#[test]
fn a_reset_connection_is_closed_before_long() {
    let mut segments = vec![syn(request(99, b"")), request(102, b"cd"), rst(request(104, b""))];
    let other = Segment { source: endpoint(7), ..syn(request(5, b"")) };
    segments.extend([other; 70]);
    segments.push(request(100, b"ab"));
    let out = reassemble(&segments);
    assert_eq!(out.text(1, Forward), "..cd");
    assert_eq!(out.closings[0], (ConnectionId(1), CloseReason::Reset(Forward)));
    assert_eq!(out.openings.len(), 2);
}

#[test]
fn ports_are_used_again() {
    let out = reassemble(&[
        syn(request(99, b"")),
        request(100, b"ab"),
        syn(request(99, b"")),
        syn(request(7000, b"")),
        request(7001, b"cd"),
    ]);
    assert_eq!((out.text(1, Forward), out.text(2, Forward)), ("ab".into(), "cd".into()));
    assert_eq!(out.closings[0], (ConnectionId(1), CloseReason::Reused));
    // After FIN or RST, a new connection does not need a SYN.
    for end in [fin(request(102, b"")), rst(request(102, b""))] {
        let out = reassemble(&[syn(request(99, b"")), request(100, b"ab"), end, request(900_000_000, b"cd")]);
        assert_eq!((out.text(1, Forward), out.text(2, Forward)), ("ab".into(), "cd".into()));
    }
}

#[test]
fn one_wrong_sequence_number_does_not_end_a_connection() {
    let stray = request(2_000_000_000, b"xy");
    let out = reassemble(&[syn(request(99, b"")), request(100, b"ab"), stray, request(102, b"cd")]);
    assert_eq!(out.text(1, Forward), "abcd");
    assert_eq!(out.notes, [(Forward, TcpNote::OutOfWindow { length: 2 })]);
    let next = request(2_000_000_002, b"z");
    let out = reassemble(&[syn(request(99, b"")), request(100, b"ab"), stray, next]);
    assert_eq!((out.text(1, Forward), out.text(2, Forward)), ("ab".into(), "z".into()));
}

#[test]
fn keep_alive_probes_are_ignored() {
    let out = reassemble(&[
        syn(request(99, b"")),
        request(99, b"\0"),
        request(100, b"ab"),
        request(101, b"\0"),
        request(101, b""),
        request(102, b"cd"),
    ]);
    assert_eq!(out.text(1, Forward), "abcd");
    assert_eq!(out.notes, []);
}

#[test]
fn zero_window_probes_count_once() {
    let out = reassemble(&[
        syn(request(99, b"")),
        request(100, b"ab"),
        request(102, b"c"),
        request(102, b"c"),
        request(102, b"cde"),
    ]);
    assert_eq!(out.text(1, Forward), "abcde");
    assert_eq!(out.notes, []);
}

#[test]
fn a_truncated_packet_leaves_a_gap() {
    let cut = |sequence, payload, length| Segment { length, ..request(sequence, payload) };
    let out = reassemble(&[syn(request(99, b"")), cut(100, b"ab", 5), request(105, b"fg"), cut(107, b"", 2)]);
    assert_eq!(out.text(1, Forward), "ab...fg..");
    let packet = |number| GapReason::Truncated(PacketRef::new(number, None));
    assert_eq!(
        out.streams[&(ConnectionId(1), Forward)].gaps,
        [(2, 3, packet(2)), (7, 2, packet(4))],
        "without waiting for anything"
    );
    // Out of order. Bytes of another copy are used.
    let out =
        reassemble(&[syn(request(99, b"")), cut(103, b"de", 5), request(106, b"g"), request(100, b"abc")]);
    assert_eq!(out.text(1, Forward), "abcde.g.");
    // Without SYN.
    let out = reassemble(&[cut(100, b"", 5), cut(105, b"fg", 4)]);
    assert_eq!(out.text(1, Forward), ".....fg..");
}

#[test]
fn a_length_below_the_payload_length_is_ignored() {
    let out = reassemble(&[syn(request(99, b"")), Segment { length: 0, ..request(100, b"abc") }]);
    assert_eq!(out.text(1, Forward), "abc");
}

#[test]
fn acknowledged_bytes_that_were_not_captured_are_a_gap() {
    let out = reassemble(&[syn(request(99, b"")), request(100, b"ab"), acknowledge(106)]);
    assert_eq!(out.text(1, Forward), "ab....");
    // A single byte is probably FIN.
    let out = reassemble(&[syn(request(99, b"")), request(100, b"ab"), acknowledge(103)]);
    assert_eq!(out.text(1, Forward), "ab");
}

#[test]
fn bytes_after_fin_are_reported() {
    let out = reassemble(&[syn(request(99, b"")), request(102, b"cdef"), fin(request(100, b"ab"))]);
    assert_eq!(out.text(1, Forward), "ab");
    assert_eq!(out.notes, [(Forward, TcpNote::AfterEnd { length: 4 })]);
}

#[test]
fn idle_connections_are_dropped() {
    let limits = Limits { connections: 4, ..Limits::default() };
    let from = |port, segment| Segment { source: endpoint(port), ..segment };
    let mut segments: Vec<_> = (1..=4).map(|port| from(port, syn(request(99, b"")))).collect();
    segments.push(from(1, request(100, b"ab")));
    segments.push(from(5, syn(request(99, b""))));
    segments.push(from(2, request(100, b"cd")));
    let out = reassemble_with(limits, &segments);
    assert_eq!(out.closings[0], (ConnectionId(2), CloseReason::Dropped));
    assert_eq!(out.text(1, Forward), "ab");
    assert_eq!(out.text(6, Forward), "cd");
}

#[test]
fn closed_connections_are_forgotten_in_the_end() {
    let limits = Limits { closed: 8, ..Limits::default() };
    let mut tcp = Tcp::new(limits);
    let mut recorder = Recorder::default();
    for port in 1..1000 {
        let client = |segment| Segment { source: endpoint(port), ..segment };
        let broker = |segment| Segment { destination: endpoint(port), ..segment };
        tcp.segment(&client(syn(request(1, b""))), &mut recorder);
        tcp.segment(&broker(syn(response(1, b""))), &mut recorder);
        tcp.segment(&client(fin(request(2, b""))), &mut recorder);
        tcp.segment(&broker(fin(response(2, b""))), &mut recorder);
        assert!(tcp.table.len() <= 9 && tcp.closed.len() <= 8 && tcp.open == 0);
    }
    assert_eq!(recorder.closings.len(), 999);
}

#[test]
fn a_reply_that_begins_after_the_acknowledgment_in_its_request_follows_a_gap() {
    let reply = |sequence| {
        let asked = Segment { acknowledgment: Some(SeqNumber(500)), ..request(100, b"abc") };
        reassemble(&[asked, response(sequence, b"xyz")]).text(1, Flow::Backward)
    };
    assert_eq!([504, 500, 497].map(reply), ["....xyz", "xyz", "xyz"]);
}

#[test]
fn an_empty_segment_shows_where_the_first_data_must_begin() {
    let received = |next| Segment { acknowledgment: Some(SeqNumber(next)), ..request(103, b"") };
    let reply = |later: &[Segment<'_>]| {
        reassemble(&[&[request(100, b"abc"), response(500, b"")], later].concat()).text(1, Flow::Backward)
    };
    assert_eq!(reply(&[response(504, b"xyz")]), "....xyz");
    assert_eq!(reply(&[received(504)]), "....");
    assert_eq!(reply(&[received(503), response(500, b"xyz")]), "xyz");
    // Here it was a keepalive.
    assert_eq!(reply(&[received(501), received(504), response(501, b"xyz")]), "xyz");
}

/// Enough segments of another connection for a reset one to be closed.
fn other_traffic() -> [Segment<'static>; 70] {
    [Segment { source: endpoint(7), ..syn(request(5, b"")) }; 70]
}

#[test]
fn the_reset_of_a_half_open_connection_does_not_end_the_next() {
    for stale in [50, 5000, 3_000_000_000] {
        let first = [syn(request(99, b"")), acknowledge(stale), rst(request(stale, b""))];
        let second = [syn(request(99, b"")), syn(acknowledge(100)), request(100, b"ab")];
        let out = reassemble(&[&first[..], &other_traffic(), &second].concat());
        assert_eq!(out.text(1, Forward), "ab");
        assert_eq!(out.closings[0], (ConnectionId(1), CloseReason::EndOfCapture));
        assert_eq!(out.notes, []);
    }
}

#[test]
fn a_reset_waits_a_second_for_the_reply_to_later_data() {
    use crate::capture::Time;
    let at = |milliseconds: i64, segment| Segment { time: Some(Time(milliseconds * 1_000_000)), ..segment };
    for (delay, text) in [(500, "abcdef"), (1500, "abcd")] {
        let first =
            [syn(request(99, b"")), request(100, b"ab"), rst(response(9000, b"")), request(102, b"cd")];
        let later = [&other_traffic()[..], &[acknowledge(104), request(104, b"ef")]].concat();
        let mut segments = Vec::from(first.map(|segment| at(1, segment)));
        segments.extend(later.into_iter().map(|segment| at(delay, segment)));
        assert_eq!(reassemble(&segments).text(1, Forward), text);
    }
}

#[test]
fn a_connection_goes_on_if_data_after_its_reset_is_acknowledged() {
    let reset = [syn(request(99, b"")), request(100, b"ab"), rst(response(9000, b""))];
    for (acknowledged, text) in [(104, "abcdef"), (102, "abcd")] {
        let later = [request(102, b"cd"), acknowledge(acknowledged)];
        let out = reassemble(&[&reset[..], &later, &other_traffic(), &[request(104, b"ef")]].concat());
        assert_eq!(out.text(1, Forward), text);
    }
    let later = [request(102, b"cd"), acknowledge(104), request(104, b"ef")];
    let out = reassemble(&[&reset[..], &other_traffic(), &later].concat());
    assert_eq!(out.notes, [(Forward, TcpNote::AfterEnd { length: 2 })]);
    assert_eq!(out.text(3, Forward), "ef");
}
