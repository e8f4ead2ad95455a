-- The sums and the rounding match the figures that the grid shows to an event's host: the orders of each version of the
-- terms are settled by themselves. Replaced versions have a record `order_terms`; the current one is the event's own.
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
LEFT JOIN shows s USING (event_id),
LATERAL (SELECT coalesce(sum(paid), 0)                                AS paid,
                coalesce(sum(paid - rest), 0)                         AS gone_back,
                coalesce(sum(rest), 0)                                AS rest,
                coalesce(sum(at_counter), 0)                          AS at_counter,
                coalesce(sum(prices), 0)                              AS prices,
                coalesce(sum(fees), 0)                                AS fees,
                coalesce(sum(round(rest * tax_percent / (100 + tax_percent), e.minor_digits)), 0) AS tax,
                coalesce(sum(round((rest - fees) * commission_percent * 0.01, e.minor_digits)), 0) AS commission
         FROM (SELECT rates.tax_percent,
                      rates.commission_percent,
                      sum(m.total)                                    AS paid,
                      sum(m.total - m.refunded)                       AS rest,
                      sum(m.total - m.refunded) FILTER (WHERE r.data -> 'counter' IS NOT NULL) AS at_counter,
                      sum(t.prices)                                   AS prices,
                      least(sum(t.fees), sum(m.total - m.refunded))   AS fees
               FROM records r
               LEFT JOIN records past
                      ON past.kind = 'order_terms' AND past.entity = r.entity AND past.part = coalesce(r.data ->> 'terms_version', '0'),
               LATERAL (SELECT coalesce(CASE WHEN past.data IS NULL THEN s.tax_percent ELSE (past.data ->> 'tax')::numeric END, 0) AS tax_percent,
                               coalesce(CASE WHEN past.data IS NULL THEN s.fee ELSE (past.data #>> '{share,fee,amount}')::numeric END, 0) AS fee,
                               coalesce(CASE WHEN past.data IS NULL THEN s.commission_percent
                                             ELSE (past.data #>> '{share,commission}')::numeric END, 0) AS commission_percent) AS rates,
               LATERAL (SELECT (r.data #>> '{total,amount}')::numeric AS total,
                               coalesce(sum((refund #>> '{money,amount}')::numeric), 0) AS refunded
                        FROM jsonb_array_elements(coalesce(r.data -> 'refunds', '[]')) AS refund
                        WHERE refund ->> 'payment_reference' IS NULL) AS m,
               LATERAL (SELECT coalesce(sum((ticket #>> '{price,amount}')::numeric), 0) AS prices,
                               coalesce(sum(least((ticket #>> '{price,amount}')::numeric
                                                  - coalesce((ticket #>> '{refunded,amount}')::numeric, 0), rates.fee)), 0) AS fees
                        FROM jsonb_array_elements(coalesce(r.data -> 'tickets', '[]')) AS ticket) AS t
               WHERE r.kind = 'order' AND r.entity = e.event_id AND r.data ->> 'stage' = 'paid'
               GROUP BY r.data ->> 'terms_version', rates.tax_percent, rates.commission_percent) AS versions) AS o,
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
