-- The transactional outbox, in each service's database. Published rows are deleted. A cursor over the IDs would lose rows,
-- because transactions do not commit in the order of their IDs.

CREATE TABLE outbox (
    id           bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    subject      text NOT NULL,
    items        json COMPRESSION lz4 NOT NULL,
    -- Until then, the instance that wrote or claimed the row is expected to publish it.
    leased_until timestamptz NOT NULL DEFAULT clock_timestamp() + interval '1 second',
    was_claimed  boolean NOT NULL DEFAULT false
);

-- Returns the new row, or NULL if there are no items.
CREATE FUNCTION outbox_add(_subject text, _items json[]) RETURNS json LANGUAGE plpgsql AS $$
DECLARE
    _json json := array_to_json(_items);
    _id bigint;
BEGIN
    IF coalesce(cardinality(_items), 0) = 0 THEN
        RETURN NULL;
    END IF;
    INSERT INTO outbox (subject, items) VALUES (_subject, _json) RETURNING id INTO _id;
    RETURN json_build_object('id', _id, 'subject', _subject, 'items', _json);
END $$;

-- Builds the value that Outbox.transact expects. A NULL result means that the transaction acknowledges nothing.
CREATE FUNCTION outbox_commit(_result json, VARIADIC _rows json[]) RETURNS json LANGUAGE plpgsql AS $$
DECLARE
    _added text := array_to_string(_rows, ',');
BEGIN
    -- A retry may have read a commit that the standby lacks. Only a transaction that writes WAL waits for the standby.
    IF _added = '' AND _result IS NOT NULL THEN
        PERFORM pg_logical_emit_message(true, 'barrier', '');
    END IF;
    RETURN json_build_object('result', _result, 'rows', ('[' || _added || ']')::json);
END $$;

-- ARRAY() runs its query once. With IN, the planner may run it again and claim more rows than the limit.
CREATE FUNCTION outbox_claim(_limit int, _includes_new boolean) RETURNS json LANGUAGE sql AS $$
    WITH claimed AS (
        UPDATE outbox SET leased_until = DEFAULT, was_claimed = true
        WHERE id = ANY (ARRAY(
            SELECT id FROM outbox WHERE leased_until < now() OR (_includes_new AND NOT was_claimed)
            ORDER BY id LIMIT _limit FOR UPDATE SKIP LOCKED))
        RETURNING id, subject, items)
    SELECT coalesce(json_agg(claimed), '[]') FROM claimed
$$;

-- Losing this commit only publishes the rows again, so it waits for neither the disk nor the standby.
CREATE FUNCTION outbox_remove(_ids bigint[]) RETURNS void LANGUAGE sql AS $$
    SELECT set_config('synchronous_commit', 'off', true);
    DELETE FROM outbox WHERE id = ANY (_ids);
$$;

CREATE FUNCTION outbox_backlog() RETURNS int LANGUAGE sql AS 'SELECT count(*) FROM outbox';
