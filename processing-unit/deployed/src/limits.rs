//! The limits of deployed units. `docs/reference/units.md` lists them for users.
//!
//! *Fuel* measures work: one unit is about one WebAssembly instruction. A *share* is a unit's rate limit, in fuel per ms. A
//! *logical size* is computed from lengths and fixed overheads, so all replicas agree on it. A *slot* is a hash bucket of
//! partition keys, and a *group* is a set of entities that one call can change atomically. The *backlog* stores the tasks that
//! have failed or must wait. "Below `LEVEL_X`" means while the cluster's feature level is lower than that constant.

use serde::{Deserialize, Serialize};

/// The size of an uploaded module file, with debug information.
pub const FILE_BYTES_MAX: usize = 8 << 20;
/// The size of a stored module: without debug information, with the metering code.
pub const MODULE_BYTES_MAX: usize = 2 << 20;
/// The size of a manifest.
pub const MANIFEST_BYTES_MAX: usize = 256 << 10;
/// The number of units in a grid.
pub const UNITS_MAX: usize = 32;
/// The number of entity types in a unit.
pub const ENTITY_TYPES_MAX: usize = 32;
/// The number of handlers and data types in an entity type.
pub const ITEMS_MAX: usize = 128;
/// The number of custom roles that a unit may declare.
pub const OWN_ROLES_MAX: usize = 32;
/// The indexes of an entity type.
pub const INDEXES_MAX: usize = 16;
/// The fields of an index.
pub const INDEX_FIELDS_MAX: usize = 4;
/// The length of an indexed text, the significant digits of an indexed number, and the length of a field's path.
pub const INDEX_FIELD_BYTES_MAX: usize = 256;
/// The number of consecutive rollbacks for which modules are kept.
pub const ROLLBACKS_MAX: usize = 3;
/// The number of a unit's modules that a partition may hold before further deployments are refused.
pub const MODULES_MAX: usize = 16;

/// The fuel of one call. A unit of fuel is about one instruction.
pub const CALL_FUEL_MAX: u64 = 5_000_000;
/// A migration's additional fuel for each byte of its entity.
pub const MIGRATION_FUEL_PER_BYTE: u64 = 400;
/// The fuel of `spacegrid_describe`, the export that returns a module's manifest.
pub const DESCRIBE_FUEL_MAX: u64 = 200_000_000;
/// A module's memory, in pages of 64 KiB.
pub const MEMORY_PAGES_MAX: u64 = 256;
/// The depth of the call stack, in WebAssembly values. Each frame counts its locals, its operands and an overhead of eight.
pub const STACK_VALUES_MAX: u32 = 32_768;

/// The length of an entity's ID.
pub const ID_BYTES_MAX: usize = 128;
/// The length of the key of a row or a timer.
pub const KEY_BYTES_MAX: usize = 256;
/// A call's input, an event, or a webhook's data.
pub const PAYLOAD_BYTES_MAX: usize = 16 << 10;
/// A stored value, or a call's output.
pub const VALUE_BYTES_MAX: usize = 64 << 10;
/// The input of a timer or a message.
pub const TASK_BYTES_MAX: usize = 4 << 10;
/// The nesting of the JSON that a unit writes.
pub const JSON_DEPTH_MAX: usize = 32;
/// The logical size of one entity, from `LEVEL_LARGE_UNITS` on. An operator may set a lower limit.
pub const LARGE_ENTITY_BYTES_MAX: u64 = 128 << 20;
/// The logical size of one entity below `LEVEL_LARGE_UNITS`. At any level, an entity of this size can be migrated in one call.
pub const ENTITY_BYTES_MAX: u64 = 256 << 10;
/// The bytes that each stored value or timer adds to a logical size, besides its key and its JSON.
pub const ENTRY_OVERHEAD_BYTES: u64 = 64;
/// The default limit on the logical size of a unit's entities in one partition. It leaves room beside a full entity, even after a
/// migration has doubled that.
pub const LARGE_UNIT_BYTES_MAX: u64 = 4 * LARGE_ENTITY_BYTES_MAX;
/// The same for a space, and for a unit below `LEVEL_UNIT_CHANGES`.
pub const UNIT_BYTES_MAX: u64 = 128 << 20;

/// The logical size of a group plus the other entities in its slot. Snapshots encode and decode each slot in one buffer.
pub const GROUP_BYTES_MAX: u64 = 512 << 20;

