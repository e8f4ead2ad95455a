-- Paid orders with the rates of their checkout. Replaced terms have a record `order_terms`; the current ones are the event's own.
-- `refunds` leaves out those of duplicate payments. `worth` is the price of the valid tickets, less their partial refunds.
CREATE OR REPLACE VIEW paid_orders AS
SELECT r.entity                                                   AS event_id,
       r.data,
       (r.data #>> '{total,amount}')::numeric                     AS total,
       own.refunds,
       (SELECT coalesce(sum((refund #>> '{money,amount}')::numeric), 0) FROM jsonb_array_elements(own.refunds) AS refund) AS refunded,
       (SELECT coalesce(sum((ticket #>> '{price,amount}')::numeric - coalesce((ticket #>> '{refunded,amount}')::numeric, 0)), 0)
        FROM jsonb_array_elements(r.data -> 'tickets') AS ticket) AS worth,
       coalesce(past.data ->> 'tax', present.data #>> '{billing,tax}', '0')::numeric       AS tax_percent,
       coalesce(coalesce(past.data, present.data) #>> '{share,fee,amount}', '0')::numeric AS fee,
       coalesce(coalesce(past.data, present.data) #>> '{share,commission}', '0')::numeric AS commission_percent
FROM records r
LEFT JOIN records past ON past.kind = 'order_terms' AND past.entity = r.entity AND past.part = coalesce(r.data ->> 'terms_version', '0')
LEFT JOIN records present ON present.kind = 'show' AND present.entity = r.entity AND present.part = '',
LATERAL (SELECT jsonb_path_query_array(r.data, '$.refunds[*] ? (!exists(@.payment_reference))') AS refunds) AS own
WHERE r.kind = 'order' AND r.data ->> 'stage' = 'paid';
