CREATE OR REPLACE VIEW report_hold_to_sale AS
SELECT e.name                                                         AS event,
       h.holds,
       h.confirmed,
       h.released,
       h.expired,
       h.running,
       round(100.0 * h.confirmed / nullif(h.holds - h.running, 0), 1) AS confirmed_percent,
       h.seats_held + r.seats                                         AS seats_held,
       h.seats_valid + r.seats                                        AS seats_sold,
       round(h.median_s::numeric, 1)                                  AS median_seconds_to_sale,
       round(h.longest_s::numeric, 1)                                 AS longest_seconds_to_sale,
       e.event_id,
       h.merged,
       h.at_counter,
       r.seats                                                        AS seats_returned
FROM events e
JOIN (SELECT event_id FROM event_statuses WHERE status <> 'deleted') AS v USING (event_id),
LATERAL (SELECT count(*) AS seats FROM ended_tickets WHERE event_id = e.event_id AND reason NOT IN ('passed_on', 'moved')) AS r,
LATERAL (
    WITH RECURSIVE own AS (
        -- The table counts only a paid hold's valid tickets, and calls it released when it has none left.
        SELECT buyer, seats, created_at, closed_at, payment_reference,
               CASE WHEN (SELECT origins FROM hold_origins WHERE event_id = e.event_id) ? hold_id::text THEN 'reissued'
                    WHEN payment_reference IS NOT NULL THEN 'confirmed'
                    ELSE state END AS state
        FROM holds WHERE event_id = e.event_id
    ), judged AS (
        -- Joining holds, or dropping seats from one, releases them and creates the buyer's next hold in the same instant.
        SELECT buyer, seats, created_at, closed_at, payment_reference,
               CASE WHEN state <> 'released' THEN state
                    WHEN ((SELECT jsonb_object_agg(concat(buyer, created_at), holds)
                           FROM (SELECT buyer, created_at, count(*) AS holds FROM own
                                 WHERE state <> 'reissued' AND (buyer IN (SELECT buyer FROM own WHERE state = 'released')) IS TRUE
                                 GROUP BY 1, 2) AS created) -> concat(buyer, closed_at))::integer
                         > (created_at = closed_at)::integer THEN 'merged'
                    ELSE state END AS state
        FROM own
    ), merges AS (
        SELECT jsonb_object_agg(created, merged)
        FROM (SELECT concat(buyer, created_at) AS created, max(closed_at) AS merged FROM judged WHERE state = 'merged' GROUP BY 1) AS grouped
    ), baskets (buyer, started_at, continued_at) AS (
        -- The time to a sale runs from the first hold of its basket.
        SELECT buyer, created_at, closed_at FROM judged
        WHERE state = 'merged' AND created_at < closed_at
          AND NOT (SELECT jsonb_object_agg(concat(buyer, closed_at), true) FROM judged
                   WHERE state = 'merged' AND created_at < closed_at) ? concat(buyer, created_at)
        UNION
        SELECT buyer, started_at, ((TABLE merges) ->> concat(buyer, continued_at))::timestamptz
        FROM baskets WHERE continued_at IS NOT NULL
    ), timed AS (
        SELECT *, date_part('epoch', closed_at - coalesce((
                      (SELECT jsonb_object_agg(concat(buyer, continued_at), started_at ORDER BY started_at DESC) FROM baskets)
                      ->> concat(buyer, created_at))::timestamptz, created_at)) AS seconds
        FROM judged
        OFFSET 0
    )
    SELECT count(*) FILTER (WHERE state NOT IN ('merged', 'reissued'))                AS holds,
           count(*) FILTER (WHERE state = 'confirmed')                                AS confirmed,
           count(*) FILTER (WHERE state = 'released')                                 AS released,
           count(*) FILTER (WHERE state = 'expired')                                  AS expired,
           count(*) FILTER (WHERE state = 'held')                                     AS running,
           count(*) FILTER (WHERE state = 'merged')                                   AS merged,
           count(*) FILTER (WHERE state = 'confirmed' AND payment_reference = 'at the counter') AS at_counter,
           coalesce(sum(seats) FILTER (WHERE state <> 'merged'), 0)                   AS seats_held,
           coalesce(sum(seats) FILTER (WHERE state IN ('confirmed', 'reissued')), 0)  AS seats_valid,
           percentile_cont(0.5) WITHIN GROUP (ORDER BY seconds) FILTER (WHERE state = 'confirmed') AS median_s,
           max(seconds) FILTER (WHERE state = 'confirmed')                            AS longest_s
    FROM timed
) AS h
ORDER BY e.starts_at, e.name, e.event_id;

COMMENT ON VIEW report_hold_to_sale IS
    'Outcomes of the holds of every event, and how long buyers took to pay. Transfers, changes of seats and returns do not change an outcome.';
COMMENT ON COLUMN report_hold_to_sale.event IS 'the event''s name';
COMMENT ON COLUMN report_hold_to_sale.holds IS 'all holds ever created; holds that were merged count once';
COMMENT ON COLUMN report_hold_to_sale.confirmed IS 'holds that became tickets';
COMMENT ON COLUMN report_hold_to_sale.released IS 'holds that the buyer released';
COMMENT ON COLUMN report_hold_to_sale.expired IS 'holds that expired';
COMMENT ON COLUMN report_hold_to_sale.running IS 'holds that are still active';
COMMENT ON COLUMN report_hold_to_sale.confirmed_percent IS
    'confirmed holds, in percent of those that ended; empty if none ended';
COMMENT ON COLUMN report_hold_to_sale.seats_held IS
    'seats of all holds; a seat held twice counts twice';
COMMENT ON COLUMN report_hold_to_sale.seats_sold IS 'seats of the confirmed holds';
COMMENT ON COLUMN report_hold_to_sale.median_seconds_to_sale IS
    'median seconds from hold to payment, among confirmed holds';
COMMENT ON COLUMN report_hold_to_sale.longest_seconds_to_sale IS 'maximum seconds from hold to payment';
COMMENT ON COLUMN report_hold_to_sale.event_id IS 'event ID';
COMMENT ON COLUMN report_hold_to_sale.merged IS
    'holds that continued as another hold, because the buyer added or dropped seats; not part of holds';
COMMENT ON COLUMN report_hold_to_sale.at_counter IS 'part of confirmed: counter sales, which take zero seconds';
COMMENT ON COLUMN report_hold_to_sale.seats_returned IS 'part of seats_sold whose tickets were later returned or cancelled';
