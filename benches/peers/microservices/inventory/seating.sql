-- Finding, locking and changing seats.

-- `_seats` is ascending. Before a table has statistics, the planner may apply ANY as a filter on the whole event; the range is
-- always an index condition.
CREATE OR REPLACE FUNCTION is_among(_seat int, _seats int[]) RETURNS boolean LANGUAGE sql IMMUTABLE AS $$
    SELECT _seat BETWEEN _seats[1] AND _seats[cardinality(_seats)] AND _seat = ANY (_seats)
$$;

-- Returns whether all the seats are free and now locked. A buyer never waits for another buyer's transaction.
CREATE OR REPLACE FUNCTION lock_seats(_event int, _seats int[]) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
    _locked int;
BEGIN
    PERFORM FROM seats WHERE event = _event AND is_among(seat, _seats) AND state = 'a' FOR UPDATE SKIP LOCKED;
    GET DIAGNOSTICS _locked = ROW_COUNT;
    RETURN _locked = cardinality(_seats);
END $$;

-- Returns the changes for the seat map. The caller has locked the seats, or the hold that owns them.
CREATE OR REPLACE FUNCTION set_seats(_event int, _seats int[], _state "char") RETURNS json[] LANGUAGE plpgsql AS $$
DECLARE
    _changes json[];
    _change json;
BEGIN
    FOR _change IN
        UPDATE seats SET state = _state, is_sold = _state = 's', version = version + 1
        WHERE event = _event AND is_among(seat, _seats)
        RETURNING json_build_array(event, seat, version, state)
    LOOP
        _changes := _changes || _change;
    END LOOP;
    RETURN _changes;
END $$;

-- Ranks a party's placement by the free seats before and after it, as the grid does; less is better. In order of weight:
-- single seats, a run that such parties can no longer fill, gaps of odd length, and gaps of four or five.
CREATE OR REPLACE FUNCTION gap_penalty(_party int, _before int, _after int) RETURNS int LANGUAGE sql IMMUTABLE AS $$
    SELECT 64 * ((_before = 1)::int + (_after = 1)::int)
         + 32 * ((_before + _after) % _party = 0 AND _before % _party <> 0)::int
         + 4 * (1 + _before % 2 + _after % 2 - (_before + _party + _after) % 2)
         + 1 + (_before IN (4, 5))::int + (_after IN (4, 5))::int - (_before + _party + _after IN (4, 5))::int
$$;

-- Returns the first seat of the best placement in the first row after `_after_row` that fits the party, or NULL.
CREATE OR REPLACE FUNCTION best_placement(_event int, _party int, _after_row int) RETURNS int LANGUAGE plpgsql AS $$
DECLARE
    _start int;
    _row_seats int;
    _free int[];
    _rank int;
    _best_rank int;
    _best int;
BEGIN
    SELECT seat, row_seats INTO _start, _row_seats
    FROM (SELECT seat, row_seats, lead(seat, _party - 1) OVER (ORDER BY seat) AS last
          FROM seats WHERE event = _event AND NOT is_sold AND state = 'a' AND seat > (_after_row + 1) * 1000) free
    WHERE last = seat + _party - 1 ORDER BY seat LIMIT 1;
    IF NOT FOUND THEN
        RETURN NULL;
    END IF;
    _free := ARRAY(SELECT seat FROM seats WHERE event = _event AND state = 'a'
                   AND seat BETWEEN _start AND _start / 1000 * 1000 + _row_seats ORDER BY seat);
    FOR _index IN 1 .. cardinality(_free) LOOP
        CONTINUE WHEN _free[_index + 1] = _free[_index] + 1;
        FOR _first IN _start .. _free[_index] - _party + 1 LOOP
            _rank := 1000 * gap_penalty(_party, _first - _start, _free[_index] - _first - _party + 1)
                   + abs(2 * (_first % 1000 - 1) + _party - _row_seats);
            IF _best IS NULL OR _rank < _best_rank THEN
                _best := _first;
                _best_rank := _rank;
            END IF;
        END LOOP;
        _start := _free[_index + 1];
    END LOOP;
    RETURN _best;
-- STABLE gives both queries the same snapshot.
END $$ STABLE;

-- Locks the best adjacent seats, and skips a row in which another transaction is taking them.
CREATE OR REPLACE FUNCTION lock_best_seats(_event int, _party int, OUT seats int[], OUT rejection text) LANGUAGE plpgsql AS $$
DECLARE
    ROWS_TRIED_MAX constant int := 32;
    _first int := 0;
BEGIN
    rejection := 'not_enough_seats';
    FOR _attempt IN 1 .. ROWS_TRIED_MAX LOOP
        _first := best_placement(_event, _party, _first / 1000);
        EXIT WHEN _first IS NULL;
        FOR _index IN 1 .. _party LOOP
            seats[_index] := _first + _index - 1;
        END LOOP;
        IF lock_seats(_event, seats) THEN
            rejection := NULL;
            RETURN;
        END IF;
        -- The skipped row may still have room, so the event must not be reported as sold out.
        rejection := 'overloaded';
    END LOOP;
END $$;
