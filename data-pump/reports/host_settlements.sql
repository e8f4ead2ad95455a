-- The sums and the rounding match the figures that the grid shows to an event's host.
CREATE OR REPLACE VIEW report_host_settlements AS
SELECT e.name                                                         AS event,
       e.host,
       date_trunc('minute', e.starts_at)                              AS starts_at,
       round(o.paid, e.minor_digits)                                  AS paid,
       round(o.gone_back, e.minor_digits)                             AS gone_back,
       round(o.rest * coalesce(s.tax_percent, 0) / (100 + coalesce(s.tax_percent, 0)), e.minor_digits) AS tax,
       round(f.fees, e.minor_digits)                                  AS fees,
       c.commission,
       round(o.rest - f.fees - c.commission, e.minor_digits)          AS for_host,
       round(major_units(k.takings, e.minor_digits) - t.prices, e.minor_digits) AS by_shops,
       round(o.at_counter, e.minor_digits)                            AS at_counter,
       e.currency,
       e.event_id
FROM events e
LEFT JOIN shows s USING (event_id),
LATERAL (SELECT coalesce(sum(total), 0)                               AS paid,
                coalesce(sum(gone_back), 0)                           AS gone_back,
                coalesce(sum(total - gone_back), 0)                   AS rest,
                coalesce(sum(total - gone_back) FILTER (WHERE cashier IS NOT NULL), 0) AS at_counter
         FROM orders WHERE event_id = e.event_id AND stage = 'paid') AS o,
LATERAL (SELECT coalesce(sum(price), 0)                               AS prices,
                coalesce(sum(least(price, coalesce(s.fee, 0))), 0)    AS fees
         FROM order_tickets WHERE event_id = e.event_id AND stage = 'paid') AS t,
LATERAL (SELECT coalesce(sum(price), 0)::bigint AS takings FROM tickets WHERE event_id = e.event_id) AS k,
LATERAL (SELECT least(t.fees, o.rest) AS fees) AS f,
LATERAL (SELECT round((o.rest - f.fees) * coalesce(s.commission_percent, 0) * 0.01, e.minor_digits) AS commission) AS c
ORDER BY e.starts_at, e.name, e.event_id;

COMMENT ON VIEW report_host_settlements IS
    'The host''s current share of the revenue of every event.';
COMMENT ON COLUMN report_host_settlements.event IS 'the event''s name';
COMMENT ON COLUMN report_host_settlements.host IS 'user ID of the host';
COMMENT ON COLUMN report_host_settlements.starts_at IS 'when the event starts';
COMMENT ON COLUMN report_host_settlements.paid IS 'total that buyers paid for orders, online and at the counter';
COMMENT ON COLUMN report_host_settlements.gone_back IS 'completed and pending refunds';
COMMENT ON COLUMN report_host_settlements.tax IS 'tax included in paid less gone_back';
COMMENT ON COLUMN report_host_settlements.fees IS 'the operator''s fees, charged per valid ticket';
COMMENT ON COLUMN report_host_settlements.commission IS 'the operator''s commission on the amount after refunds and fees';
COMMENT ON COLUMN report_host_settlements.for_host IS 'paid, less refunds, fees and commission';
COMMENT ON COLUMN report_host_settlements.by_shops IS
    'total price of tickets without an order; a shop collected this money, and no other column includes it';
COMMENT ON COLUMN report_host_settlements.at_counter IS
    'part of paid, less refunds, that was received at the counter';
COMMENT ON COLUMN report_host_settlements.currency IS
    'ISO 4217 code of the amounts, which are in its major unit';
COMMENT ON COLUMN report_host_settlements.event_id IS 'event ID';
