-- The money that the staff of sales recorded by hand. `amount` is positive if it went into the till.
CREATE OR REPLACE VIEW sale_manual_bookings AS
WITH on_invoices AS (
    SELECT (booking ->> 'at')::timestamptz          AS at,
           (booking ->> 'by')::uuid                 AS booked_by,
           booking ->> 'method'                     AS method,
           booking ? 'is_goodwill'                  AS is_goodwill,
           booking ? 'is_reversal'                  AS is_reversal,
           (booking #>> '{amount,amount}')::numeric AS amount,
           booking #>> '{amount,currency}'          AS currency,
           entity                                   AS sale_id,
           data ->> 'reference'                     AS reference,
           (booking #>> '{reverses,by}')::uuid      AS reversed_cashier,
           -- A corrected invoice has a new reference, and the same paddle.
           'paddle ' || (data ->> 'paddle')         AS subject
    FROM records, jsonb_array_elements(data -> 'bookings') AS booking
    WHERE kind = 'invoice'
)
SELECT at, booked_by, method,
       CASE WHEN is_goodwill THEN 'goodwill_refund'
            WHEN (amount < 0) = is_reversal THEN 'invoice_payment'
            ELSE 'invoice_refund' END AS kind,
       is_reversal, amount, currency, sale_id, reference, reversed_cashier, subject
FROM on_invoices
UNION ALL
-- Below feature level 32, only an entry's posting reached SQL.
SELECT p.at, NULL::uuid, NULL::text, CASE p.to_account WHEN 'escrow' THEN 'invoice_payment' ELSE 'invoice_refund' END, false,
       major_units(CASE p.to_account WHEN 'escrow' THEN p.amount ELSE -p.amount END, p.minor_digits),
       p.currency, p.other_person, p.note, NULL::uuid, p.note
FROM postings p
LEFT JOIN (SELECT sale_id, min(at) AS at FROM on_invoices GROUP BY sale_id) AS earliest ON earliest.sale_id = p.other_person
WHERE p.movement = 'payment_recorded' AND 'escrow' IN (p.from_account, p.to_account) AND p.at < coalesce(earliest.at, 'infinity')
UNION ALL
SELECT at, recorded_by, method, CASE WHEN (amount < 0) = is_reversal THEN 'seller_payout' ELSE 'seller_repayment' END,
       is_reversal, -amount, currency, sale_id, 'consignor ' || consignor, reversed_cashier, 'consignor ' || consignor
FROM seller_payouts;
