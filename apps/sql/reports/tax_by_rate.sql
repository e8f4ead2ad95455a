CREATE OR REPLACE VIEW report_tax_by_rate AS
SELECT t.month, t.issuer, s.title AS sale, t.tax_rule, t.tax_percent, t.lots, t.net, t.tax, s.currency, s.sale_id,
       t.net - t.sellers_net AS house_net, t.tax - t.sellers_tax AS house_tax, t.sellers_net, t.sellers_tax, t.own_lots_tax,
       t.export_net, t.intra_community_net, t.exempt_net
FROM sales_with_lots s, LATERAL (
    -- Multiplying by 0 or 1 keeps the currency's decimal places in an empty sum.
    SELECT date_trunc('month', at AT TIME ZONE (SELECT name FROM chosen_time_zone))::date AS month, issuer, tax_rule, tax_percent,
           sum(sign) FILTER (WHERE part = 'commission' OR place = 1)          AS lots,
           sum(net)                                                           AS net,
           sum(tax)                                                           AS tax,
           sum(net * (owed_by = 'seller')::integer)                           AS sellers_net,
           sum(tax * (owed_by = 'seller')::integer)                           AS sellers_tax,
           sum(tax * (owed_by = 'seller' AND (
               SELECT coalesce(jsonb_object_agg(r.part, true), '{}') FROM records r
               WHERE kind = 'lot' AND entity = s.sale_id AND NOT data ? 'consignor' AND data #>> '{about,seller}' = s.host::text
           ) ? lot::text)::integer)                                           AS own_lots_tax,
           sum(net * ((exemption = 'export') IS TRUE)::integer)               AS export_net,
           sum(net * ((exemption = 'intra_community') IS TRUE)::integer)      AS intra_community_net,
           sum(net * ((exemption = 'exempt') IS TRUE)::integer)               AS exempt_net
    FROM (SELECT *, row_number() OVER (PARTITION BY number, lot, tax_rule, tax_percent) AS place
          FROM sale_tax_entries WHERE sale_id = s.sale_id) AS entries
    GROUP BY 1, issuer, tax_rule, tax_percent
) AS t
ORDER BY t.month DESC, t.issuer, s.sale_id, t.tax_rule, t.tax_percent;

COMMENT ON VIEW report_tax_by_rate IS
    'Tax on invoices less credit notes, and on commission, by month, sale, rule and rate; latest first.';
COMMENT ON COLUMN report_tax_by_rate.month IS
    'first day of the month, in UTC or in the zone set as spacegrid.time_zone, in which the invoice or credit note was issued; for commission, in which it was booked or reversed';
COMMENT ON COLUMN report_tax_by_rate.issuer IS 'issuer that the invoices name';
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
COMMENT ON COLUMN report_tax_by_rate.house_net IS 'part of net on which the auction house owes the tax';
COMMENT ON COLUMN report_tax_by_rate.house_tax IS 'part of tax that the auction house owes';
COMMENT ON COLUMN report_tax_by_rate.sellers_net IS 'part of net on which sellers owe the tax: hammer prices';
COMMENT ON COLUMN report_tax_by_rate.sellers_tax IS 'part of tax that sellers owe';
COMMENT ON COLUMN report_tax_by_rate.own_lots_tax IS 'part of sellers_tax on lots that the sale''s host sells for its own account';
COMMENT ON COLUMN report_tax_by_rate.export_net IS 'part of net that is tax-free as an export';
COMMENT ON COLUMN report_tax_by_rate.intra_community_net IS 'part of net that is tax-free as an intra-community supply';
COMMENT ON COLUMN report_tax_by_rate.exempt_net IS 'part of net that is tax-free because the buyer is exempt';
