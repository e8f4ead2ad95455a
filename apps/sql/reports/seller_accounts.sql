CREATE OR REPLACE VIEW report_seller_accounts AS
WITH by_lot AS (
    SELECT sale_id, seller, 1 AS lots, (state = 'sold')::integer AS sold, CASE state WHEN 'sold' THEN price END AS hammer,
           0 AS paid, 0 AS paid_hammer, 0 AS hammer_tax, 0 AS commission, 0 AS commission_tax, 0 AS proceeds, start * 0 AS zero
    FROM lots
    WHERE state IS NOT NULL
    UNION ALL
    SELECT sale_id, seller, 0, 0, 0, 1, hammer, hammer_tax, commission, commission_tax, proceeds, 0
    FROM settlements
    WHERE NOT is_reversed
), by_seller AS (
    -- Adding `zero` gives every sum the currency's number of decimal places.
    SELECT sale_id, seller, sum(lots) AS lots, sum(sold) AS sold, sum(paid) AS paid,
           sum(coalesce(hammer, 0) + zero)               AS hammer,
           sum(coalesce(hammer, 0) - paid_hammer + zero) AS awaited,
           sum(hammer_tax + zero)                        AS hammer_tax,
           sum(commission + zero)                        AS commission,
           sum(commission_tax + zero)                    AS commission_tax,
           sum(proceeds + zero)                          AS proceeds
    FROM by_lot
    GROUP BY sale_id, seller
)
SELECT s.title AS sale, a.seller, a.lots, a.sold, a.paid, a.hammer, a.awaited, a.hammer_tax, a.commission, a.commission_tax,
       a.proceeds, s.currency, sale_id
FROM by_seller a
JOIN sales_with_lots s USING (sale_id)
ORDER BY s.first_end DESC, sale_id, a.hammer DESC, a.seller;

COMMENT ON VIEW report_seller_accounts IS
    'Proceeds of every seller''s lots, by sale; latest sale first.';
COMMENT ON COLUMN report_seller_accounts.sale IS 'the sale''s title';
COMMENT ON COLUMN report_seller_accounts.seller IS 'user ID of the seller; the host for the lots of consignors, whom the report consignor_accounts lists';
COMMENT ON COLUMN report_seller_accounts.lots IS 'number of lots';
COMMENT ON COLUMN report_seller_accounts.sold IS 'lots sold';
COMMENT ON COLUMN report_seller_accounts.paid IS 'sold lots that are paid';
COMMENT ON COLUMN report_seller_accounts.hammer IS 'sum of the hammer prices, including promotions';
COMMENT ON COLUMN report_seller_accounts.awaited IS 'part of hammer that buyers have not paid yet';
COMMENT ON COLUMN report_seller_accounts.hammer_tax IS
    'the tax that buyers paid on top of hammer prices, and the seller owes';
COMMENT ON COLUMN report_seller_accounts.commission IS 'the auction house''s commission on the paid lots';
COMMENT ON COLUMN report_seller_accounts.commission_tax IS 'the tax on that';
COMMENT ON COLUMN report_seller_accounts.proceeds IS
    'the seller''s part of the paid lots: hammer less awaited, plus hammer_tax, less commission, commission_tax and included tax that the auction house remits';
COMMENT ON COLUMN report_seller_accounts.currency IS 'ISO 4217 code of the amounts, which are in its major unit';
COMMENT ON COLUMN report_seller_accounts.sale_id IS 'sale ID';
