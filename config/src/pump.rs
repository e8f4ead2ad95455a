//! The settings for writing to the database: batches, the log archive, archived entities, the audit trail and retention.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

/// Settings of a node's pump.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct PumpSettings {
    /// The most changes in one SQL transaction. Larger batches merge more updates of the same seats. Default 10,000.
    pub batch_changes_max: usize,
    /// How long a change waits to be batched. It is multiplied by the number of partitions that this node writes, up to 250 ms.
    /// A busy partition is written once in 20 intervals, but at least once a second. Default 50 ms.
    pub flush_interval_ms: u64,
    /// SQL connections of the node's pump. Default 2; 1 for a database that allows only one.
    pub connections_max: u32,
    /// The first delay before retrying an unreachable database. It doubles up to `retry_max_ms`.
    pub retry_min_ms: u64,
    /// See `retry_min_ms`. Defaults 100 and 5,000 ms.
    pub retry_max_ms: u64,
    /// The most dead-lettered changes per partition, which are changes that the database has rejected. At one more, the
    /// partition's pump stops and reports it. Default 100,000.
    pub parked_changes_max: u64,
    /// Whether the log itself is written to the database too, so that the grid can be restored from the
    /// database alone. Default true.
    pub archive: bool,
    /// A partition's snapshot is archived after this many bytes of log entries, which roughly bounds the replay in a restore. At
    /// least 1 MiB. Default 256 MiB.
    pub archive_state_every_bytes: u64,
    /// The window for point-in-time restores. Archived entries and snapshots that it does not need are deleted. Default 744 hours
    /// (31 days); 0 keeps everything.
    pub archive_keep_hours: u64,
    /// Events, auctions, sales and support requests are evicted from memory this many days after their end, and then exist only in
    /// the database. Default 0: only by commands such as `grid event archive`.
    pub archive_ended_after_days: u32,
    /// The disk space for a node's copies of the entities that commands have archived in the last 25 hours. When it is used up,
    /// further entities stay in memory. Default 4 GiB.
    pub pack_copies_bytes_max: u64,
    /// Files with the ticket keys from before `--new-keys`, to decrypt the entities that were archived under them.
    /// Default none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub earlier_ticket_key_files: Vec<PathBuf>,
    /// The file with the grid's audit key: 64 hexadecimal digits, the same on all nodes. The command line takes precedence.
    /// Default none: the audit trail is hash-chained, but no root is signed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub audit_key_file: Option<PathBuf>,
    /// The interval for signing a Merkle root over each partition's new changes. Default 60 s.
    pub audit_root_interval_s: u64,
    /// A root is also signed once this many changes are new. Default 65,536.
    pub audit_root_leaves_max: u64,
    /// A month of `changes` is dropped once all its rows are this many days old. The rows record purchases, so the minimum is 365.
    /// Default 0: never.
    pub retention_changes_days: u32,
    /// Request statistics are kept for this many days; 0 keeps them forever. Default 400.
    pub retention_service_days: u32,
    /// The purchase log, with its IP addresses, is kept for this many days. At least 365; 0 keeps it forever. Default 400.
    pub retention_purchases_days: u32,
    /// Whether the clock of a database on another machine may confirm the nodes' clocks when they are in doubt. Turn it off if the
    /// database shares their clock undetectably, as in a container on the same host. Default true.
    pub heed_database_clock: bool,
}

impl Default for PumpSettings {
    fn default() -> Self {
        Self {
            batch_changes_max: 10_000,
            flush_interval_ms: 50,
            connections_max: 2,
            retry_min_ms: 100,
            retry_max_ms: 5_000,
            parked_changes_max: 100_000,
            archive: true,
            archive_state_every_bytes: 256 << 20,
            archive_keep_hours: 744,
            archive_ended_after_days: 0,
            pack_copies_bytes_max: 4 << 30,
            earlier_ticket_key_files: Vec::new(),
            audit_key_file: None,
            audit_root_interval_s: 60,
            audit_root_leaves_max: 65_536,
            retention_changes_days: 0,
            retention_service_days: 400,
            retention_purchases_days: 400,
            heed_database_clock: true,
        }
    }
}
