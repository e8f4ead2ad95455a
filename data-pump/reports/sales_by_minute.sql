CREATE OR REPLACE VIEW report_sales_by_minute AS
WITH sold AS (
    SELECT event_id,
           date_trunc('minute', coalesce(m.first_sold_at, t.sold_at)) AS minute,
           count(*)                                                   AS tickets,
           count(DISTINCT coalesce(m.first_hold_id, hold_id))         AS purchases,
           sum(t.price)                                               AS amount
    FROM tickets t
    LEFT JOIN moved_holds m USING (event_id, hold_id)
    GROUP BY 1, 2
)
SELECT e.name                                                              AS event,
       s.minute,
       s.tickets,
       s.purchases,
       major_units(s.amount::bigint, e.minor_digits)                       AS revenue,
       (sum(s.tickets) OVER so_far)::bigint                                AS tickets_so_far,
       major_units((sum(s.amount) OVER so_far)::bigint, e.minor_digits)    AS revenue_so_far,
       e.currency,
       event_id
FROM sold s
JOIN events e USING (event_id)
WINDOW so_far AS (PARTITION BY event_id ORDER BY s.minute)
ORDER BY e.name, event_id, s.minute;

COMMENT ON VIEW report_sales_by_minute IS
    'Tickets sold in each minute of each event. A ticket that was moved counts where it was bought. Minutes without a sale have no row.';
COMMENT ON COLUMN report_sales_by_minute.event IS 'the event''s name';
COMMENT ON COLUMN report_sales_by_minute.minute IS 'start of the minute';
COMMENT ON COLUMN report_sales_by_minute.tickets IS 'tickets sold in this minute';
COMMENT ON COLUMN report_sales_by_minute.purchases IS
    'holds paid in this minute, each with one or more tickets';
COMMENT ON COLUMN report_sales_by_minute.revenue IS 'the sum of these tickets'' prices';
COMMENT ON COLUMN report_sales_by_minute.tickets_so_far IS
    'tickets of the event sold up to the minute''s end';
COMMENT ON COLUMN report_sales_by_minute.revenue_so_far IS 'revenue of the event up to the minute''s end';
COMMENT ON COLUMN report_sales_by_minute.currency IS
    'ISO 4217 code of the amounts, which are in its major unit';
COMMENT ON COLUMN report_sales_by_minute.event_id IS 'event ID';
