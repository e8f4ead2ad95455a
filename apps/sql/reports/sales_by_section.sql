CREATE OR REPLACE VIEW report_sales_by_section AS
SELECT e.name                                             AS event,
       s.section,
       major_units(s.price, e.minor_digits)               AS price,
       s.sold + s.held + s.available                      AS seats,
       s.sold,
       s.held,
       s.available,
       round(100.0 * s.sold / nullif(s.sold + s.held + s.available, 0), 1) AS sold_percent,
       major_units(s.amount, e.minor_digits)              AS revenue,
       e.currency,
       e.event_id,
       s.held_back,
       s.taken_out,
       v.status,
       s.free - s.available                               AS not_for_sale,
       major_units(s.refunded, e.minor_digits)            AS refunded,
       major_units(s.amount - s.refunded, e.minor_digits) AS revenue_after_refunds
FROM events e
JOIN (SELECT * FROM event_statuses WHERE status <> 'deleted') AS v USING (event_id),
LATERAL (SELECT section, min(seat_index) AS first_seat,
                coalesce(max(price) FILTER (WHERE kept IS NULL), max(price)) AS price,
                count(*) FILTER (WHERE state = 'sold')                       AS sold,
                count(*) FILTER (WHERE state = 'held' AND kept IS NULL)      AS held,
                count(*) FILTER (WHERE state = 'available')                  AS free,
                count(*) FILTER (WHERE state = 'available' AND v.status = 'published') AS available,
                count(*) FILTER (WHERE kept = 'held_back')                   AS held_back,
                count(*) FILTER (WHERE kept = 'taken_out')                   AS taken_out,
                coalesce(sum(paid), 0)::bigint                               AS amount,
                coalesce(sum(refunded), 0)::bigint                           AS refunded
         FROM (SELECT * FROM seats WHERE event_id = e.event_id) AS own
         -- Every ticket has a seat, but only a full join never runs as a nested loop.
         FULL JOIN (SELECT seat_index, price AS paid, refunded FROM ticket_purchases WHERE event_id = e.event_id) AS t USING (seat_index)
         GROUP BY section) AS s
ORDER BY e.name, e.event_id, s.first_seat;

COMMENT ON VIEW report_sales_by_section IS
    'Seats and revenue of every event by section, in the order of the layout.';
COMMENT ON COLUMN report_sales_by_section.event IS 'the event''s name';
COMMENT ON COLUMN report_sales_by_section.section IS 'the section';
COMMENT ON COLUMN report_sales_by_section.price IS
    'current list price of a seat; the highest if there are several';
COMMENT ON COLUMN report_sales_by_section.seats IS 'number of seats for sale: sold, held and available';
COMMENT ON COLUMN report_sales_by_section.sold IS 'seats with a ticket';
COMMENT ON COLUMN report_sales_by_section.held IS 'seats in a buyer''s basket';
COMMENT ON COLUMN report_sales_by_section.available IS 'seats that can be held';
COMMENT ON COLUMN report_sales_by_section.sold_percent IS 'sold as a percentage of seats';
COMMENT ON COLUMN report_sales_by_section.revenue IS 'the sum of the tickets'' prices';
COMMENT ON COLUMN report_sales_by_section.currency IS
    'ISO 4217 code of the amounts, which are in its major unit';
COMMENT ON COLUMN report_sales_by_section.event_id IS 'event ID';
COMMENT ON COLUMN report_sales_by_section.held_back IS 'unsold seats that only the counter may sell';
COMMENT ON COLUMN report_sales_by_section.taken_out IS 'seats removed from the event';
COMMENT ON COLUMN report_sales_by_section.status IS 'the event''s status: draft, published or cancelled';
COMMENT ON COLUMN report_sales_by_section.not_for_sale IS 'free seats of a draft or a cancelled event';
COMMENT ON COLUMN report_sales_by_section.refunded IS
    'part of revenue that was refunded or charged back while the tickets stayed valid';
COMMENT ON COLUMN report_sales_by_section.revenue_after_refunds IS 'revenue less refunded';
