CREATE OR REPLACE VIEW report_tax_by_rate AS
WITH taxed AS (
    SELECT sale_id, issued_at AS at, tax_rule, tax_percent, CASE state WHEN 'credit_note' THEN -1 ELSE 1 END AS sign,
           CASE tax_rule WHEN 'premium_only' THEN premium + shipping
                         WHEN 'margin' THEN premium + shipping - hidden
                         ELSE total - tax END AS net,
           tax + hidden AS tax
    FROM invoice_lines,
         -- In a sale published below feature level 20, the tax on each part was rounded separately.
         LATERAL (SELECT CASE tax_rule WHEN 'margin'
                         THEN round(premium * tax_percent / (100 + tax_percent), scale(total))
                            + round(shipping * tax_percent / (100 + tax_percent), scale(total))
                         ELSE 0 END AS hidden) AS margin
    WHERE NOT EXISTS (SELECT FROM invoice_taxes i WHERE i.sale_id = invoice_lines.sale_id)
    UNION ALL
    SELECT sale_id, issued_at, tax_rule, tax_percent, CASE WHEN is_credit_note THEN -1 ELSE 1 END, sum(net), sum(tax)
    FROM invoice_taxes
    GROUP BY sale_id, number, lot, issued_at, tax_rule, tax_percent, is_credit_note
    UNION ALL
    SELECT t.sale_id, told.at, 'commission', coalesce(r.percent, s.tax_percent), told.sign, t.commission, t.commission_tax
    FROM settlements t
    JOIN sales_with_lots s USING (sale_id)
    CROSS JOIN LATERAL (
        SELECT (data #>> '{commission_rate,percent}')::numeric AS percent
        FROM records
        WHERE kind = 'settlement' AND entity = t.sale_id AND part = t.lot::text
    ) r
    CROSS JOIN LATERAL (
        SELECT (data ->> 'paid_at')::timestamptz AS at, 1 AS sign
        FROM records
        WHERE kind = 'invoice' AND entity = t.sale_id AND part = t.invoice::text
        UNION ALL
        SELECT issued_at, -1
        FROM invoice_lines
        WHERE t.is_reversed AND sale_id = t.sale_id AND lot = t.lot AND state = 'credit_note' AND number > t.invoice
    ) told
    WHERE t.commission > 0
)
SELECT date_trunc('month', t.at AT TIME ZONE 'UTC')::date AS month, s.issuer, s.title AS sale, t.tax_rule, t.tax_percent,
       sum(t.sign) AS lots, sum(t.sign * t.net) AS net, sum(t.sign * t.tax) AS tax, s.currency, sale_id
FROM taxed t
JOIN sales_with_lots s USING (sale_id)
GROUP BY 1, s.issuer, s.title, t.tax_rule, t.tax_percent, s.currency, sale_id
ORDER BY month DESC, s.issuer, sale_id, t.tax_rule, t.tax_percent;

COMMENT ON VIEW report_tax_by_rate IS
    'Tax on invoices less credit notes, and on commission, by month, sale, rule and rate; latest first.';
COMMENT ON COLUMN report_tax_by_rate.month IS
    'first day of the month (UTC) in which the invoice or credit note was issued; for commission, in which the lot was paid or taken back';
COMMENT ON COLUMN report_tax_by_rate.issuer IS 'issuer of the invoices';
COMMENT ON COLUMN report_tax_by_rate.sale IS 'the sale''s title';
COMMENT ON COLUMN report_tax_by_rate.tax_rule IS
    'premium_only, standard, margin or included as on the invoices; or commission, which sellers pay';
COMMENT ON COLUMN report_tax_by_rate.tax_percent IS 'tax rate in percent';
COMMENT ON COLUMN report_tax_by_rate.lots IS 'lots invoiced, less lots credited; a lot with two rates counts under both';
COMMENT ON COLUMN report_tax_by_rate.net IS 'taxable amount, without the tax';
COMMENT ON COLUMN report_tax_by_rate.tax IS
    'tax amount; for margin it is not shown on invoices; for standard and included it includes the tax on hammer prices';
COMMENT ON COLUMN report_tax_by_rate.currency IS 'ISO 4217 code of the amounts, which are in its major unit';
COMMENT ON COLUMN report_tax_by_rate.sale_id IS 'sale ID';
