-- Tables filled from the grid's memory, where the log no longer reaches back to the database (see the pump's
-- module `refill`).

-- `refill_asked_at` is an order to the partition's pump, which writes nothing else until it is carried out;
-- `refill_done` of `refill_total` rows are in place. `filled_index` is where the tables were last filled after
-- a gap: what happened up to there may be missing in `changes`. 0 if that never was.
ALTER TABLE pump_checkpoint
    ADD COLUMN refill_asked_at timestamptz,
    ADD COLUMN refill_done     bigint NOT NULL DEFAULT 0,
    ADD COLUMN refill_total    bigint NOT NULL DEFAULT 0,
    ADD COLUMN filled_index    bigint NOT NULL DEFAULT 0;
