-- Consignors, recorded payments, separate tax rates and corrections of sales with lots. A consignor appears only as their number in
-- the sale; `sale_consignors` returns their code and name.

CREATE INDEX changes_sale_office ON changes (entity, log_index) WHERE kind IN ('sale_corrected', 'statement_issued', 'seller_paid');

-- `number` is that of the lot, consignor, paddle or invoice, depending on `kind`.
CREATE VIEW sale_corrections AS
SELECT entity                                                  AS sale_id,
       at,
       (payload #>> '{Domain,Saleroom,Corrected,by}')::uuid    AS corrected_by,
       payload #>> '{Domain,Saleroom,Corrected,kind}'          AS kind,
       (payload #>> '{Domain,Saleroom,Corrected,number}')::integer AS number,
       ARRAY(SELECT jsonb_array_elements_text(payload #> '{Domain,Saleroom,Corrected,fields}')) AS fields
FROM changes
WHERE kind = 'sale_corrected';

-- The lots that name a consignor or are on a seller's account. The columns after `consignor` are null until the lot is paid.
CREATE VIEW consignments AS
SELECT l.entity                                                                   AS sale_id,
       (l.data ->> 'lot')::integer                                                AS lot,
       coalesce(l.data ->> 'consignor', s.data ->> 'consignor')::integer          AS consignor,
       CASE WHEN s.data IS NOT NULL THEN s.data ? 'is_payable' END                AS is_payable,
       (s.data #>> '{commission_rate,percent}')::numeric                          AS commission_tax_percent,
       (s.data #>> '{house_hammer_tax,amount}')::numeric                          AS house_hammer_tax
FROM records l
LEFT JOIN LATERAL (SELECT data FROM records WHERE kind = 'settlement' AND entity = l.entity AND part = l.part LIMIT 1) s ON true
WHERE l.kind = 'lot' AND (l.data ? 'consignor' OR s.data ? 'consignor');

-- The taxed parts of invoice lines: `hammer`, and `premium` with shipping. Sales published below feature level 20 have no rows.
CREATE VIEW invoice_taxes AS
SELECT entity                                           AS sale_id,
       number,
       (line ->> 'lot')::integer                        AS lot,
       taxed.part,
       (amounts ->> 'percent')::numeric                 AS tax_percent,
       amounts ? 'is_included'                          AS is_included,
       (amounts #>> '{net,amount}')::numeric            AS net,
       (amounts #>> '{tax,amount}')::numeric            AS tax,
       amounts #>> '{tax,currency}'                     AS currency,
       CASE taxed.part WHEN 'hammer' THEN line #>> '{cost,taxes,hammer_owed_by}' ELSE 'house' END AS owed_by,
       line #>> '{cost,tax_rule}'                       AS tax_rule,
       exemption,
       issued_at,
       state = 'credit_note'                            AS is_credit_note
FROM records,
     jsonb_to_record(data) AS head (number integer, issued_at timestamptz, state text, exemption text, lines jsonb),
     jsonb_array_elements(lines) AS line,
     LATERAL (VALUES ('hammer', line #> '{cost,taxes,hammer}'), ('premium', line #> '{cost,taxes,premium}')) AS taxed (part, amounts)
WHERE kind = 'invoice' AND amounts IS NOT NULL;

-- The invoices with recorded payments or an applied deposit.
CREATE VIEW invoice_prepayments AS
SELECT entity                                                AS sale_id,
       (data ->> 'number')::integer                          AS number,
       data ->> 'state'                                      AS state,
       coalesce((data #>> '{prepaid,amount}')::numeric, 0)    AS prepaid,
       coalesce((data #>> '{refund_due,amount}')::numeric, 0) AS refund_due,
       data #>> '{total,currency}'                           AS currency
FROM records
WHERE kind = 'invoice' AND data ?| ARRAY['prepaid', 'refund_due'];

CREATE VIEW seller_statements AS
SELECT entity                                         AS sale_id,
       (data ->> 'number')::integer                   AS number,
       data ->> 'reference'                           AS reference,
       (data ->> 'consignor')::integer                AS consignor,
       (data ->> 'issued_at')::timestamptz            AS issued_at,
       jsonb_array_length(data -> 'lines')            AS lines,
       (data #>> '{proceeds,amount}')::numeric        AS proceeds,
       (data #>> '{in_wallet,amount}')::numeric       AS in_wallet,
       (data #>> '{brought_forward,amount}')::numeric AS brought_forward,
       (data #>> '{balance,amount}')::numeric         AS balance,
       data #>> '{balance,currency}'                  AS currency
FROM records
WHERE kind = 'statement';

CREATE VIEW seller_payouts AS
SELECT entity                                AS sale_id,
       (data ->> 'consignor')::integer       AS consignor,
       (data ->> 'number')::integer          AS number,
       (data ->> 'at')::timestamptz          AS at,
       (data ->> 'by')::uuid                 AS recorded_by,
       (data #>> '{amount,amount}')::numeric AS amount,
       data #>> '{amount,currency}'          AS currency,
       data ->> 'method'                     AS method
FROM records
WHERE kind = 'payout';
