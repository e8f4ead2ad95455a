//! The platform's metrics, each with its kind, unit, labels and help. Both the exported series and the tables of
//! `docs/reference/metrics.md` come from this list, and from the applications' own.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Counter,
    Gauge,
    Histogram,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unit {
    Count,
    Seconds,
    Bytes,
}

/// The series that a metric has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Labels {
    /// A single series.
    None,
    /// One for each partition of which the node has a replica.
    Partition,
    /// A label's name and its fixed values, with one series for each value.
    Values(&'static str, &'static [&'static str]),
    /// One for each partition and label value.
    PartitionAndValues(&'static str, &'static [&'static str]),
    /// The label values are not fixed; the code that records the metric registers them.
    Counted(&'static [&'static str]),
}

#[derive(Clone, Copy, Debug)]
pub struct Metric {
    pub name: &'static str,
    pub kind: Kind,
    pub unit: Unit,
    pub labels: Labels,
    pub help: &'static str,
}

/// A group of related metrics.
#[derive(Clone, Copy, Debug)]
pub struct Section {
    /// Its heading in the manual.
    pub title: &'static str,
    /// Whether standalone gateways export these metrics too.
    pub on_standalone_gateways: bool,
    pub metrics: &'static [Metric],
}

/// Declares metrics, each as: kind, unit, name, labels in brackets, help.
#[macro_export]
macro_rules! metric_list {
    (@labels) => { Labels::None };
    (@labels partition) => { Labels::Partition };
    (@labels partition, $label:ident: $($word:ident)*) => {
        Labels::PartitionAndValues(stringify!($label), &[$(stringify!($word)),*])
    };
    (@labels $label:ident: $($word:ident)*) => { Labels::Values(stringify!($label), &[$(stringify!($word)),*]) };
    (@labels each $($label:ident)*) => { Labels::Counted(&[$(stringify!($label)),*]) };
    ($($kind:ident $unit:ident $name:ident [$($labels:tt)*] $help:literal)*) => {
        &[$(Metric {
            name: stringify!($name),
            kind: Kind::$kind,
            unit: Unit::$unit,
            labels: $crate::metric_list!(@labels $($labels)*),
            help: $help,
        }),*]
    };
}

pub const SECTIONS: &[Section] = &[
    Section {
        title: "Outbox and external services",
        on_standalone_gateways: false,
        metrics: metric_list! {
            Gauge Seconds grid_outside_trouble_seconds [each service] "duration of an external service's current outage, or 0; for webhook receivers (`signal`), the longest"
            Gauge Count grid_errands_open [partition] "open outbox jobs; on the leader and its followers"
            Gauge Count grid_errands_stuck [each kind] "outbox jobs that have been failing on the node for over a minute"
            Gauge Count grid_errands_given_up [partition] "failed outbox jobs, no longer retried"
            Counter Count grid_signals_total [outcome: taken refused] "outgoing webhooks that were accepted, or dropped after three days"
            Gauge Count grid_signals_waiting [] "outgoing webhooks queued on the node, at most one per receiver"
        },
    },
    Section {
        title: "Spaces",
        on_standalone_gateways: false,
        metrics: metric_list! {
            Gauge Count grid_space_entries [each partition space] "stored entries, with expired ones that are not removed yet"
            Gauge Count grid_space_waiting_entries [each partition space] "entries that any take can get: a queue's depth"
            Gauge Count grid_space_delayed_entries [each partition space] "entries whose delay has not ended"
            Gauge Count grid_space_leased_entries [each partition space] "entries that are taken under a lease"
            Gauge Count grid_space_dead_entries [each partition space] "jobs that have used up their attempts"
            Gauge Bytes grid_space_bytes [each partition space] "logical size of the space"
            Gauge Bytes grid_space_budget_bytes [each partition space] "the limit of `grid_space_bytes`, which `grid space limits` sets"
            Gauge Count grid_space_unfilled_indexes [each partition space] "new indexes that are not usable yet"
            Gauge Count grid_space_unindexed_entries [each partition space] "entries that an index lacks"
        },
    },
    Section {
        title: "Deployed units",
        on_standalone_gateways: false,
        metrics: metric_list! {
            Gauge Count grid_unit_version [each partition unit] "the unit's active version; 0 before its first activation and during its removal"
            Gauge Count grid_unit_entities [each partition unit] "entities that have a value or a timer"
            Gauge Bytes grid_unit_bytes [each partition unit] "logical size of the unit's entities"
            Gauge Count grid_unit_unmigrated_entities [each partition unit] "entities that still need a migration"
            Gauge Count grid_unit_timers [each partition unit] "pending timers"
            Gauge Count grid_unit_waiting_messages [each partition unit] "received messages that wait for their handler"
            Gauge Count grid_unit_failed_tasks [each partition unit] "failed timers, messages and webhooks; they wait for a deployment or an operator"
            Gauge Count grid_unit_overdue_requests [each partition unit] "requests that got `unknown`, and still lack a final answer"
            Gauge Count grid_unit_waiting_webhooks [each partition unit] "undelivered webhooks"
            Gauge Bytes grid_unit_budget_bytes [each partition unit] "the limit of `grid_unit_bytes`, which `grid unit limits` sets"
            Gauge Count grid_unit_unmigrated_rows [each partition unit] "rows that still need a row migration"
            Gauge Count grid_unit_deleting_rows [each partition unit] "rows of deleted entities that are not freed yet"
            Gauge Count grid_unit_open_requests [each partition unit] "requests to entities and services that wait for their answers"
            Gauge Count grid_unit_unfilled_indexes [each partition unit] "new indexes that are not usable yet"
            Gauge Count grid_unit_unindexed_rows [each partition unit] "rows that an index lacks, because a field is too long, a list or an object"
        },
    },
    Section {
        title: "Writes",
        on_standalone_gateways: false,
        metrics: metric_list! {
            Histogram Seconds grid_queue_seconds [] "time that each log entry's oldest command waited to be proposed"
            Histogram Seconds grid_queue_delay_seconds [] "time in the proposal queue alone; drives load shedding"
            Histogram Seconds grid_commit_seconds [] "time from an entry's proposal to the reply, including replication, quorum fsync and apply"
            Histogram Seconds grid_replicate_seconds [] "replication round trip to one follower"
            Histogram Seconds grid_apply_seconds [] "time to apply one entry, on every replica"
            Histogram Count grid_entry_commands [] "commands per log entry"
            Gauge Count grid_utilisation_ratio [] "utilisation of the node's threads; controls batching"
            Histogram Count grid_wal_batch_records [] "log records per fsync"
            Gauge Count grid_proposal_queue_commands [partition] "commands in the proposal queue"
            Gauge Bytes grid_proposal_queue_bytes [partition] "size of the proposal queue"
            Gauge Count grid_entries_in_flight [partition] "entries being replicated"
            Counter Count grid_overloaded_total [reason: queue bytes delay disk backlog clock] "rejected commands: the queue is full or too slow, the disk is full, the database is too far behind, or the time is unknown"
            Gauge Count grid_remembered_commands [partition] "idempotency records"
            Gauge Bytes grid_remembered_bytes [partition] "memory used by idempotency records"
            Gauge Bytes grid_feed_bytes [partition] "memory used by the change feed"
            Gauge Count grid_entity_budget_used_ratio [partition] "on the leader, the highest byte budget usage of any entity; 1 is full"
            Counter Count grid_deferred_commands_total [] "commands resubmitted because their log entry's work budget was exhausted"
            Gauge Count grid_letters_waiting [partition] "cross-partition messages not yet acknowledged, such as transfers"
            Counter Count grid_queries_total [] "queries to the node's replicas"
            Counter Count grid_query_batches_total [] "requests that queried several of the node's partitions at once, for lists"
        },
    },
    Section {
        title: "Replicas",
        on_standalone_gateways: false,
        metrics: metric_list! {
            Gauge Count grid_replica_leader [partition] "1 if the node leads and has a quorum"
            Gauge Count grid_replica_has_leader [partition] "1 while the replica has a working leader; 0 a few seconds after the quorum is lost"
            Gauge Count grid_partition_reachable_replicas [each partition] "replicas that this node can reach, including its own; exported for every partition"
            Gauge Count grid_replica_term [partition] "the Raft term"
            Gauge Count grid_replica_log_index [partition] "index of the last log entry"
            Gauge Count grid_replica_applied_index [partition] "index of the last applied entry"
            Gauge Count grid_replica_pumped_index [partition] "index of the last entry written to SQL"
            Gauge Count grid_replica_learners [partition] "learners: replicas that are being added"
            Gauge Count grid_replica_stopped [partition] "1 if the replica stopped at an entry that it cannot apply or store"
            Gauge Count grid_replica_halted [each partition entry step] "1 while the replica is halted at a log entry whose step panics"
            Gauge Count grid_replica_unloaded [partition] "1 while the replica's state is being loaded, or does not fit into memory"
            Gauge Bytes grid_replica_memory_bytes [partition] "an estimate of the replica's memory"
            Gauge Bytes grid_memory_used_bytes [] "memory that the node has allocated"
            Gauge Bytes grid_memory_limit_bytes [] "the node's memory limit"
            Gauge Count grid_memory_warning [] "1 while the node's memory is nearly full, or full"
            Gauge Count grid_memory_full [] "1 while the node's memory is full, so that its partitions reject growth"
            Gauge Count grid_replica_diverged [partition] "1 if the replica's state differs from its peers'"
            Gauge Count grid_replication_lag_entries [each partition node] "on the leader, how many entries a follower is behind"
            Counter Count grid_leader_changes_total [] "leader changes seen by the node"
            Histogram Seconds grid_leaderless_seconds [] "time without a leader, per leader change"
            Counter Count grid_leaderships_handed_over_total [] "leadership transfers before a shutdown"
            Counter Count grid_divergences_total [] "diverged replicas detected"
            Histogram Seconds grid_rebuild_seconds [] "time to rebuild a replica from the leader"
            Histogram Seconds grid_snapshot_seconds [] "time to take a snapshot"
            Gauge Bytes grid_snapshot_bytes [partition] "the size of the newest snapshot"
            Gauge Count grid_snapshot_failing [partition] "1 if the latest snapshot could not be written or read back"
            Histogram Seconds grid_snapshot_transfer_seconds [] "time to send a snapshot to another node"
            Counter Bytes grid_snapshot_sent_bytes_total [] "snapshot bytes sent"
            Gauge Count grid_cluster_map_epoch [] "the version of the cluster map"
            Gauge Seconds grid_moving_seconds [] "duration of the current replica move, or 0"
            Counter Count grid_feed_replays_total [] "change feed reads that had to replay the log"
        },
    },
    Section {
        title: "Log, disk and network",
        on_standalone_gateways: false,
        metrics: metric_list! {
            Histogram Seconds grid_wal_fsync_seconds [] "fsync latency of the write-ahead log"
            Gauge Seconds grid_wal_slowest_fsync_seconds [] "slowest fsync of the last few seconds"
            Gauge Seconds grid_wal_usual_fsync_seconds [] "median of recent fsyncs; 0 until there are enough samples"
            Gauge Bytes grid_wal_bytes [] "size of the log on disk"
            Gauge Count grid_wal_segments [] "log segment files"
            Counter Bytes grid_wal_bytes_total [] "bytes written to the log"
            Gauge Count grid_wal_writable [] "0 while the log is failing or full, and the node rejects commands"
            Gauge Count grid_wal_pinning_partition [] "the partition that prevents deleting the oldest segment, or -1"
            Gauge Bytes grid_disk_free_bytes [] "free disk space"
            Gauge Bytes grid_disk_bytes [] "disk capacity"
            Gauge Count grid_disk_fit_to_lead [] "0 while the disk is too full or slow for a leader"
            Counter Count grid_leaderships_moved_off_disk_total [] "leadership transfers caused by a full or slow disk"
            Gauge Count grid_scrub_passes [] "scrub passes, each verifying all stored files"
            Gauge Bytes grid_scrub_checked_bytes [] "bytes verified by scrubbing"
            Counter Count grid_scrub_damaged_total [kind: log snapshot] "damaged files found"
            Gauge Count grid_scrub_damaged_files [] "damaged files not yet repaired"
            Gauge Seconds grid_backup_age_seconds [] "age of the grid's newest scheduled backup, or of the schedule until there is one"
            Gauge Seconds grid_backup_interval_seconds [] "`backup.interval_s`; 0 without a schedule"
            Gauge Seconds grid_clock_off_seconds [] "offset of the machine's clock from the grid's time"
            Gauge Count grid_peers_unreachable [] "peers that the node cannot reach"
            Gauge Count grid_peer_link_up [each peer] "1 if the peer has answered within about a second"
            Gauge Seconds grid_peer_round_trip_seconds [each peer] "median of the recent round trips; 0 while the link is down"
            Counter Count grid_forwarded_requests_total [] "requests that the node passed on for a process whose own link is broken"
            Counter Count grid_transport_disconnects_total [] "peer connections lost unexpectedly"
            Counter Count grid_transport_refused_total [reason: version grid_id wrong_node unknown_node fingerprint incarnation removed certificate plaintext malformed other too_many garbage incomplete timeout forbidden_to_gateways] "rejected connections from nodes and gateways"
            Counter Count grid_transport_stream_resets_total [] "aborted streams between nodes"
            Gauge Seconds grid_uptime_seconds [] "the node's uptime"
            Gauge Seconds grid_start_seconds [phase: log replicas] "startup time spent reading the log and restoring replicas"
            Gauge Count grid_start_replayed_entries [] "entries replayed at startup"
        },
    },
    Section {
        title: "Database",
        on_standalone_gateways: false,
        metrics: metric_list! {
            Gauge Count pump_lag_entries [partition] "on the leader, entries not yet written to SQL"
            Gauge Bytes pump_lag_bytes [partition] "size of the unwritten entries"
            Gauge Seconds pump_lag_seconds [partition] "age of the oldest change that is not yet written"
            Gauge Bytes grid_backlog_bytes [] "backlog: log retained until the database has it"
            Gauge Bytes grid_backlog_drained_bytes_per_second [] "the backlog's drain rate"
            Gauge Count grid_backlog_slows [] "1 while the backlog throttles or rejects new commands"
            Counter Count grid_backlog_delayed_total [] "commands throttled by the backlog"
            Histogram Seconds pump_flush_seconds [partition] "duration of SQL transactions"
            Histogram Count pump_flush_rows [partition] "rows per SQL transaction"
            Counter Count pump_retries_total [partition] "retried SQL transactions"
            Counter Count pump_dead_letters_total [partition] "changes that the database rejected"
            Gauge Count pump_parked_changes [partition] "on the leader, dead-lettered changes that wait for an operator"
            Gauge Count pump_paused [partition] "1 while an operator has paused the pump"
            Counter Count pump_missing_rows_total [partition] "rows that an update did not find"
            Counter Count pump_fence_total [partition, outcome: equal ahead behind] "comparisons of the database's checkpoint with the expected one, when a leader starts writing"
            Counter Count pump_archived_states_total [partition] "snapshots written to the log archive"
            Counter Count pump_archive_gaps_total [partition] "gaps in the log archive"
            Counter Count pump_audit_roots_total [partition] "signed roots of the audit trail"
            Counter Count pump_served_hours_dropped_total [] "hours of service-level data dropped before reaching SQL"
            Gauge Seconds pump_export_lag_seconds [partition] "on the leader, the time since the JetStream stream was last known to be complete"
            Counter Count pump_export_events_total [partition] "events that the exporter has published"
            Counter Count pump_export_retries_total [partition] "errors after which the exporter resumed from the stream"
            Counter Count pump_export_refills_total [partition] "times that the stream had lost its events, and the export started over"
            Counter Count pump_export_gaps_total [partition] "ranges of the log whose events could not be exported"
        },
    },
    Section {
        title: "Gateways",
        on_standalone_gateways: true,
        metrics: metric_list! {
            Counter Count gateway_requests_total [each type code] "requests; the type `http_operator` covers admin routes, probes and scrapes"
            Histogram Seconds gateway_request_seconds [each type] "request latency"
            Counter Count grid_unit_calls_total [each unit kind outcome] "calls to deployed units through this gateway: `command` or `query`, and `ok`, `rejected`, `failed` or `busy`"
            Counter Count grid_unit_fuel_total [each unit] "fuel used by calls, excluding timers and messages"
            Gauge Count gateway_connections [] "open client connections"
            Counter Count gateway_refused_connections_total [] "connections rejected at the connection limit"
            Gauge Seconds gateway_queue_delay_seconds [queue: connections handshakes] "how long the oldest ready connection has waited for the processor"
            Counter Count gateway_shed_total [work: connected new_connection handshake] "requests and new visitors rejected for queueing delay"
            Counter Count gateway_slow_disconnects_total [] "clients disconnected for reading too slowly"
            Counter Count gateway_feed_changes_total [] "change events that the gateway received from the partitions"
            Counter Count gateway_cache_hits_total [] "queries with `read=stale` that the gateway answered from its cache"
            Counter Count gateway_direct_reads_total [] "`space_read` messages that took the short path to a leader on the same node; none do while tracing is on"
            Counter Count gateway_follower_reads_total [] "reads of entries that a follower on the same node answered, after its leader had confirmed its state"
            Counter Count grid_spans_total [outcome: exported dropped] "spans of traced requests, by whether the collector accepted them"
            Counter Count gateway_deliveries_total [] "events delivered, counted per subscriber"
            Gauge Count gateway_waiting_events [] "events queued for slow clients"
            Counter Count gateway_merged_deliveries_total [] "updates merged for slow clients"
            Counter Count gateway_resumes_total [from: gateway grid snapshot] "resumed subscriptions, by the source of the missed events"
            Counter Count gateway_limited_total [each by what] "requests rejected by a limit per address or user"
            Counter Count gateway_handshakes_displaced_total [] "connections evicted by newer ones before their first request"
            Counter Count gateway_identity_refused_total [reason: malformed algorithm unknown_key signature expired not_yet_valid issuer audience claims life_too_long revoked ticket keys_away] "rejected tokens"
            Counter Count gateway_identity_key_fetches_total [result: ok failed] "fetches of the identity provider's keys"
            Counter Count gateway_admin_refused_total [reason: no_token wrong_token revoked_token read_only admin_only] "admin requests without a valid token, or beyond its access"
            Counter Count gateway_tls_handshakes_failed_total [] "failed TLS handshakes"
            Counter Count gateway_tls_reloads_total [] "certificates reloaded without a restart"
            Counter Count gateway_tls_reloads_failed_total [] "failed certificate reloads; the old certificate stays active"
        },
    },
    Section {
        title: "Processes",
        on_standalone_gateways: true,
        metrics: metric_list! {
            Gauge Count grid_build_info [each version] "always 1; the label has the version"
            Gauge Seconds grid_certificate_seconds [each certificate] "time until each configured certificate expires: `node` (for peers), `ca`, `gateway` (for clients)"
            Gauge Count grid_job_unhealthy [each name] "1 while a background job has failed for longer than its grace period, hangs, or has stopped"
            Gauge Seconds grid_job_last_success_timestamp_seconds [each name] "Unix time of the job's last success; 0 without one since the process started"
            Gauge Count grid_job_backlog [each name] "items that wait for the job, such as log entries"
            Counter Count grid_log_lines_dropped_total [] "log lines lost because standard error was stalled or not writable"
            Gauge Count process_open_fds [] "open file descriptors"
            Gauge Count process_max_fds [] "the file descriptor limit"
            Gauge Bytes process_resident_memory_bytes [] "resident memory"
        },
    },
];

pub(super) fn all() -> impl Iterator<Item = &'static Metric> {
    SECTIONS.iter().flat_map(|section| section.metrics)
}
