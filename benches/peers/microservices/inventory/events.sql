-- Creating and reading events.

CREATE OR REPLACE FUNCTION create_event(_event_id uuid, _terms json, _rows json) RETURNS void LANGUAGE sql AS $$
    WITH created AS (INSERT INTO events (event_id, terms) VALUES (_event_id, _terms) ON CONFLICT DO NOTHING RETURNING event)
    INSERT INTO seats (event, seat, cents, row_seats, section)
    SELECT event, number * 1000 + place, cents, length, section
    FROM created, json_to_recordset(_rows) AS (number int, cents int, length int, section text), generate_series(1, length) place;
    -- A retry inserts nothing, but must wait for the standby too.
    SELECT pg_logical_emit_message(true, 'barrier', '');
$$;

CREATE OR REPLACE FUNCTION find_event(_event_id uuid) RETURNS json LANGUAGE sql AS $$
    SELECT to_json(events) FROM events WHERE event_id = _event_id
$$;

-- A page of the seats that have ever changed, from which the seat map is rebuilt.
CREATE OR REPLACE FUNCTION changed_seats(_after_event int, _after_seat int, _limit int) RETURNS json LANGUAGE sql AS $$
    SELECT array_to_json(ARRAY(
        SELECT json_build_array(event, seat, version, state) FROM seats
        WHERE (event, seat) > (_after_event, _after_seat) AND version > 0 ORDER BY event, seat LIMIT _limit))
$$;
