-- The sums and the rounding match the figures that the grid shows to an event's host: the orders of each version of the
-- terms are settled by themselves.
CREATE OR REPLACE VIEW report_host_settlements AS
SELECT e.name                                                         AS event,
       e.host,
       date_trunc('minute', e.starts_at)                              AS starts_at,
       round(o.paid, e.minor_digits)                                  AS paid,
       round(o.gone_back, e.minor_digits)                             AS gone_back,
       round(o.tax, e.minor_digits)                                   AS tax,
       round(o.fees, e.minor_digits)                                  AS fees,
       round(o.commission, e.minor_digits)                            AS commission,
       round(o.rest - o.fees - o.commission, e.minor_digits)          AS for_host,
       round(major_units(k.takings, e.minor_digits) - o.prices, e.minor_digits) AS by_shops,
       round(o.at_counter, e.minor_digits)                            AS at_counter,
       e.currency,
       e.event_id
FROM events e
JOIN (SELECT event_id FROM event_statuses WHERE status <> 'deleted') AS v USING (event_id),
LATERAL (SELECT coalesce(sum(paid), 0)                                AS paid,
                coalesce(sum(paid - rest), 0)                         AS gone_back,
                coalesce(sum(rest), 0)                                AS rest,
                coalesce(sum(at_counter), 0)                          AS at_counter,
                coalesce(sum(prices), 0)                              AS prices,
                coalesce(sum(fees), 0)                                AS fees,
                coalesce(sum(round(rest * tax_percent / (100 + tax_percent), e.minor_digits)), 0) AS tax,
                coalesce(sum(round((rest - fees) * commission_percent * 0.01, e.minor_digits)), 0) AS commission
         FROM (SELECT tax_percent,
                      commission_percent,
                      sum(total)                                      AS paid,
                      sum(total - refunded)                           AS rest,
                      sum(total - refunded) FILTER (WHERE data ? 'counter') AS at_counter,
                      sum(t.prices)                                   AS prices,
                      least(sum(t.fees), sum(total - refunded))       AS fees
               FROM paid_orders p,
               LATERAL (SELECT coalesce(sum((ticket #>> '{price,amount}')::numeric), 0) AS prices,
                               coalesce(sum(least((ticket #>> '{price,amount}')::numeric
                                                  - coalesce((ticket #>> '{refunded,amount}')::numeric, 0), p.fee)), 0) AS fees
                        FROM jsonb_array_elements(p.data -> 'tickets') AS ticket) AS t
               WHERE p.event_id = e.event_id
               GROUP BY data ->> 'terms_version', tax_percent, commission_percent) AS versions) AS o,
LATERAL (SELECT coalesce(sum(price), 0)::bigint AS takings FROM tickets WHERE event_id = e.event_id) AS k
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
