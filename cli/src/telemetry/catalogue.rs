//! Every metric with its kind, unit, labels and help. Both the exported series and the tables of `docs/reference/metrics.md` come
//! from this list.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Counter,
    Gauge,
    Histogram,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Unit {
    Count,
    Seconds,
    Bytes,
}

/// The series that a metric has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Labels {
    /// A single series.
    None,
    /// One for each partition of which the node has a replica.
    Partition,
    /// A label's name and its fixed values, with one series for each value.
    Words(&'static str, &'static [&'static str]),
    /// One for each partition and label value.
    PartitionAndWords(&'static str, &'static [&'static str]),
    /// The label values are not fixed; the code that records the metric registers them.
    Counted(&'static [&'static str]),
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Metric {
    pub(super) name: &'static str,
    pub(super) kind: Kind,
    pub(super) unit: Unit,
    pub(super) labels: Labels,
    pub(super) help: &'static str,
}

/// A group of related metrics.
#[derive(Clone, Copy, Debug)]
pub(super) struct Section {
    /// Its heading in the manual.
    #[cfg_attr(not(test), expect(dead_code, reason = "a test writes the manual"))]
    pub(super) title: &'static str,
    /// Whether standalone gateways export these metrics too.
    pub(super) of_gateways: bool,
    pub(super) metrics: &'static [Metric],
}

macro_rules! labels {
    () => { Labels::None };
    (partition) => { Labels::Partition };
    (partition, $label:ident: $($word:ident)*) => {
        Labels::PartitionAndWords(stringify!($label), &[$(stringify!($word)),*])
    };
    ($label:ident: $($word:ident)*) => { Labels::Words(stringify!($label), &[$(stringify!($word)),*]) };
    (each $($label:ident)*) => { Labels::Counted(&[$(stringify!($label)),*]) };
}

macro_rules! metrics {
    ($($kind:ident $unit:ident $name:ident [$($labels:tt)*] $help:literal)*) => {
        &[$(Metric {
            name: stringify!($name),
            kind: Kind::$kind,
            unit: Unit::$unit,
            labels: labels!($($labels)*),
            help: $help,
        }),*]
    };
}

pub(super) const SECTIONS: &[Section] = &[
    Section {
        title: "Sales",
        of_gateways: false,
        metrics: metrics! {
            Gauge Count grid_seats_held [] "seats on hold in the partitions that the node leads"
            Gauge Count grid_seats_sold [] "seats sold in those partitions"
            Gauge Count grid_seats_sold_price [each currency] "the price of those seats, before wallets, returns and fees"
            Counter Count gateway_doors_total [outcome: let_in refused] "tickets scanned at check-in, by result"
        },
    },
    Section {
        title: "Payments, mails, phones and signals",
        of_gateways: false,
        metrics: metrics! {
            Gauge Seconds grid_outside_trouble_seconds [service: stripe yookassa provider mail signal] "how long the node's requests to an external service have been failing; for webhook receivers (`signal`), the longest; 0 while they succeed"
            Gauge Count grid_errands_open [partition] "open outbox jobs, such as payments in progress; on the leader and its followers"
            Gauge Count grid_errands_stuck [kind: payment refund receipt payout mail phone signal unknown] "outbox jobs that have been failing on the node for over a minute"
            Gauge Count grid_errands_given_up [partition] "outbox jobs that are no longer retried"
            Counter Count grid_mails_total [outcome: sent refused] "emails that the mail server accepted or rejected"
            Gauge Count grid_mails_waiting [] "emails that the node has yet to send"
            Counter Count grid_signals_total [outcome: taken refused] "outgoing webhooks that were accepted, or dropped after three days"
            Gauge Count grid_signals_waiting [] "outgoing webhooks that the node has yet to send, at most one per receiver"
        },
    },
    Section {
        title: "Deployed units",
        of_gateways: false,
        metrics: metrics! {
            Gauge Count grid_unit_version [each partition unit] "the unit's active version; 0 before its first activation and during its removal"
            Gauge Count grid_unit_entities [each partition unit] "entities that have a value or a timer"
            Gauge Bytes grid_unit_bytes [each partition unit] "the logical size of those entities; the limit is 128 MiB in each partition"
            Gauge Count grid_unit_unmigrated_entities [each partition unit] "entities that still need a migration"
            Gauge Count grid_unit_timers [each partition unit] "timers that have not fired yet"
            Gauge Count grid_unit_waiting_messages [each partition unit] "received messages that wait for their handler"
            Gauge Count grid_unit_failed_tasks [each partition unit] "timers and messages whose handlers failed; they wait for a deployment or an operator"
            Gauge Count grid_unit_waiting_webhooks [each partition unit] "webhooks that are not delivered yet"
        },
    },
    Section {
        title: "Writes",
        of_gateways: false,
        metrics: metrics! {
            Histogram Seconds grid_queue_seconds [] "a command's wait for its log entry, the longest of each"
            Histogram Seconds grid_queue_delay_seconds [] "the wait in the queue alone, which drives load shedding"
            Histogram Seconds grid_commit_seconds [] "an entry from its proposal to the reply: replicated, synced by a majority, applied"
            Histogram Seconds grid_replicate_seconds [] "an entry from the leader to one follower and back"
            Histogram Seconds grid_apply_seconds [] "applying one entry, on every replica"
            Histogram Count grid_entry_commands [] "commands in an entry"
            Gauge Count grid_utilisation_ratio [] "the share of time in which the node's threads were busy; it controls batching"
            Histogram Count grid_wal_batch_records [] "records that one sync of the log has stored"
            Gauge Count grid_proposal_queue_commands [partition] "commands that wait for an entry"
            Gauge Bytes grid_proposal_queue_bytes [partition] "the size of those commands"
            Gauge Count grid_entries_in_flight [partition] "entries on their way to the followers"
            Counter Count grid_overloaded_total [reason: queue bytes delay disk backlog clock] "rejected commands: the queue is full or too slow, the disk is full, the database is too far behind, or the time is unknown"
            Gauge Count grid_remembered_commands [partition] "idempotency records"
            Gauge Bytes grid_remembered_bytes [partition] "the memory of the idempotency records"
            Gauge Bytes grid_feed_bytes [partition] "the memory of the change feed"
            Gauge Count grid_entity_budget_used_ratio [partition] "on the leader: the share of its byte budget that the fullest entity has used; 1 is full"
            Counter Count grid_deferred_commands_total [] "commands that did not fit into the work budget of their log entry, and were sent again"
            Gauge Count grid_letters_waiting [partition] "cross-partition messages not yet acknowledged, such as transfers"
            Counter Count grid_queries_total [] "queries to the node's replicas"
            Counter Count grid_query_batches_total [] "requests that queried several of the node's partitions at once, for lists"
        },
    },
    Section {
        title: "Replicas",
        of_gateways: false,
        metrics: metrics! {
            Gauge Count grid_replica_leader [partition] "1 where the node leads and has a quorum"
            Gauge Count grid_replica_has_leader [partition] "1 while the replica has a working leader; 0 a few seconds after the quorum is lost"
            Gauge Count grid_partition_reachable_replicas [each partition] "for every partition of the grid, the nodes with a replica that this node reaches, itself included"
            Gauge Count grid_replica_term [partition] "the Raft term"
            Gauge Count grid_replica_log_index [partition] "the last entry of its log"
            Gauge Count grid_replica_applied_index [partition] "the last entry that it has applied"
            Gauge Count grid_replica_pumped_index [partition] "the last entry that the database has"
            Gauge Count grid_replica_learners [partition] "learners: replicas that are being added"
            Gauge Count grid_replica_stopped [partition] "1 if the replica stopped at an entry that it cannot apply or store"
            Gauge Count grid_replica_diverged [partition] "1 where its state is not that of the others"
            Gauge Count grid_replication_lag_entries [each partition node] "on the leader, how many entries a follower is behind"
            Counter Count grid_leader_changes_total [] "changes of leaders that the node has seen"
            Histogram Seconds grid_leaderless_seconds [] "how long each leader change left a partition without a leader"
            Counter Count grid_leaderships_handed_over_total [] "leaderships given away before a stop"
            Counter Count grid_divergences_total [] "replicas whose state was found to differ"
            Histogram Seconds grid_rebuild_seconds [] "rebuilding a replica from the leader"
            Histogram Seconds grid_snapshot_seconds [] "taking a snapshot"
            Gauge Bytes grid_snapshot_bytes [partition] "the size of the newest snapshot"
            Gauge Count grid_snapshot_failing [partition] "1 if the latest snapshot could not be written or read back"
            Histogram Seconds grid_snapshot_transfer_seconds [] "sending a snapshot to another node"
            Counter Bytes grid_snapshot_sent_bytes_total [] "snapshot bytes sent"
            Gauge Count grid_cluster_map_epoch [] "the version of the cluster map"
            Gauge Seconds grid_moving_seconds [] "how long the present move of a replica has taken; 0 without one"
            Counter Count grid_feed_replays_total [] "readers of changes that needed the log, not memory"
        },
    },
    Section {
        title: "Log, disk and network",
        of_gateways: false,
        metrics: metrics! {
            Histogram Seconds grid_wal_fsync_seconds [] "syncs of the log"
            Gauge Seconds grid_wal_slowest_fsync_seconds [] "the slowest of the last seconds"
            Gauge Seconds grid_wal_usual_fsync_seconds [] "their median; 0 while there were few"
            Gauge Bytes grid_wal_bytes [] "the log's files"
            Gauge Count grid_wal_segments [] "the number of those files"
            Counter Bytes grid_wal_bytes_total [] "bytes written to the log"
            Gauge Count grid_wal_writable [] "0 while the log fails or has no room: the node takes no commands"
            Gauge Count grid_wal_pinning_partition [] "the partition that keeps the oldest file, or -1"
            Gauge Bytes grid_disk_free_bytes [] "room on the node's disk"
            Gauge Bytes grid_disk_bytes [] "its size"
            Gauge Count grid_disk_fit_to_lead [] "0 while it is full or slow, so that other nodes lead"
            Counter Count grid_leaderships_moved_off_disk_total [] "leaderships given away for that"
            Gauge Count grid_scrub_passes [] "how often all stored files were read again"
            Gauge Bytes grid_scrub_checked_bytes [] "bytes read by those passes"
            Counter Count grid_scrub_damaged_total [kind: log snapshot] "files that were found damaged"
            Gauge Count grid_scrub_damaged_files [] "those that are not repaired"
            Gauge Seconds grid_clock_off_seconds [] "the machine's clock against the grid's time"
            Gauge Count grid_peers_unreachable [] "nodes that this one does not reach"
            Counter Count grid_transport_disconnects_total [] "connections to other nodes that were cut"
            Counter Count grid_transport_refused_total [reason: version grid_id wrong_node unknown_node fingerprint incarnation removed certificate plaintext malformed other too_many garbage incomplete timeout forbidden_to_gateways] "connections of nodes and gateways that were refused"
            Counter Count grid_transport_stream_resets_total [] "requests between nodes that were broken off"
            Gauge Seconds grid_uptime_seconds [] "since the node's start"
            Gauge Seconds grid_start_seconds [phase: log replicas] "the duration of the start: reading the log, restoring replicas"
            Gauge Count grid_start_replayed_entries [] "entries replayed at the start"
        },
    },
    Section {
        title: "Database",
        of_gateways: false,
        metrics: metrics! {
            Gauge Count pump_lag_entries [partition] "on the leader, entries that the database does not have yet"
            Gauge Bytes pump_lag_bytes [partition] "the size of those entries"
            Gauge Seconds pump_lag_seconds [partition] "the age of the oldest change that was read and not written"
            Gauge Bytes grid_backlog_bytes [] "log that the node keeps for the database"
            Gauge Bytes grid_backlog_drained_bytes_per_second [] "how fast it drains"
            Gauge Count grid_backlog_slows [] "1 while new work is slowed or refused for it"
            Counter Count grid_backlog_delayed_total [] "commands that were slowed"
            Histogram Seconds pump_flush_seconds [partition] "SQL transactions"
            Histogram Count pump_flush_rows [partition] "rows in one"
            Counter Count pump_retries_total [partition] "transactions that were tried again"
            Counter Count pump_dead_letters_total [partition] "changes that the database rejected"
            Gauge Count pump_parked_changes [partition] "on the leader, dead-lettered changes that wait for an operator"
            Gauge Count pump_paused [partition] "1 while an operator has paused the pump"
            Counter Count pump_missing_rows_total [partition] "rows that were to be changed and were not there"
            Counter Count pump_fence_total [partition, outcome: equal ahead behind] "the database's checkpoint against the expected one, each time a leader began to write"
            Counter Count pump_archived_states_total [partition] "states that were archived"
            Counter Count pump_archive_gaps_total [partition] "gaps in the archive"
            Counter Count pump_audit_roots_total [partition] "signed roots of the audit trail"
            Counter Count pump_served_hours_dropped_total [] "hours that the service-level report lacks"
            Gauge Seconds pump_export_lag_seconds [partition] "on the leader, the time since the JetStream stream was last known to be complete"
            Counter Count pump_export_events_total [partition] "events that the exporter has published"
            Counter Count pump_export_retries_total [partition] "errors after which the exporter resumed from the stream"
            Counter Count pump_export_gaps_total [partition] "ranges of the log whose events could not be exported"
        },
    },
    Section {
        title: "Gateways",
        of_gateways: true,
        metrics: metrics! {
            Counter Count gateway_requests_total [each type code] "requests; `http_operator` are operators, probes and metrics"
            Histogram Seconds gateway_request_seconds [each type] "how long they took"
            Counter Count grid_unit_calls_total [each unit kind outcome] "calls to deployed units through this gateway: `command` or `query`, and `ok`, `rejected`, `failed` or `busy`"
            Counter Count grid_unit_fuel_total [each unit] "the fuel of those calls, without timers and messages"
            Gauge Count gateway_connections [] "clients that are connected"
            Counter Count gateway_refused_connections_total [] "connections rejected at the connection limit"
            Counter Count gateway_slow_disconnects_total [] "clients disconnected for reading too slowly"
            Counter Count gateway_feed_changes_total [] "change events that the gateway received from the partitions"
            Counter Count gateway_cache_hits_total [] "queries with `read=stale` that the gateway answered from its cache"
            Counter Count grid_spans_total [outcome: exported dropped] "spans of traced requests, by whether the collector got them"
            Counter Count gateway_deliveries_total [] "events handed out, each counted for every subscriber"
            Gauge Count gateway_waiting_events [] "events that wait for slow clients"
            Counter Count gateway_merged_deliveries_total [] "seat updates left out for them"
            Counter Count gateway_resumes_total [from: gateway grid snapshot] "resumed subscriptions, by the source of the missed events"
            Counter Count gateway_limited_total [each by what] "requests rejected by a limit per address or user"
            Counter Count gateway_handshakes_displaced_total [] "new connections that gave way to others"
            Counter Count gateway_identity_refused_total [reason: malformed algorithm unknown_key signature expired not_yet_valid issuer audience claims life_too_long revoked ticket keys_away] "rejected tokens"
            Counter Count gateway_identity_key_fetches_total [result: ok failed] "fetches of the identity provider's keys"
            Counter Count gateway_admin_refused_total [reason: no_token wrong_token] "requests for operators' addresses without the admin token"
            Counter Count gateway_tls_handshakes_failed_total [] "clients that speak TLS and could not agree on it"
            Counter Count gateway_tls_reloads_total [] "certificates that were replaced while it ran"
            Counter Count gateway_tls_reloads_failed_total [] "certificates that could not be used; the old one stays"
            Counter Count gateway_ticket_characters_missing_total [] "characters on tickets that no font here has"
            Counter Count gateway_purchase_notes_lost_total [] "purchase log records dropped for lack of room"
        },
    },
    Section {
        title: "Processes",
        of_gateways: true,
        metrics: metrics! {
            Gauge Count grid_build_info [each version] "always 1; the label has the version"
            Gauge Seconds grid_certificate_seconds [each certificate] "until a certificate ends: the `node`'s for other nodes, their `ca`'s, the `gateway`'s for clients; only those that there are"
            Gauge Bytes grid_purchase_log_bytes [] "purchase log records that wait for the database"
            Gauge Count grid_purchase_log_files [] "the files with those records"
            Gauge Count process_open_fds [] "files and connections that are open"
            Gauge Count process_max_fds [] "the limit on open files"
            Gauge Bytes process_resident_memory_bytes [] "memory in use"
        },
    },
];

pub(super) fn all() -> impl Iterator<Item = &'static Metric> {
    SECTIONS.iter().flat_map(|section| section.metrics)
}
