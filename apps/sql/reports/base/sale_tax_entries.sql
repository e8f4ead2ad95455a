-- The journal behind report_tax_by_rate: one row for each taxed `part` (hammer, premium or commission) of a lot. Credit notes and
-- reversals are rows of their own, with the `sign` -1 and negative amounts. `number` is that of the invoice or credit note.
CREATE OR REPLACE VIEW sale_tax_entries AS
SELECT s.sale_id, t.at, t.number, t.lot, t.issuer, t.part, t.tax_rule, t.tax_percent, t.owed_by, t.exemption, t.sign,
       t.sign * t.net AS net, t.sign * t.tax AS tax, s.currency
FROM sales_with_lots s, LATERAL (
    WITH issuers AS MATERIALIZED (
        SELECT at, log_index, seq, payload #>> '{Domain,Saleroom,Set,terms,issuer,name}' AS name
        FROM changes WHERE kind = 'sale_set' AND entity = s.sale_id
    ), documents AS MATERIALIZED (
        -- A credit note has the issuer of the invoice that it corrects.
        SELECT jsonb_object_agg(number, jsonb_build_object(
                   'issued_at', issued_at, 'paid_at', paid_at,
                   'issuer', coalesce((SELECT name FROM issuers WHERE at <= invoiced_at ORDER BY log_index DESC, seq DESC LIMIT 1), s.issuer)))
        FROM (SELECT number, issued_at, paid_at, min(issued_at) OVER (PARTITION BY coalesce(corrects, number)) AS invoiced_at
              FROM invoices WHERE sale_id = s.sale_id) AS dated
    ), invoiced AS (
        SELECT issued_at, number, lot, part, tax_rule, tax_percent, owed_by, is_credit_note, net, tax,
               CASE WHEN (tax_rule, exemption) <> ('margin', 'intra_community') THEN exemption END AS exemption
        FROM invoice_taxes WHERE sale_id = s.sale_id
        UNION ALL
        -- In a sale published below feature level 20, invoices do not list the parts. The tax on each was rounded separately.
        SELECT issued_at, number, lot, p.part, tax_rule, l.tax_percent, p.owed_by, state = 'credit_note', p.net, p.tax, NULL
        FROM invoice_lines l,
             LATERAL (SELECT (tax_rule IN ('margin', 'included'))::integer AS included) AS i,
             LATERAL (SELECT round(premium * l.tax_percent / (100 + included * l.tax_percent), scale(total))
                             + round(shipping * l.tax_percent / (100 + included * l.tax_percent), scale(total)) AS on_fees) AS f,
             LATERAL (VALUES ('premium', 'house', premium + shipping - included * on_fees, on_fees),
                             ('hammer', 'seller', hammer - included * (l.tax - on_fees), l.tax - on_fees)) AS p (part, owed_by, net, tax)
        WHERE sale_id = s.sale_id AND (p.part = 'premium' OR tax_rule IN ('standard', 'included'))
          AND NOT EXISTS (SELECT FROM invoice_taxes WHERE sale_id = s.sale_id)
    ), versions AS (
        -- A lot's record has only its latest settlement, so the earlier ones come from `changes`. The record comes last, and keeps
        -- the totals right if `changes` has a gap.
        SELECT at, log_index, seq, (data ->> 'lot')::integer AS lot, (data ->> 'invoice')::integer AS number,
               NOT data ? 'is_reversed' AS is_booked, (TABLE documents) -> (data ->> 'invoice') AS invoice,
               jsonb_build_object('net', data #> '{commission,amount}', 'tax', data #> '{commission_tax,amount}',
                                  'percent', data #> '{commission_rate,percent}',
                                  'issuer', (TABLE documents) #> ARRAY[data ->> 'invoice', 'issuer']) AS booking
        FROM (SELECT at, log_index, seq, payload #> '{Domain,Saleroom,Settled}' AS data
              FROM changes WHERE kind = 'lot_settled' AND entity = s.sale_id
              UNION ALL
              SELECT NULL, NULL, NULL, data FROM records WHERE kind = 'settlement' AND entity = s.sale_id) AS either
    ), steps AS (
        SELECT lot, number, booking, is_booked, lag(booking) OVER of_lot IS NULL AS is_first,
               lag(booking, 1, booking) OVER of_lot AS previous, lag(is_booked, 1, true) OVER of_lot AS was_booked,
               coalesce(least(at, (invoice ->> 'paid_at')::timestamptz), (invoice ->> 'issued_at')::timestamptz) AS paid_at,
               coalesce(at, ((SELECT jsonb_object_agg(concat(data ->> 'corrects', '/', line ->> 'lot'), data -> 'issued_at')
                              FROM records, jsonb_array_elements(data -> 'lines') AS line
                              WHERE kind = 'invoice' AND entity = s.sale_id AND data ? 'corrects') ->> concat(number, '/', lot))::timestamptz) AS at
        FROM versions
        WINDOW of_lot AS (PARTITION BY lot ORDER BY log_index NULLS LAST, seq)
    )
    SELECT issued_at AS at, number, lot, (TABLE documents) #>> ARRAY[number::text, 'issuer'] AS issuer, part, tax_rule, tax_percent,
           owed_by, exemption, CASE WHEN is_credit_note THEN -1 ELSE 1 END AS sign, net, tax
    FROM invoiced
    UNION ALL
    SELECT coalesce(entry.at, paid_at), number, lot, b.issuer, 'commission', 'commission', coalesce(b.percent, s.tax_percent),
           'house', NULL, entry.sign, b.net, b.tax
    FROM steps,
         LATERAL (VALUES (is_first, paid_at, 1, booking),
                         (was_booked AND (NOT is_booked OR booking <> previous), at, -1, previous),
                         (is_booked AND (NOT was_booked OR booking <> previous), at, 1, booking)) AS entry (applies, at, sign, booking),
         jsonb_to_record(entry.booking) AS b (net numeric, tax numeric, percent numeric, issuer text)
    WHERE entry.applies AND b.net > 0
) AS t;
