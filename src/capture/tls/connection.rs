//! A TLS connection: from the streams of both directions to decrypted data.

use super::Certificate;
use super::alert::Alert;
use super::content_type::{ALERT, APPLICATION_DATA, CHANGE_CIPHER_SPEC, HANDSHAKE};
use super::identify::Attempt;
use super::key_log::{KeyLog, Random};
use super::limited_search::LimitedSearch;
use super::parameters::{Parameters, Reason};
use super::protection::{Budget, Content, HEADER, Record};
use super::side::{MAX_BODY, Phase, Side, Stage};
use crate::capture::tcp::{Flow, PacketRef};

pub(super) const TLS_1_0: u16 = 0x0301;
pub(super) const TLS_1_3: u16 = 0x0304;

/// The number of records in a row that are not authentic after which a direction is no longer read,
/// which is reported.
const MAX_FAILED: u32 = 16;
/// The maximum number of lost records for which sequence numbers are tried one by one. After more, the
/// direction is reported as not authentic. AES-GCM needs no such search.
const MAX_LOST: u64 = 4096;
/// The minimum length of a record with its header, in bytes.
const MIN_RECORD: u64 = 22;
/// The maximum number of segments that wait for the other direction. Then they are processed without it.
const MAX_AHEAD: usize = 16;
/// The maximum amount of data that waits for secrets, in bytes. Then they are reported as missing.
const MAX_WAITING: usize = 256 << 10;
/// The maximum amount of early data that is kept until the server accepts it, as a part of the budget.
const EARLY_PER_BUDGET: usize = 1024;

/// What the connections of a capture share: the secrets, and buffers.
#[derive(Default)]
pub struct Decryption {
    /// The known secrets.
    pub log: KeyLog,
    pub(super) budget: Budget,
    /// The decrypted data of a record.
    plain: Vec<u8>,
    /// An allocation for the beginning of a record.
    spare: Vec<u8>,
}

/// Something that a TLS connection contains.
#[derive(Debug)]
pub enum Event<'e> {
    /// Decrypted data.
    Data {
        /// The direction.
        flow: Flow,
        /// The data of a record.
        bytes: &'e [u8],
        /// The packet with the last byte of the record.
        packet: PacketRef,
        /// The numbers of its other packets.
        earlier: &'e [std::ops::Range<u64>],
        /// Whether the data was captured from its beginning, so that the first record begins with a message.
        is_aligned: bool,
    },
    /// Decrypted data is missing.
    Gap {
        /// The direction.
        flow: Flow,
        /// The number of bytes, if it can be computed.
        length: Option<u64>,
    },
    /// The handshake is over. Occurs once.
    Established {
        /// The direction of the client.
        client: Flow,
        /// What was negotiated.
        parameters: &'e Parameters,
        /// The reason why the connection is not decrypted.
        reason: Option<Reason>,
    },
    /// A part of the connection is not decrypted.
    Unreadable {
        /// The direction of the client.
        client: Flow,
        /// The reason.
        reason: Reason,
    },
}

