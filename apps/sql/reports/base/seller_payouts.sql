-- A consignor's repayment has a negative `amount`. A reversal has the opposite sign of the booking that it cancels.
CREATE OR REPLACE VIEW seller_payouts AS
SELECT entity                                AS sale_id,
       (data ->> 'consignor')::integer       AS consignor,
       (data ->> 'number')::integer          AS number,
       (data ->> 'at')::timestamptz          AS at,
       (data ->> 'by')::uuid                 AS recorded_by,
       (data #>> '{amount,amount}')::numeric AS amount,
       data #>> '{amount,currency}'          AS currency,
       data ->> 'method'                     AS method,
       data ? 'is_reversal'                  AS is_reversal,
       (data #>> '{reverses,by}')::uuid      AS reversed_cashier
FROM records
WHERE kind = 'payout';
