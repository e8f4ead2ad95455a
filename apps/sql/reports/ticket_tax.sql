-- The tax is rounded for each order and each refund, as on invoices and credit notes.
CREATE OR REPLACE VIEW report_ticket_tax AS
SELECT t.month, e.name AS event, e.host, t.tax_percent, t.orders,
       round(t.paid, e.minor_digits)                      AS paid,
       round(t.refunded, e.minor_digits)                  AS refunded,
       round(t.paid - t.refunded - t.tax, e.minor_digits) AS net,
       t.tax, e.currency, e.event_id
FROM events e, LATERAL (
    SELECT date_trunc('month', entry.at AT TIME ZONE (SELECT name FROM chosen_time_zone))::date AS month, o.tax_percent,
           sum(entry.orders) AS orders, sum(entry.paid) AS paid, sum(entry.refunded) AS refunded,
           sum(round((entry.paid - entry.refunded) * o.tax_percent / (100 + o.tax_percent), e.minor_digits)) AS tax
    FROM (SELECT total, refunds, tax_percent,
                 -- A payment that arrives after its hold has expired buys the seats under another hold.
                 coalesce((SELECT closed_at FROM holds
                           WHERE event_id = e.event_id AND hold_id = (data ->> 'order_id')::uuid AND payment_reference IS NOT NULL),
                          ((SELECT jsonb_object_agg(concat(buyer, payment_reference), closed_at ORDER BY closed_at DESC)
                            FROM holds WHERE event_id = e.event_id AND closed_at = created_at AND payment_reference IS NOT NULL)
                           ->> concat(data ->> 'buyer', data ->> 'payment_reference'))::timestamptz,
                          (data ->> 'ordered_at')::timestamptz) AS paid_at
          FROM paid_orders WHERE event_id = e.event_id OFFSET 0) AS o,
         LATERAL (SELECT o.paid_at, 1, o.total, 0
                  UNION ALL
                  SELECT (refund ->> 'since')::timestamptz, 0, 0, (refund #>> '{money,amount}')::numeric
                  FROM jsonb_array_elements(o.refunds) AS refund) AS entry (at, orders, paid, refunded)
    GROUP BY 1, 2
) AS t
ORDER BY t.month DESC, e.name, e.event_id, t.tax_percent;

COMMENT ON VIEW report_ticket_tax IS
    'Tax included in ticket orders less refunds, by month, event and rate; latest first. Tickets that an external shop sold are left out.';
COMMENT ON COLUMN report_ticket_tax.month IS
    'first day of the month of the payment or refund, in UTC or in the zone set as spacegrid.time_zone';
COMMENT ON COLUMN report_ticket_tax.event IS 'the event''s name';
COMMENT ON COLUMN report_ticket_tax.host IS 'user ID of the event''s current host';
COMMENT ON COLUMN report_ticket_tax.tax_percent IS 'tax rate in percent at the order''s checkout';
COMMENT ON COLUMN report_ticket_tax.orders IS 'orders paid in this month';
COMMENT ON COLUMN report_ticket_tax.paid IS 'total of these orders, including tax';
COMMENT ON COLUMN report_ticket_tax.refunded IS
    'refunds and chargebacks of this month, including tax, also for orders of earlier months';
COMMENT ON COLUMN report_ticket_tax.net IS 'paid less refunded, without the tax';
COMMENT ON COLUMN report_ticket_tax.tax IS 'tax included in paid less refunded';
COMMENT ON COLUMN report_ticket_tax.currency IS 'ISO 4217 code of the amounts, which are in its major unit';
COMMENT ON COLUMN report_ticket_tax.event_id IS 'event ID';
