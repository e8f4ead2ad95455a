-- The grid's revocations, operators, record of keys and placement policy, and the heartbeat that a standby measures its lag by.
CREATE TABLE grid_safeguards (
    is_only_row    boolean     PRIMARY KEY DEFAULT true CHECK (is_only_row),
    grid_id        uuid        NOT NULL,
    -- Changes with `sealed`, which is encrypted like the log archive.
    version        text        NOT NULL,
    sealed         bytea       NOT NULL,
    -- `sealed` has every change that the grid had acknowledged by this time.
    checked_at     timestamptz NOT NULL,
    -- The same for all partitions' logs. NULL until the pump has first caught up.
    complete_at    timestamptz,
    -- The URLs at which a promotion looks for the grid.
    gateways       text[]      NOT NULL,
    -- Set by `grid standby handover`: the grid is retired, and the database has all its writes.
    is_handed_over boolean     NOT NULL DEFAULT false,
    -- The last writer's transaction. It equals the row's `xmin` on a replica too, but not in a restored dump.
    written_in     bigint      NOT NULL DEFAULT txid_current() % 4294967296
) WITH (fillfactor = 20);
