CREATE OR REPLACE VIEW report_sales_by_event AS
SELECT e.name,
       e.artist,
       e.venue,
       date_trunc('minute', e.starts_at)                         AS starts_at,
       (s.sold + s.held + s.available)::integer                  AS seats,
       s.sold,
       s.held,
       s.available,
       round(100.0 * s.sold / nullif(s.sold + s.held + s.available, 0), 1) AS sold_percent,
       t.holders                                                 AS buyers,
       major_units(t.amount, e.minor_digits)                     AS revenue,
       e.currency,
       e.event_id,
       s.held_back,
       s.taken_out,
       v.status,
       s.free - s.available                                      AS not_for_sale,
       t.original_buyers,
       major_units(t.refunded, e.minor_digits)                   AS refunded,
       major_units(t.amount - t.refunded, e.minor_digits)        AS revenue_after_refunds,
       (SELECT round(coalesce(sum(greatest(total - refunded - worth, 0)), 0), e.minor_digits)
        FROM paid_orders
        WHERE event_id = e.event_id
          AND coalesce(jsonb_array_length(data -> 'tickets'), 0) < jsonb_array_length(data -> 'seats')) AS retained
FROM events e
JOIN (SELECT * FROM event_statuses WHERE status <> 'deleted') AS v USING (event_id),
LATERAL (SELECT count(*) FILTER (WHERE state = 'sold')                  AS sold,
                count(*) FILTER (WHERE state = 'held' AND kept IS NULL) AS held,
                count(*) FILTER (WHERE state = 'available')             AS free,
                count(*) FILTER (WHERE state = 'available' AND v.status = 'published') AS available,
                count(*) FILTER (WHERE kept = 'held_back')              AS held_back,
                count(*) FILTER (WHERE kept = 'taken_out')              AS taken_out
         FROM seats WHERE event_id = e.event_id) AS s,
LATERAL (SELECT coalesce(sum(price), 0)::bigint AS amount, coalesce(sum(refunded), 0)::bigint AS refunded,
                count(DISTINCT holder) AS holders, count(DISTINCT buyer) AS original_buyers
         FROM ticket_purchases WHERE event_id = e.event_id) AS t
ORDER BY e.starts_at, e.name, e.event_id;

COMMENT ON VIEW report_sales_by_event IS
    'Seats, buyers and revenue of every event, by the time at which it starts.';
COMMENT ON COLUMN report_sales_by_event.name IS 'the event''s name';
COMMENT ON COLUMN report_sales_by_event.artist IS 'the performer';
COMMENT ON COLUMN report_sales_by_event.venue IS 'the venue';
COMMENT ON COLUMN report_sales_by_event.starts_at IS 'when the event starts';
COMMENT ON COLUMN report_sales_by_event.seats IS 'number of seats for sale: sold, held and available';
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
COMMENT ON COLUMN report_sales_by_event.status IS 'the event''s status: draft, published or cancelled';
COMMENT ON COLUMN report_sales_by_event.not_for_sale IS 'free seats of a draft or a cancelled event';
COMMENT ON COLUMN report_sales_by_event.original_buyers IS 'people who bought the valid tickets; a transfer does not change it';
COMMENT ON COLUMN report_sales_by_event.refunded IS
    'part of revenue that was refunded or charged back while the tickets stayed valid';
COMMENT ON COLUMN report_sales_by_event.revenue_after_refunds IS 'revenue less refunded';
COMMENT ON COLUMN report_sales_by_event.retained IS
    'money kept from returned tickets, such as cancellation fees; not part of revenue';
