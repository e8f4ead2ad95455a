-- The life of a hold. A batch of requests is one call and one commit. Answers have the format of benches/peers/sale/rules.lua.

CREATE OR REPLACE FUNCTION now_ms() RETURNS bigint LANGUAGE sql STABLE AS $$
    SELECT (date_part('epoch', now()) * 1000)::bigint
$$;

-- Serialises each buyer's requests, for the seat limit and for concurrent retries. The order prevents deadlocks.
CREATE OR REPLACE FUNCTION lock_buyers(_requests jsonb) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
    PERFORM pg_advisory_xact_lock(key)
    FROM (SELECT uuid_hash_extended((value ->> 'buyer')::uuid, 0) AS key FROM jsonb_array_elements(_requests) ORDER BY 1) keys;
END $$;

-- `_seats` is NULL in a request for the best seats.
CREATE OR REPLACE FUNCTION hold_seats(
    _event int, _buyer uuid, _hold uuid, _seats int[], _quantity int, _limit int, _expires_ms bigint,
    OUT answer text, OUT changes json[]
) LANGUAGE plpgsql AS $$
DECLARE
    _is_best boolean := _seats IS NULL;
    _has int := 0;
    _earlier record;
    _best record;
BEGIN
    FOR _earlier IN
        SELECT * FROM holds WHERE buyer = _buyer AND event = _event AND (hold = _hold OR state IN ('open', 'sold'))
    LOOP
        IF _earlier.hold = _hold THEN
            answer := CASE
                WHEN _earlier.is_best = _is_best AND coalesce(_earlier.seats = _seats, cardinality(_earlier.seats) = _quantity)
                THEN concat_ws(' ', 'ok', _earlier.expires_ms, array_to_string(_earlier.seats, ','))
                ELSE 'idempotency_conflict' END;
            RETURN;
        END IF;
        _has := _has + cardinality(_earlier.seats);
    END LOOP;

    IF _has + _quantity > _limit THEN
        answer := 'too_many_seats ' || _has;
    ELSIF _is_best THEN
        _best := lock_best_seats(_event, _quantity);
        _seats := _best.seats;
        answer := _best.rejection;
    ELSIF NOT lock_seats(_event, _seats) THEN
        -- A seat that is only locked may stay free, so the client retries.
        SELECT coalesce('seat_taken ' || string_agg(seat::text, ','), 'overloaded') INTO answer
        FROM seats WHERE event = _event AND is_among(seat, _seats) AND state <> 'a';
    END IF;
    IF answer IS NOT NULL THEN
        RETURN;
    END IF;

    changes := set_seats(_event, _seats, 'h');
    INSERT INTO holds (buyer, event, hold, expires_ms, sweep_ms, is_best, seats)
    VALUES (_buyer, _event, _hold, _expires_ms, _expires_ms, _is_best, _seats);
    answer := concat_ws(' ', 'ok', _expires_ms, array_to_string(_seats, ','));
END $$;

-- Sells or releases a hold. A repeated call gets the same answer, which the saga relies on. An overdue hold is therefore
-- marked as expired here: a later call with a slower clock must not sell it.
CREATE OR REPLACE FUNCTION end_hold(_event int, _buyer uuid, _hold uuid, _wanted hold_state, OUT answer text, OUT changes json[])
LANGUAGE plpgsql AS $$
DECLARE
    _now_ms bigint := now_ms();
    _state hold_state;
    _seats int[];
BEGIN
    UPDATE holds SET state = CASE WHEN expires_ms > _now_ms THEN _wanted ELSE 'expired' END
    WHERE buyer = _buyer AND event = _event AND hold = _hold AND state = 'open' RETURNING state, seats INTO _state, _seats;
    IF FOUND THEN
        changes := set_seats(_event, _seats, (CASE _state WHEN 'sold' THEN 's' ELSE 'a' END)::"char");
    ELSE
        SELECT state, seats INTO _state, _seats FROM holds WHERE buyer = _buyer AND event = _event AND hold = _hold;
    END IF;
    answer := CASE _state
        WHEN _wanted THEN 'ok ' || array_to_string(_seats, ',') WHEN 'expired' THEN 'hold_expired' ELSE 'hold_not_found' END;
END $$;

-- The edge's requests. One without a quantity is a release.
CREATE OR REPLACE FUNCTION hold_or_release(_requests jsonb) RETURNS json LANGUAGE plpgsql AS $$
DECLARE
    _request record;
    _done record;
    _answers text[];
    _changes json[];
BEGIN
    PERFORM lock_buyers(_requests);
    FOR _request IN
        SELECT * FROM jsonb_to_recordset(_requests)
        AS (event int, buyer uuid, hold uuid, seats int[], quantity int, seats_max int, expires_ms bigint)
    LOOP
        IF _request.quantity IS NULL THEN
            _done := end_hold(_request.event, _request.buyer, _request.hold, 'released');
        ELSE
            _done := hold_seats(_request.event, _request.buyer, _request.hold,
                                _request.seats, _request.quantity, _request.seats_max, _request.expires_ms);
        END IF;
        _answers := _answers || _done.answer;
        _changes := _changes || _done.changes;
    END LOOP;
    RETURN outbox_commit(to_json(_answers), outbox_add('sale.seats', _changes));
END $$;

-- The inventory's step of the purchase saga.
CREATE OR REPLACE FUNCTION sell_holds(_commands jsonb) RETURNS json LANGUAGE plpgsql AS $$
DECLARE
    _command record;
    _done record;
    _outcomes json[];
    _changes json[];
BEGIN
    PERFORM lock_buyers(_commands);
    FOR _command IN SELECT * FROM jsonb_to_recordset(_commands) AS (event int, buyer uuid, hold uuid) LOOP
        _done := end_hold(_command.event, _command.buyer, _command.hold, 'sold');
        _outcomes := _outcomes
            || json_build_object('event', _command.event, 'buyer', _command.buyer, 'hold', _command.hold, 'answer', _done.answer);
        _changes := _changes || _done.changes;
    END LOOP;
    RETURN outbox_commit(NULL, outbox_add('sale.outcome', _outcomes), outbox_add('sale.seats', _changes));
END $$;

-- Expires overdue holds, and later deletes the unsold ones. The result is true if more holds may be due.
CREATE OR REPLACE FUNCTION sweep_holds(_limit int) RETURNS json LANGUAGE plpgsql AS $$
DECLARE
    -- The grid remembers an idempotency key as long.
    RETENTION_MS constant int := 600000;
    _due CURSOR FOR SELECT * FROM holds WHERE sweep_ms <= now_ms() ORDER BY sweep_ms LIMIT _limit FOR UPDATE SKIP LOCKED;
    _count int := 0;
    _changes json[];
BEGIN
    FOR _hold IN _due LOOP
        _count := _count + 1;
        IF _hold.sweep_ms > _hold.expires_ms THEN
            DELETE FROM holds WHERE CURRENT OF _due;
            CONTINUE;
        END IF;
        IF _hold.state = 'open' THEN
            _changes := _changes || set_seats(_hold.event, _hold.seats, 'a');
        END IF;
        UPDATE holds SET state = CASE state WHEN 'open' THEN 'expired' ELSE state END,
                         sweep_ms = CASE WHEN state <> 'sold' THEN expires_ms + RETENTION_MS END
        WHERE CURRENT OF _due;
    END LOOP;
    RETURN outbox_commit(to_json(nullif(_count = _limit, false)), outbox_add('sale.seats', _changes));
END $$;
