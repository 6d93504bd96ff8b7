//! What commit 0be84552 added to the documented API of the library. The compiler checks it.
#![expect(dead_code, reason = "it only has to compile")]

use kdissect::statistics::*;

fn methods(identity: &ConnectionIdentity, certificate: &ClientCertificate) {
    let _: [Option<&str>; 2] = [identity.subject(), certificate.subject()];
    let _: bool = identity.is_anonymous();
    let _ = [
        ClientCertificate::NotRequested,
        ClientCertificate::Missing,
        ClientCertificate::Shown(String::new()),
        ClientCertificate::Expired(String::new()),
    ];
}

fn tables(leaders: Vec<Row<Partition, LeaderCounts>>, followers: Vec<Row<Partition, FollowerCounts>>) {
    let _ = [TableKind::Leader, TableKind::Follower];
    let _ = [Table::Leaders(leaders), Table::Followers(followers)];
    fields! {
        ClientProfile { release: Option<String>, software: Option<Software> }
        ConnectionCounts { identity: ConnectionIdentity, tcp_phase: Option<Phase>, tls_phase: Option<Phase>,
            login_phase: Option<Phase>, work_phase: Option<Phase>, idle_at_end: Option<i64>,
            most_in_flight: u32, unanswered: u64, session_lifetime_ms: Option<i64> }
        ConnectionIdentity { has_proxy_header: bool, has_tls: Option<bool>, offered_tls_version: Option<u16>,
            server_name: Option<String>, certificate: Option<ClientCertificate>, mechanism: Option<String>,
            user: Option<String>, software: Option<String> }
        FollowerCounts { cluster: Option<String>, node: Option<i32>, leader: Option<i32>,
            position: Option<i64>, lag: Option<u64>, behind: Option<i64>, stalled: Option<i64>, records: u64,
            bytes: u64, duration: Option<i64> }
        LeaderCounts { cluster: Option<String>, since_start: Option<i64>, message: Option<u64>,
            leader: Option<i32>, epoch: Option<i32>, replicas: Vec<Replica>, is_unclean: bool,
            truncated_to: Option<i64>, lost: OffsetRanges, periods: u64, omitted_periods: u32 }
        LedgerCounts { lost: u64 }
        Phase { start: i64, length: i64, at_broker: Option<i64>, is_complete: bool }
        Replica { node: i32, rack: Option<String>, is_in_sync: bool, is_offline: bool, is_being_added: bool,
            is_being_removed: bool }
    }
}