/// The operations of a space's atomic batch.
pub const BATCH_OPERATIONS_MAX: usize = 128;
/// The length of a job's last error.
pub const JOB_ERROR_BYTES_MAX: usize = 1 << 10;
/// No further operation may follow once a batch has written this much.
pub const BATCH_BYTES_MAX: usize = 1 << 20;
/// The lifetime of a space's entry: 100 years.
pub const TTL_MS_MAX: u64 = 100 * 365 * 24 * 3_600_000;
/// The duration of a lease on a space's entry, for each take or renewal.
pub const LEASE_MS_MAX: u64 = 24 * 3_600_000;

/// The events of one call.
pub const CALL_EVENTS_MAX: usize = 256;
/// The number of messages that one call may send. The same limit applies separately to its webhooks and to its requests.
pub const CALL_SENDS_MAX: usize = 64;
/// The part of a call's output that its pages of rows share.
pub const CALL_PAGES_BYTES_MAX: usize = 60 << 10;
/// A page may reach this size in any case, since a handler may read pages that it does not return.
pub const CALL_PAGE_BYTES_MIN: usize = 2 << 10;
/// The log lines of one call. Further lines are dropped.
pub const CALL_LOGS_MAX: usize = 16;
/// A log line or an error message. Longer ones are cut.
pub const TEXT_BYTES_MAX: usize = 1 << 10;
/// The log lines that a partition keeps for a unit. The oldest go first.
pub const LOG_LINES_MAX: usize = 200;

/// The length of a *chain*: the messages, requests and immediately due timers that one call causes, directly or through each
/// other. It is divided among the branches.
pub const CHAIN_MAX: u32 = 4_096;
/// From `LEVEL_UNIT_CHANGES` on: the further tasks that a chain may cause in one partition, in branches that have used up their part.
pub const LONG_CHAIN_TASKS_MAX: u32 = 16_384;
/// Below `LEVEL_FAULT_ISOLATION`, only a timer that is set at least this far ahead starts a new chain, in ms.
pub const CHAIN_PAUSE_MS: u64 = 1_000;
/// A unit's unacknowledged messages from one partition to one sixteenth of the slots. Commands and timers may fill only half of
/// this quota, which leaves room for the handlers that drain it.
pub const OPEN_MESSAGES_MAX: u32 = 512;
/// A unit's undelivered webhooks of one name in one partition.
pub const OPEN_WEBHOOKS_MAX: u32 = 512;
/// A unit's undelivered webhooks of all names in one partition.
pub const UNIT_WEBHOOKS_MAX: u32 = 8_192;
/// The failed and waiting messages of one entity, or a partition's failed webhooks of one name. Further ones block their senders.
pub const RECEIVER_BACKLOG_MAX: u32 = 1_024;
/// The size of all failed and waiting messages and webhooks of a unit in one partition.
pub const BACKLOG_BYTES_MAX: u64 = 32 << 20;
/// Replaces [`BACKLOG_BYTES_MAX`] while memory is full.
pub const BACKLOG_BYTES_MAX_WHEN_FULL: u64 = 1 << 20;
/// The number of a unit's messages from one partition that may be stored beyond their receivers' backlog limits. At this number,
/// the unit can send no more messages from that partition.
pub const BLOCKING_MESSAGES_MAX: u32 = 8_192;
/// The entities or failed tasks in one page for an operator, and the failed tasks that one command may retry or discard.
pub const PAGE_ITEMS_MAX: usize = 100;
/// The rows in one page of a caller's listing or index query.
pub const FIND_ROWS_MAX: u32 = 1_000;
/// The values and timers in one page of an entity. An entity within [`ENTITY_BYTES_MAX`] needs only one page.
pub const ENTITY_PAGE_ITEMS_MAX: usize = 4_096;
/// A page of rows ends once it has reached this size.
pub const PAGE_BYTES_MAX: usize = 512 << 10;

