//! Describes the background jobs of archiving to operators.

use data_pump::pump::{DATABASE_FINDINGS, DATABASE_REMEDY, MAINTENANCE_GRACE, MAINTENANCE_TIMEOUT};
use grid::jobs::JobSpec;

const READ_REMEDY: &str = "make the tables `packs`, `pack_holdings` and `pictures` usable in PostgreSQL, or restore them from its \
     backup; `grid verify` lists the missing entities";

pub(super) static READS: JobSpec = JobSpec::new(
    "archive_reads",
    "serves archived entities and pictures",
    READ_REMEDY,
)
.grace(MAINTENANCE_GRACE)
.timeout(MAINTENANCE_TIMEOUT)
.explained_by(DATABASE_FINDINGS);

pub(super) static RELOAD: JobSpec = JobSpec::new(
    "archive_reload",
    "loads archived entities for waiting messages and erasures",
    READ_REMEDY,
)
.grace(MAINTENANCE_GRACE)
.timeout(MAINTENANCE_TIMEOUT)
.explained_by(DATABASE_FINDINGS);

pub(super) static BY_AGE: JobSpec =
    JobSpec::new("archive_by_age", "archives ended entities", DATABASE_REMEDY)
        .grace(MAINTENANCE_GRACE)
        .timeout(MAINTENANCE_TIMEOUT)
        .explained_by(DATABASE_FINDINGS);

pub(super) static PURGE: JobSpec = JobSpec::new(
    "archive_purge",
    "deletes replaced packs with personal data",
    DATABASE_REMEDY,
)
.grace(MAINTENANCE_GRACE)
.timeout(MAINTENANCE_TIMEOUT)
.explained_by(DATABASE_FINDINGS);

pub(super) static COPIES: JobSpec = JobSpec::new(
    "archive_copies",
    "keeps copies of newly archived entities, and repairs the database from them",
    "fix the cause in PostgreSQL, or in the folder `packs` of the node that the error names \
     (free space, pump.pack_copies_bytes_max). Until then, a failover of the database may \
     lose newly archived entities: back it up",
)
.grace(MAINTENANCE_GRACE)
.timeout(MAINTENANCE_TIMEOUT)
.explained_by(DATABASE_FINDINGS);
