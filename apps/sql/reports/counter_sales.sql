CREATE OR REPLACE VIEW report_counter_sales AS
SELECT (o.ordered_at AT TIME ZONE (SELECT name FROM chosen_time_zone))::date AS day,
       o.cashier,
       e.name                                                   AS event,
       o.way,
       count(*)                                                 AS orders,
       sum(o.seats)                                             AS tickets,
       round(sum(o.total), e.minor_digits)                      AS paid,
       round(sum(o.gone_back - o.owed), e.minor_digits)         AS paid_back,
       round(sum(o.owed), e.minor_digits)                       AS owed,
       e.currency,
       event_id
FROM orders o
JOIN events e USING (event_id)
WHERE o.cashier IS NOT NULL
GROUP BY 1, o.cashier, event_id, e.name, e.minor_digits, e.currency, o.way
ORDER BY day DESC, o.cashier, e.name, event_id, o.way;

COMMENT ON VIEW report_counter_sales IS
    'Counter sales by day, cashier, event and payment method; latest first.';
COMMENT ON COLUMN report_counter_sales.day IS 'the day of the sale, in UTC or in the zone set as spacegrid.time_zone';
COMMENT ON COLUMN report_counter_sales.cashier IS 'user ID of the cashier';
COMMENT ON COLUMN report_counter_sales.event IS 'the event''s name';
COMMENT ON COLUMN report_counter_sales.way IS 'payment method: cash or terminal';
COMMENT ON COLUMN report_counter_sales.orders IS 'number of orders, each with one or more tickets';
COMMENT ON COLUMN report_counter_sales.tickets IS 'tickets in these orders, including those that are no longer valid';
COMMENT ON COLUMN report_counter_sales.paid IS 'amount that the cashier received';
COMMENT ON COLUMN report_counter_sales.paid_back IS
    'part of paid that has been refunded since, on any day and by any cashier; count tills with report_tills';
COMMENT ON COLUMN report_counter_sales.owed IS 'part of paid that is still to be refunded at the counter';
COMMENT ON COLUMN report_counter_sales.currency IS
    'ISO 4217 code of the amounts, which are in its major unit';
COMMENT ON COLUMN report_counter_sales.event_id IS 'event ID';