/// The fuel per ms that a unit's commands may use in one partition, and likewise its queries on one replica. This is
/// less than two thirds of a core.
pub const CALLS_FUEL_PER_MS: u64 = 100_000;
/// A command's fuel beyond this amount counts [`LONG_COMMAND_WEIGHT`] times towards the share.
pub const LONG_COMMAND_FUEL: u64 = 500_000;
/// The multiplier for fuel beyond [`LONG_COMMAND_FUEL`]. It keeps long commands rare, because they block their partition.
pub const LONG_COMMAND_WEIGHT: u64 = 10;
/// The fuel per ms for a unit's timers, messages and migrations together.
pub const BACKGROUND_FUEL_PER_MS: u64 = 50_000;
/// The burst size of a share: an idle unit may spend the fuel of this many ms at once.
pub const BURST_MS: u64 = 200;
/// No further timer, message or migration starts in a log entry that has spent this much fuel on them.
pub const ENTRY_BACKGROUND_FUEL_MAX: u64 = 2_000_000;

/// The lowest byte limit that an operator may set. A lower number probably lacks a suffix such as MiB.
pub const LIMIT_BYTES_MIN: u64 = 1 << 10;
/// The highest limit that an operator may set for a unit's bytes in one partition.
pub const LIMIT_UNIT_BYTES_MAX: u64 = 64 << 30;
/// The lowest share that an operator may set, in fuel per ms.
pub const SHARE_FUEL_PER_MS_MIN: u64 = 1_000;
/// The highest share that an operator may set, in fuel per ms. No core reaches it.
pub const SHARE_FUEL_PER_MS_MAX: u64 = 10_000_000;
/// The highest hourly quota that an operator may set.
pub const QUOTA_MAX: u64 = 1 << 40;

/// The limits that an operator has set for one unit. `None` means the default. Snapshots store the fields by position.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Limits {
    /// The logical size of one entity.
    pub entity_bytes: Option<u64>,
    /// The logical size of all entities in one partition.
    pub unit_bytes: Option<u64>,
    /// The fuel per ms for commands in one partition, and likewise for queries on one replica.
    pub call_share: Option<u64>,
    /// The fuel per ms for background work in one partition.
    pub background_share: Option<u64>,
    /// One caller's commands in an hour, in place of the gateway's quota. 0 means no limit.
    pub quota_commands: Option<u64>,
    /// The bytes of one caller's commands in an hour, in place of the gateway's quota. 0 means no limit.
    pub quota_bytes: Option<u64>,
}

impl Limits {
    /// Fills in [`LARGE_UNIT_BYTES_MAX`], unless the operator has set a value.
    #[must_use]
    pub fn with_large_unit_default(mut self) -> Self {
        self.unit_bytes.get_or_insert(LARGE_UNIT_BYTES_MAX);
        self
    }

    /// The operator's value, or [`LARGE_ENTITY_BYTES_MAX`].
    #[must_use]
    pub fn entity_bytes(&self) -> u64 {
        self.entity_bytes.unwrap_or(LARGE_ENTITY_BYTES_MAX)
    }

    /// The operator's value, or [`UNIT_BYTES_MAX`].
    #[must_use]
    pub fn unit_bytes(&self) -> u64 {
        self.unit_bytes.unwrap_or(UNIT_BYTES_MAX)
    }

    /// The operator's value, or [`CALLS_FUEL_PER_MS`].
    #[must_use]
    pub fn call_share(&self) -> u64 {
        self.call_share.unwrap_or(CALLS_FUEL_PER_MS)
    }

    /// The operator's value, or [`BACKGROUND_FUEL_PER_MS`].
    #[must_use]
    pub fn background_share(&self) -> u64 {
        self.background_share.unwrap_or(BACKGROUND_FUEL_PER_MS)
    }

    /// # Errors
    /// A message that names a limit and its range.
    pub fn check(&self) -> Result<(), String> {
        let check = |name, value: Option<u64>, (low, high)| match value {
            Some(value) if !(low..=high).contains(&value) => Err(format!(
                "`{name}` is {value}: choose a value from {low} to {high}"
            )),
            _ => Ok(()),
        };
        let entity = (LIMIT_BYTES_MIN, LARGE_ENTITY_BYTES_MAX);
        let unit = (LIMIT_BYTES_MIN, LIMIT_UNIT_BYTES_MAX);
        let share = (SHARE_FUEL_PER_MS_MIN, SHARE_FUEL_PER_MS_MAX);
        check("entity_bytes", self.entity_bytes, entity)?;
        check("unit_bytes", self.unit_bytes, unit)?;
        check("call_share", self.call_share, share)?;
        check("background_share", self.background_share, share)?;
        check("quota_commands", self.quota_commands, (0, QUOTA_MAX))?;
        check("quota_bytes", self.quota_bytes, (0, QUOTA_MAX))
    }
}
