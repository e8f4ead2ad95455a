CREATE OR REPLACE VIEW report_consignor_accounts AS
WITH by_lot AS (
    SELECT c.sale_id, c.consignor, 1 AS lots, (l.state = 'sold')::integer AS sold,
           CASE l.state WHEN 'sold' THEN l.price END AS hammer, t.commission, t.commission_tax, t.proceeds,
           CASE WHEN c.is_payable THEN t.proceeds END AS payable, NULL::numeric AS paid_out, l.start * 0 AS zero
    FROM consignments c
    JOIN lots l USING (sale_id, lot)
    LEFT JOIN settlements t ON t.sale_id = c.sale_id AND t.lot = c.lot AND NOT t.is_reversed
    WHERE l.state IS NOT NULL
    UNION ALL
    SELECT sale_id, consignor, 0, 0, NULL, NULL, NULL, NULL, NULL, amount, amount * 0
    FROM seller_payouts
), by_consignor AS (
    -- Adding `zero` gives every sum the currency's number of decimal places.
    SELECT sale_id, consignor, sum(lots) AS lots, sum(sold) AS sold,
           sum(coalesce(hammer, 0) + zero)                         AS hammer,
           sum(coalesce(commission, 0) + zero)                     AS commission,
           sum(coalesce(commission_tax, 0) + zero)                 AS commission_tax,
           sum(coalesce(proceeds, 0) + zero)                       AS proceeds,
           sum(coalesce(paid_out, 0) + zero)                       AS paid_out,
           sum(coalesce(payable, 0) - coalesce(paid_out, 0) + zero) AS payable
    FROM by_lot
    GROUP BY sale_id, consignor
)
SELECT s.title AS sale, a.consignor, a.lots, a.sold, a.hammer, a.commission, a.commission_tax, a.proceeds, a.paid_out, a.payable,
       s.currency, sale_id
FROM by_consignor a
JOIN sales_with_lots s USING (sale_id)
ORDER BY s.first_end DESC, sale_id, a.consignor;

COMMENT ON VIEW report_consignor_accounts IS 'Proceeds and payouts of every consignor, by sale; latest sale first.';
COMMENT ON COLUMN report_consignor_accounts.sale IS 'the sale''s title';
COMMENT ON COLUMN report_consignor_accounts.consignor IS 'the consignor''s number in the sale';
COMMENT ON COLUMN report_consignor_accounts.lots IS 'number of lots; of a seller with an account, only those that were ever paid';
COMMENT ON COLUMN report_consignor_accounts.sold IS 'lots sold';
COMMENT ON COLUMN report_consignor_accounts.hammer IS 'sum of the hammer prices, including promotions';
COMMENT ON COLUMN report_consignor_accounts.commission IS 'the auction house''s commission on the paid lots';
COMMENT ON COLUMN report_consignor_accounts.commission_tax IS 'the tax on that';
COMMENT ON COLUMN report_consignor_accounts.proceeds IS 'the consignor''s part of the paid lots';
COMMENT ON COLUMN report_consignor_accounts.paid_out IS 'payouts that the staff recorded, less repayments and reversals';
COMMENT ON COLUMN report_consignor_accounts.payable IS
    'proceeds that are neither paid out nor in a wallet; negative if the consignor owes money';
COMMENT ON COLUMN report_consignor_accounts.currency IS 'ISO 4217 code of the amounts, which are in its major unit';
COMMENT ON COLUMN report_consignor_accounts.sale_id IS 'sale ID';
