-- Money of orders that went back, a refund a row: how far each is, and what else is known of it.
CREATE VIEW refunds AS
SELECT entity                                     AS event_id,
       (data ->> 'order_id')::uuid                AS order_id,
       (refund ->> 'refund_id')::uuid             AS refund_id,
       (data ->> 'buyer')::uuid                   AS buyer,
       (refund ->> 'since')::timestamptz          AS since,
       refund ->> 'stage'                         AS stage,
       refund ->> 'detail'                        AS detail,
       (refund #>> '{money,amount}')::numeric     AS amount,
       refund #>> '{money,currency}'              AS currency,
       coalesce(refund ->> 'payment_reference', data ->> 'payment_reference') AS payment_reference
FROM records,
     jsonb_array_elements(coalesce(data -> 'refunds', '[]')) AS refund
WHERE kind = 'order';

-- What buyers' banks want back, or have taken back.
CREATE VIEW disputes AS
SELECT entity                                     AS event_id,
       (data ->> 'order_id')::uuid                AS order_id,
       (data ->> 'buyer')::uuid                   AS buyer,
       dispute ->> 'reference'                    AS reference,
       (dispute ->> 'since')::timestamptz         AS since,
       dispute ->> 'state'                        AS state,
       (dispute #>> '{money,amount}')::numeric    AS amount,
       dispute #>> '{money,currency}'             AS currency
FROM records,
     jsonb_array_elements(coalesce(data -> 'disputes', '[]')) AS dispute
WHERE kind = 'order';
