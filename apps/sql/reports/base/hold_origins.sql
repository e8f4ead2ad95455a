-- A transfer or a change of seats ends a ticket, and issues another under a new hold in the same instant. `origins` maps the ID of
-- each such hold to the purchase: its `hold_id`, `buyer`, `payment_reference` and `sold_at`. It is NULL if the event has none.
--
-- The base views look rows up in JSON objects instead of joining them. The planner has no statistics for a new event or for rows
-- extracted from JSON, and would choose nested loops that take quadratic time.
CREATE OR REPLACE VIEW hold_origins AS
SELECT e.event_id, (
    WITH RECURSIVE replaced AS (
        SELECT *, min(seat_index) OVER (PARTITION BY hold_id, ended_at) AS first_seat,
               jsonb_build_object('hold_id', hold_id, 'buyer', buyer, 'payment_reference', payment_reference, 'sold_at', sold_at) AS source
        FROM ended_tickets
        WHERE event_id = e.event_id AND reason IN ('passed_on', 'moved')
    ), issued AS (
        SELECT *
        FROM (SELECT seat_index, hold_id, buyer, price, payment_reference, sold_at, log_index, seq
              FROM tickets WHERE event_id = e.event_id
              UNION ALL
              SELECT seat_index, hold_id, buyer, price, payment_reference, sold_at, log_index, seq
              FROM ended_tickets WHERE event_id = e.event_id) AS every_ticket
        WHERE (sold_at IN (SELECT ended_at FROM replaced)) IS TRUE
    ), transfers AS (
        -- A transferred ticket is followed by the next ticket for its seat.
        SELECT hold_id, lag(source) OVER (PARTITION BY seat_index, at ORDER BY log_index, seq, hold_id NULLS LAST) AS source
        FROM (SELECT seat_index, sold_at AS at, log_index, seq, hold_id, NULL::jsonb AS source FROM issued
              UNION ALL
              SELECT seat_index, ended_at, log_index, seq, NULL, source FROM replaced WHERE reason = 'passed_on') AS either
    ), moves AS (
        -- A moved ticket keeps its holder, payment reference and price. A hall edit moves holds in the order of their seats.
        SELECT later.hold_id, CASE WHEN (earlier.log_index, earlier.seq) < (later.log_index, later.seq) THEN earlier.source END AS source
        FROM (SELECT buyer, payment_reference, price, ended_at AS sold_at, log_index, seq, source,
                     row_number() OVER (PARTITION BY buyer, payment_reference, price, ended_at
                                        ORDER BY CASE WHEN sold_at = ended_at THEN ARRAY[log_index, seq] END DESC NULLS LAST,
                                                 first_seat DESC) AS turn
              FROM replaced WHERE reason = 'moved') AS earlier
        FULL JOIN (SELECT *, row_number() OVER (PARTITION BY buyer, payment_reference, price, sold_at
                                                ORDER BY log_index DESC, seq DESC) AS turn
                   FROM issued) AS later USING (buyer, payment_reference, price, sold_at, turn)
    ), links (round, sources) AS (
        SELECT 0, jsonb_object_agg(hold_id, source)
        FROM (TABLE moves UNION ALL TABLE transfers) AS either
        WHERE hold_id IS NOT NULL AND source IS NOT NULL AND EXISTS (SELECT FROM replaced)
        UNION ALL
        -- Each round replaces a source by its own source, which halves every chain.
        SELECT round + 1, (SELECT jsonb_object_agg(key, coalesce(sources -> (value ->> 'hold_id'), value)) FROM jsonb_each(sources))
        FROM links
        WHERE round < 32 AND EXISTS (SELECT FROM jsonb_each(sources) WHERE sources ? (value ->> 'hold_id'))
    )
    SELECT sources FROM links ORDER BY round DESC LIMIT 1
) AS origins
FROM events e;