/// Receives events.
pub(super) type Out<'o> = &'o mut dyn FnMut(Event<'_>);

/// A segment that waits for secrets.
pub(super) struct Waiting {
    pub flow: Flow,
    pub bytes: Vec<u8>,
    pub packet: PacketRef,
}

/// A decrypted record.
pub(super) struct Opened {
    pub sequence: u64,
    pub content: Content,
    /// The amount of lost data before it, in bytes, if it can be computed.
    pub lost: Option<u64>,
}

/// A TLS connection.
pub struct TlsConnection {
    pub(super) sides: [Side; 2],
    /// The direction of the client, once it is known.
    pub(super) client: Option<Flow>,
    /// The direction that stands for it in events until then.
    pub(crate) presumed_client: Flow,
    pub(super) client_random: Random,
    pub(super) server_random: Random,
    /// The session id and the ticket that the client wants to resume.
    pub(super) offered: [Vec<u8>; 2],
    pub(super) has_early_data: bool,
    pub(super) encrypt_then_mac: bool,
    pub(super) parameters: Parameters,
    pub(super) has_server_hello: bool,
    is_established: bool,
    pub(super) reason: Option<Reason>,
    /// Early data that the server has not accepted yet.
    pub(super) early: Vec<(Vec<u8>, PacketRef)>,
    /// Segments that arrived before the secrets. `None` if it does not wait for any.
    pub(super) waiting: Option<Vec<Waiting>>,
    /// Whether it can still wait for secrets.
    pub(super) may_wait: bool,
    /// Whether the capture begins after the handshake.
    is_joined: bool,
    /// Segments whose sender had already received data of the other direction that is still to come.
    ahead: Vec<Waiting>,
    search: LimitedSearch,
}

impl TlsConnection {
    /// Creates the state for a connection whose next bytes begin a handshake, or that is joined after it.
    pub fn new(is_joined: bool) -> TlsConnection {
        let phase = || if is_joined { Phase::Joined } else { Phase::Plain };
        TlsConnection {
            sides: [Side::new(phase()), Side::new(phase())],
            client: None,
            presumed_client: Flow::Forward,
            client_random: [0; 32],
            server_random: [0; 32],
            offered: Default::default(),
            has_early_data: false,
            encrypt_then_mac: false,
            parameters: Parameters::default(),
            has_server_hello: false,
            is_established: false,
            reason: None,
            early: Vec::new(),
            waiting: None,
            may_wait: true,
            is_joined,
            ahead: Vec::new(),
            search: LimitedSearch::default(),
        }
    }

    /// The allocated memory in bytes.
    pub fn memory(&self) -> usize {
        let early = self.early.iter().map(|(bytes, _)| bytes.capacity()).sum::<usize>();
        let waiting = self.waiting.iter().flatten().map(|waiting| waiting.bytes.capacity()).sum::<usize>();
        let certificate = self.server_certificate().map_or(0, Certificate::memory);
        size_of::<TlsConnection>()
            + self.sides.iter().map(Side::memory).sum::<usize>()
            + early
            + waiting
            + certificate
    }

    /// The certificate of the server, if that could be read.
    pub fn server_certificate(&self) -> Option<&Certificate> {
        self.parameters.certificate.as_ref()
    }

    /// The direction of the client, once it is known.
    pub fn client(&self) -> Option<Flow> {
        self.client
    }

    /// The client random, once it is known.
    pub(crate) fn client_random(&self) -> Option<&Random> {
        self.has_client_hello().then_some(&self.client_random)
    }

    /// Whether the client random is known, from the ClientHello or from the secrets that fit.
    pub(super) fn has_client_hello(&self) -> bool {
        self.client_random != [0; 32]
    }

    /// Whether bytes of a direction are missing or could not be decrypted since the last record.
    pub(crate) fn is_incomplete(&self, flow: Flow) -> bool {
        self.sides[flow].missing.is_some()
    }

    /// Whether the parameters of the connection have been reported.
    pub(crate) fn is_established(&self) -> bool {
        self.is_established
    }

    /// Whether any data was decrypted.
    pub fn has_data(&self) -> bool {
        self.sides.iter().any(|side| side.has_data)
    }

    /// Whether it lacks the secrets for both directions, for now or for good.
    pub(crate) fn lacks_secrets(&self) -> bool {
        self.waiting.is_some() || self.sides.iter().all(|side| matches!(side.phase, Phase::Opaque))
    }

    /// Whether all records since the hellos were read.
    pub(crate) fn has_read_all(&self) -> bool {
        let is_read = |side: &Side| matches!(side.phase, Phase::Sealed(..)) && side.missing.is_none();
        self.has_server_hello && !self.has_early_data && self.sides.iter().all(is_read)
    }

    /// The number of bytes of a direction, including those that are missing.
    pub fn received(&self, flow: Flow) -> u64 {
        self.sides[flow].received
    }

    /// The last alert of a direction.
    pub fn alert(&self, flow: Flow) -> Option<Alert> {
        self.sides[flow].alert
    }

    /// Processes the next bytes of a direction. `is_ahead` is whether the sender had already received data of
    /// the other direction that is still to come.
    pub fn data(
        &mut self,
        flow: Flow,
        bytes: &[u8],
        packet: PacketRef,
        is_ahead: bool,
        shared: &mut Decryption,
        out: Out<'_>,
    ) {
        // Its session can have been logged after the start, but before the first packet.
        if self.is_joined && shared.log.is_growing && self.received(flow) == 0 {
            shared.log.refresh();
        }
        self.sides[flow].received += bytes.len() as u64;
        if !self.has_client_hello() {
            self.search.see(flow, bytes);
        }
        shared.budget.earn(bytes.len());
        shared.log.search.earn(bytes.len());
        // The keys depend on the messages of both sides.
        let waits = |waiting: &Waiting| waiting.flow == flow;
        if !self.is_established && (is_ahead || self.ahead.iter().any(waits)) {
            self.ahead.push(Waiting { flow, bytes: bytes.to_vec(), packet });
            if self.ahead.len() > MAX_AHEAD {
                self.catch_up(shared, out);
            }
            return;
        }
        self.next(flow, bytes, packet, shared, out);
        self.catch_up(shared, out);
    }

    /// Processes the segments that had to wait for the other direction.
    fn catch_up(&mut self, shared: &mut Decryption, out: Out<'_>) {
        for Waiting { flow, bytes, packet } in std::mem::take(&mut self.ahead) {
            self.next(flow, &bytes, packet, shared, out);
        }
    }

    fn next(&mut self, flow: Flow, bytes: &[u8], packet: PacketRef, shared: &mut Decryption, out: Out<'_>) {
        match &mut self.waiting {
            None => self.stream(flow, bytes, packet, shared, out),
            Some(waiting) => {
                waiting.push(Waiting { flow, bytes: bytes.to_vec(), packet });
                let size: usize = waiting.iter().map(|waiting| waiting.bytes.len()).sum();
                self.look_again(size > MAX_WAITING, shared, out);
            }
        }
    }

    /// Processes a gap: the next `length` bytes of a direction are missing.
    pub fn gap(&mut self, flow: Flow, length: u64) {
        // Without the secrets, what follows could not be put in order.
        if self.waiting.take().is_some() {
            self.sides.iter_mut().for_each(Side::close);
        }
        let side = &mut self.sides[flow];
        side.received += length;
        if !matches!(side.phase, Phase::Opaque) {
            *side.missing.get_or_insert(0) += side.pending.len() as u64 + length;
            side.pending.clear();
            side.pending_packets.clear();
            side.messages.clear();
            side.is_aligned = false;
        }
    }

    /// Processes the end of a direction.
    pub fn end(&mut self, flow: Flow, shared: &mut Decryption, out: Out<'_>) {
        self.catch_up(shared, out);
        self.look_again(true, shared, out);
        // The missing records can have had all the data of this direction.
        let has_data = self.has_data();
        let side = &mut self.sides[flow];
        if side.missing.take().is_some() && has_data {
            out(Event::Gap { flow, length: None });
        }
        if let Some((record, _)) = side.failed {
            self.give_up(flow, record, &shared.log, out);
        }
    }

    /// Processes the end of the connection.
    pub fn finish(&mut self, shared: &mut Decryption, out: Out<'_>) {
        self.end(Flow::Forward, shared, out);
        self.end(Flow::Backward, shared, out);
        if matches!(self.parameters.version, 0 | TLS_1_3) {
            self.search.report(&shared.log);
        }
        if self.has_server_hello || self.sides.iter().all(|side| side.received > 0) {
            if !self.has_server_hello && !self.is_established && self.reason.is_none() {
                self.reason = Some(Reason::Incomplete);
            }
            self.establish(out);
        }
    }

    /// Looks for secrets that were missing. If `is_last`, they are no longer waited for.
    pub(crate) fn look_again(&mut self, is_last: bool, shared: &mut Decryption, out: Out<'_>) {
        if self.waiting.is_none() {
            return;
        }
        shared.log.refresh();
        if !self.has_secrets(&shared.log) && !is_last {
            return;
        }
        self.may_wait = !is_last;
        let waiting = self.waiting.take().unwrap_or_default();
        if self.parameters.version == TLS_1_3 {
            self.begin_encryption(shared, out);
        }
        for Waiting { flow, bytes, packet } in waiting {
            self.stream(flow, &bytes, packet, shared, out);
        }
    }

    fn stream(&mut self, flow: Flow, bytes: &[u8], packet: PacketRef, shared: &mut Decryption, out: Out<'_>) {
        let mut rest = bytes;
        let mut found;
        while !rest.is_empty() {
            if let Some(waiting) = &mut self.waiting {
                return waiting.push(Waiting { flow, bytes: rest.to_vec(), packet });
            }
            let side = &mut self.sides[flow];
            if matches!(side.phase, Phase::Opaque) {
                return;
            }
            if !side.is_aligned {
                match self.align(flow, rest, packet, shared, out) {
                    Some(after) => found = after,
                    None => return,
                }
                rest = &found;
                continue;
            }
            if side.pending.is_empty()
                && let Some((header, body)) = rest.split_first_chunk::<HEADER>()
                && let Some(length) = side.body_length(header)
                && let Some((body, after)) = body.split_at_checked(length)
            {
                self.record(flow, &Record { header, body, before: None, packet }, shared, out);
                rest = after;
                continue;
            }
            if side.pending.capacity() == 0 {
                side.pending = std::mem::take(&mut shared.spare);
            }
            let wanted = match side.pending.first_chunk() {
                None => HEADER,
                Some(header) => match side.body_length(header) {
                    Some(length) => HEADER + length,
                    None => {
                        // Not TLS, or the stream is corrupt.
                        side.is_aligned = false;
                        side.pending_packets.clear();
                        side.missing.get_or_insert(0);
                        continue;
                    }
                },
            };
            let (own, after) = rest.split_at((wanted - side.pending.len()).min(rest.len()));
            side.pending.extend_from_slice(own);
            rest = after;
            if side.pending.len() == wanted && wanted > HEADER {
                let mut record = std::mem::take(&mut side.pending);
                if let Some((header, body)) = record.split_first_chunk() {
                    self.record(flow, &Record { header, body, before: None, packet }, shared, out);
                }
                record.clear();
                shared.spare = record;
                self.sides[flow].pending_packets.clear();
            } else if rest.is_empty() {
                side.pending_packets.add(packet.number);
            }
        }
    }

    /// Searches for the next record after a gap. Returns the bytes after it.
    fn align(
        &mut self,
        flow: Flow,
        bytes: &[u8],
        packet: PacketRef,
        shared: &mut Decryption,
        out: Out<'_>,
    ) -> Option<Vec<u8>> {
        let mut buffer = std::mem::take(&mut self.sides[flow].pending);
        buffer.extend_from_slice(bytes);
        let mut at = 0;
        while let Some((header, rest)) = buffer[at..].split_first_chunk::<HEADER>() {
            let side = &mut self.sides[flow];
            if let Some(length) = side.body_length(header) {
                let Some((body, after)) = rest.split_at_checked(length) else { break };
                let is_record = match side.phase {
                    // Another record must follow.
                    Phase::Plain => {
                        after.is_empty()
                            || after.first_chunk().is_some_and(|next| side.body_length(next).is_some())
                    }
                    _ => true,
                };
                let missing = side.missing.unwrap_or(0);
                side.missing = Some(missing + at as u64);
                let record = Record { header, body, before: Some(&buffer[..at]), packet };
                if is_record && self.open(flow, &record, shared, out) {
                    self.sides[flow].is_aligned = true;
                    let end = at + HEADER + length;
                    return Some(buffer.split_off(end));
                }
                self.sides[flow].missing = Some(missing);
            }
            at += 1;
        }
        buffer.drain(..at);
        let side = &mut self.sides[flow];
        side.missing = Some(side.missing.unwrap_or(0) + at as u64);
        side.pending = buffer;
        None
    }

    /// Processes a complete record.
    fn record(&mut self, flow: Flow, record: &Record<'_>, shared: &mut Decryption, out: Out<'_>) {
        self.sides[flow].records += 1;
        if self.open(flow, record, shared, out) {
            return;
        }
        // Without their secret, early data cannot be read.
        let is_early = self.has_early_data && self.client == Some(flow);
        let side = &mut self.sides[flow];
        // All secrets have been tried.
        let most = if matches!(side.phase, Phase::Joined) { 1 } else { MAX_FAILED };
        if is_early && !side.has_opened {
            return;
        }
        if let Phase::Sealed(protection, _) = &mut side.phase {
            protection.skip(record.body);
        }
        *side.missing.get_or_insert(0) += (HEADER + record.body.len()) as u64;
        let (first, count) = side.failed.unwrap_or((side.records, 0));
        side.failed = Some((first, count + 1));
        if count + 1 >= most {
            self.give_up(flow, first, &shared.log, out);
        }
    }

    /// Reads a record if it is authentic. Otherwise changes nothing and returns `false`.
    fn open(&mut self, flow: Flow, record: &Record<'_>, shared: &mut Decryption, out: Out<'_>) -> bool {
        let Record { header, body, packet, .. } = *record;
        let side = &mut self.sides[flow];
        match &side.phase {
            Phase::Opaque => return true,
            // Not encrypted in TLS 1.3, and without a sequence number.
            _ if header[0] == CHANGE_CIPHER_SPEC && self.parameters.version == TLS_1_3 => return true,
            // The handshake has not ended yet.
            Phase::Joined if header[0] == CHANGE_CIPHER_SPEC => return true,
            Phase::Plain if header[0] != APPLICATION_DATA => {
                side.missing = None;
                self.content(flow, header[0], body, packet, shared, out);
                return true;
            }
            _ => {}
        }
        let mut plain = std::mem::take(&mut shared.plain);
        plain.resize(MAX_BODY, 0);
        let opened = self.unseal(&mut Attempt { flow, record, plain: &mut plain, shared });
        if let Some(opened) = &opened {
            self.proceed(flow, opened, out);
            let Content { kind, length, .. } = opened.content;
            self.content(flow, kind, &plain[..length], packet, shared, out);
        }
        shared.plain = plain;
        let is_plain_alert = opened.is_none() && header[0] == ALERT && body.len() == 2;
        if is_plain_alert {
            self.sides[flow].alert = Alert::parse(body);
        }
        opened.is_some() || is_plain_alert
    }

    /// Decrypts a record.
    fn unseal(&mut self, attempt: &mut Attempt<'_, '_>) -> Option<Opened> {
        let side = &mut self.sides[attempt.flow];
        let next = side.sequence;
        if let Phase::Sealed(protection, _) = &mut side.phase {
            let Some(missing) = side.missing else {
                let opened = protection.open(next, attempt.record.header, attempt.record.body, attempt.plain);
                return match opened {
                    Some(content) => Some(Opened { sequence: next, content, lost: Some(0) }),
                    None => self.try_other_keys(attempt),
                };
            };
            let most = (missing / MIN_RECORD + 1).min(MAX_LOST);
            if let Some((sequence, content)) = attempt.search(protection, next, most) {
                // Lost records can be padded, too.
                let overhead = protection.overhead().filter(|_| !side.has_padding && side.has_data);
                let lost = overhead
                    .and_then(|overhead| missing.checked_sub((sequence - next).checked_mul(overhead)?));
                return Some(Opened { sequence, content, lost });
            }
        }
        self.try_other_keys(attempt)
    }

    /// Updates the state of a direction after a record was decrypted.
    fn proceed(&mut self, flow: Flow, opened: &Opened, out: Out<'_>) {
        let client = self.client.unwrap_or(self.presumed_client);
        let side = &mut self.sides[flow];
        let is_first = !side.has_data && opened.sequence == 0;
        let is_data = matches!(side.phase, Phase::Sealed(_, Stage::Application));
        if side.missing.take().is_some() && is_data && !is_first {
            out(Event::Gap { flow, length: opened.lost });
        }
        if let Some((record, count)) = side.failed.take().filter(|_| side.has_opened) {
            let by_client = client == flow;
            let reason = Reason::Authentication { by_client, record, count: Some(count) };
            out(Event::Unreadable { client, reason });
        }
        side.sequence = opened.sequence + 1;
        side.has_opened = true;
        side.has_padding |= opened.content.padding > 0;
    }

    /// Processes the content of a record.
    fn content(
        &mut self,
        flow: Flow,
        kind: u8,
        content: &[u8],
        packet: PacketRef,
        shared: &mut Decryption,
        out: Out<'_>,
    ) {
        let side = &mut self.sides[flow];
        match kind {
            APPLICATION_DATA if matches!(side.phase, Phase::Sealed(_, Stage::Early)) => {
                let kept: usize = self.early.iter().map(|(bytes, _)| bytes.len()).sum();
                if kept + content.len() <= shared.log.budget.bytes() / EARLY_PER_BUDGET {
                    self.early.push((content.to_vec(), packet));
                } else {
                    shared.log.budget.report("TLS early data was skipped");
                }
            }
            APPLICATION_DATA => {
                side.has_data = true;
                self.establish(out);
                if !content.is_empty() {
                    let earlier = self.sides[flow].pending_packets.runs();
                    out(Event::Data { flow, bytes: content, packet, earlier, is_aligned: !self.is_joined });
                }
            }
            HANDSHAKE => {
                let mut rest = content;
                while let Some((message, after)) = self.sides[flow].messages.next(rest) {
                    self.message(flow, &message, packet, shared, out);
                    rest = after;
                }
            }
            ALERT => side.alert = Alert::parse(content).or(side.alert),
            CHANGE_CIPHER_SPEC => self.change_cipher(flow, packet, shared, out),
            _ => {}
        }
    }

    /// Reports the parameters of the connection once.
    pub(super) fn establish(&mut self, out: Out<'_>) {
        if !std::mem::replace(&mut self.is_established, true) {
            let client = self.client.unwrap_or(self.presumed_client);
            out(Event::Established { client, parameters: &self.parameters, reason: self.reason.clone() });
        }
    }

    /// Stops reading a direction, since its records are not authentic from this one on.
    fn give_up(&mut self, flow: Flow, record: u64, log: &KeyLog, out: Out<'_>) {
        let side = &mut self.sides[flow];
        let has_opened = side.has_opened;
        side.close();
        side.failed = None;
        let by_client = self.client == Some(flow);
        let random = beginning(&self.client_random);
        let reason = if has_opened {
            Reason::Authentication { by_client, record, count: None }
        } else if !self.has_client_hello() {
            self.search.fail(log);
            Reason::Joined
        } else if !log.has(&self.client_random) {
            Reason::NoSecrets(random)
        } else if self.has_server_hello || self.is_joined {
            Reason::OtherSession(random)
        } else {
            Reason::Incomplete
        };
        if !has_opened && !self.sides.iter().any(|side| side.has_opened) {
            // Neither side can be read.
            for side in &mut self.sides {
                side.close();
                side.failed = None;
            }
        }
        if self.is_established {
            out(Event::Unreadable { client: self.client.unwrap_or(self.presumed_client), reason });
        } else {
            self.reason = Some(reason);
            self.establish(out);
        }
    }
}

/// The part of a client random that is shown.
pub(super) fn beginning(random: &Random) -> [u8; 8] {
    random.first_chunk().copied().unwrap_or_default()
}
