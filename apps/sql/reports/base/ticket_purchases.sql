-- Every valid ticket with its original purchase and its partial refunds, in minor units. `holder` has the ticket now.
CREATE OR REPLACE VIEW ticket_purchases AS
SELECT e.event_id, t.seat_index, t.ticket_id, t.price, coalesce(t.refunded::bigint, 0) AS refunded, t.buyer AS holder,
       coalesce((t.origin ->> 'buyer')::uuid, t.buyer)                 AS buyer,
       coalesce((t.origin ->> 'hold_id')::uuid, t.hold_id)             AS hold_id,
       coalesce(t.origin ->> 'payment_reference', t.payment_reference) AS payment_reference,
       CASE WHEN t.origin IS NULL THEN t.sold_at ELSE (t.origin ->> 'sold_at')::timestamptz END AS sold_at,
       t.log_index, t.seq
FROM events e, LATERAL (
    SELECT *,
           (SELECT origins FROM hold_origins WHERE event_id = e.event_id) -> hold_id::text AS origin,
           -- Refunds made at the provider and chargebacks name no ticket, so they are spread over the order's tickets by their worth.
           (SELECT jsonb_object_agg(s.ticket_id, power(10::numeric, e.minor_digits)
                                                 * (s.refunded + round(o.unassigned * s.so_far / o.worth, e.minor_digits)
                                                    - round(o.unassigned * (s.so_far - s.worth) / o.worth, e.minor_digits)))
            FROM (SELECT data, coalesce(nullif(worth, 0), 1) AS worth, greatest(worth + refunded - total, 0) AS unassigned
                  FROM paid_orders WHERE event_id = e.event_id AND data ? 'refunds' OFFSET 0) AS o,
                 LATERAL (SELECT ticket ->> 'ticket_id' AS ticket_id, refunded, price - refunded AS worth,
                                 sum(price - refunded) OVER (ORDER BY place) AS so_far
                          FROM jsonb_array_elements(o.data -> 'tickets') WITH ORDINALITY AS listed (ticket, place),
                               LATERAL (SELECT (ticket #>> '{price,amount}')::numeric AS price,
                                               coalesce((ticket #>> '{refunded,amount}')::numeric, 0) AS refunded) AS amounts) AS s
           ) -> ticket_id::text AS refunded
    FROM tickets
    WHERE event_id = e.event_id
    -- This keeps the subquery separate, so that both objects are built once for each event.
    OFFSET 0
) AS t;
