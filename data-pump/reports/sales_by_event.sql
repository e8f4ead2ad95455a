CREATE OR REPLACE VIEW report_sales_by_event AS
WITH state AS (
    SELECT event_id,
           count(*) FILTER (WHERE state = 'sold')      AS sold,
           count(*) FILTER (WHERE state = 'held' AND kept IS NULL) AS held,
           count(*) FILTER (WHERE state = 'available') AS available,
           count(*) FILTER (WHERE kept = 'held_back')  AS held_back,
           count(*) FILTER (WHERE kept = 'taken_out')  AS taken_out,
           count(kept)::integer                        AS kept
    FROM seats
    GROUP BY event_id
), revenue AS (
    SELECT event_id, sum(price)::bigint AS amount, count(DISTINCT buyer) AS buyers
    FROM tickets
    GROUP BY event_id
)
SELECT e.name,
       e.artist,
       e.venue,
       date_trunc('minute', e.starts_at)                         AS starts_at,
       e.seats - coalesce(s.kept, 0)                             AS seats,
       coalesce(s.sold, 0)                                       AS sold,
       coalesce(s.held, 0)                                       AS held,
       coalesce(s.available, 0)                                  AS available,
       round(100.0 * coalesce(s.sold, 0) / nullif(e.seats - s.kept, 0), 1) AS sold_percent,
       coalesce(r.buyers, 0)                                     AS buyers,
       major_units(coalesce(r.amount, 0), e.minor_digits)        AS revenue,
       e.currency,
       e.event_id,
       coalesce(s.held_back, 0)                                  AS held_back,
       coalesce(s.taken_out, 0)                                  AS taken_out
FROM events e
LEFT JOIN state s USING (event_id)
LEFT JOIN revenue r USING (event_id)
ORDER BY e.starts_at, e.name, e.event_id;

COMMENT ON VIEW report_sales_by_event IS
    'Seats, buyers and revenue of every event, by the time at which it starts.';
COMMENT ON COLUMN report_sales_by_event.name IS 'the event''s name';
COMMENT ON COLUMN report_sales_by_event.artist IS 'the performer';
COMMENT ON COLUMN report_sales_by_event.venue IS 'the venue';
COMMENT ON COLUMN report_sales_by_event.starts_at IS 'when the event starts';
COMMENT ON COLUMN report_sales_by_event.seats IS 'number of seats, without those held back or taken out';
COMMENT ON COLUMN report_sales_by_event.sold IS 'seats with a ticket';
COMMENT ON COLUMN report_sales_by_event.held IS 'seats in a buyer''s basket';
COMMENT ON COLUMN report_sales_by_event.available IS 'seats that can be held';
COMMENT ON COLUMN report_sales_by_event.sold_percent IS 'sold as a percentage of seats';
COMMENT ON COLUMN report_sales_by_event.buyers IS 'people with at least one ticket';
COMMENT ON COLUMN report_sales_by_event.revenue IS 'the sum of the tickets'' prices';
COMMENT ON COLUMN report_sales_by_event.currency IS
    'ISO 4217 code of the amounts, which are in its major unit';
COMMENT ON COLUMN report_sales_by_event.event_id IS 'event ID';
COMMENT ON COLUMN report_sales_by_event.held_back IS 'unsold seats that only the counter may sell';
COMMENT ON COLUMN report_sales_by_event.taken_out IS 'seats removed from the event';
