-- The same sums and roundings as the figures that the grid shows an event's host.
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
    'What of every event''s money is its host''s, as things stand.';
COMMENT ON COLUMN report_host_settlements.event IS 'the event''s name';
COMMENT ON COLUMN report_host_settlements.host IS 'whose it is';
COMMENT ON COLUMN report_host_settlements.starts_at IS 'when it starts';
COMMENT ON COLUMN report_host_settlements.paid IS 'all that buyers paid for orders, online and at the counter';
COMMENT ON COLUMN report_host_settlements.gone_back IS 'what went back, or is to';
COMMENT ON COLUMN report_host_settlements.tax IS 'the tax that the difference contains';
COMMENT ON COLUMN report_host_settlements.fees IS 'the house''s, of each good ticket';
COMMENT ON COLUMN report_host_settlements.commission IS 'the house''s, of the rest';
COMMENT ON COLUMN report_host_settlements.for_host IS 'paid, less what went back, fees and commission';
COMMENT ON COLUMN report_host_settlements.by_shops IS
    'what tickets cost that have no order: their money is a shop''s, and in no other column';
COMMENT ON COLUMN report_host_settlements.at_counter IS
    'what of paid, less what went back, was taken at the counter';
COMMENT ON COLUMN report_host_settlements.currency IS
    'ISO 4217 code of the amounts, which are in its major unit';
COMMENT ON COLUMN report_host_settlements.event_id IS 'the event';
