-- The changes of spaces that keep some days of history. They are outside the audit trail, so that they can be deleted.
CREATE TABLE space_history (
    partition  integer     NOT NULL,
    log_index  bigint      NOT NULL,
    seq        integer     NOT NULL,
    at         timestamptz NOT NULL,
    keep_until timestamptz NOT NULL,
    entity     uuid        NOT NULL,
    payload    jsonb       NOT NULL,
    PRIMARY KEY (partition, log_index, seq)
);
CREATE INDEX space_history_entity ON space_history (entity);
CREATE INDEX space_history_expiry ON space_history (keep_until);

-- The last log entry with a change of an exported space that the database does not keep. An exporter that reads earlier
-- entries from here reports a gap.
CREATE TABLE space_export_gaps (
    partition  integer PRIMARY KEY,
    last_index bigint  NOT NULL
) WITH (fillfactor = 20);
