CREATE OR REPLACE VIEW report_sale_books AS
WITH books AS (
    SELECT s.title, s.first_end, s.currency, s.sale_id, p.*, i.*, t.*, r.*,
           coalesce((SELECT sum(amount) FROM seller_payouts o WHERE o.sale_id = s.sale_id), 0) AS paid_out,
           coalesce(s.deposit * (SELECT count(*) FROM paddles d WHERE d.sale_id = s.sale_id AND d.deposit = 'charged'), 0) AS deposits
    FROM sales_with_lots s
    -- `gain` is the amount that a posting adds to escrow.
    CROSS JOIN LATERAL (
        SELECT coalesce(max(minor_digits), 0) AS digits,
               coalesce(sum(gain), 0)                                                                AS escrow,
               coalesce(sum(gain) FILTER (WHERE account = 'cash'), 0)                                AS cash,
               coalesce(sum(gain) FILTER (WHERE account = 'bank'), 0)                                AS recorded,
               coalesce(sum(-gain) FILTER (WHERE account = 'payable'), 0)                            AS payable,
               coalesce(sum(gain) FILTER (WHERE account = 'owed'), 0)                                AS owed,
               coalesce(sum(-gain) FILTER (WHERE movement IN ('proceeds', 'proceeds_reversed')), 0)  AS proceeds,
               coalesce(sum(-gain) FILTER (WHERE account = 'fees' AND note <> 'deposit'), 0)         AS fees,
               coalesce(sum(-gain) FILTER (WHERE account = 'fees' AND note = 'deposit'), 0)          AS forfeited,
               coalesce(sum(gain) FILTER (WHERE account = 'fees' AND note = 'goodwill'), 0)          AS goodwill,
               coalesce(sum(-gain) FILTER (WHERE account = 'tax'), 0)                                AS tax
        FROM (SELECT movement, note, minor_digits,
                     CASE to_account WHEN 'escrow' THEN from_account ELSE to_account END                AS account,
                     major_units(CASE to_account WHEN 'escrow' THEN amount ELSE -amount END, minor_digits) AS gain
              FROM postings
              WHERE other_person = s.sale_id AND (from_account = 'escrow' OR to_account = 'escrow')) AS posted
    ) p
    CROSS JOIN LATERAL (
        SELECT coalesce(max(scale(total)), 0)                                              AS invoice_digits,
               coalesce(sum(total) FILTER (WHERE state = 'open'), 0)                       AS due,
               coalesce(sum(promoter) FILTER (WHERE state = 'open'), 0)                    AS promoter,
               coalesce(sum(total + coalesce(promoter, 0)) FILTER (WHERE state = 'paid'), 0) AS paid
        FROM invoice_lines
        WHERE sale_id = s.sale_id
    ) i
    CROSS JOIN LATERAL (
        SELECT coalesce(sum(proceeds), 0) AS settled_proceeds, coalesce(sum(fees), 0) AS settled_fees,
               coalesce(sum(tax), 0) AS settled_tax
        FROM settlements
        WHERE sale_id = s.sale_id AND NOT is_reversed
    ) t
    CROSS JOIN LATERAL (
        SELECT coalesce(sum(prepaid) FILTER (WHERE state = 'open'), 0) AS prepaid, coalesce(sum(refund_due), 0) AS refund_due
        FROM invoice_prepayments
        WHERE sale_id = s.sale_id
    ) r
    WHERE s.stage <> 'draft'
)
SELECT title AS sale,
       due - prepaid + zero AS due, paid + zero AS paid, proceeds + zero AS proceeds, fees + zero AS fees, tax + zero AS tax,
       forfeited + zero AS forfeited, owed + zero AS owed,
       escrow + zero AS escrow, deposits + zero AS deposits, promoter + zero AS promoter, going_back + zero AS going_back,
       abs(proceeds - settled_proceeds) + abs(fees + goodwill - settled_fees) + abs(tax - settled_tax)
           + abs(paid - settled_proceeds - settled_fees - settled_tax)
           + abs(escrow - deposits - promoter - going_back - prepaid - refund_due) + zero AS off,
       currency, sale_id,
       prepaid + zero AS prepaid, refund_due + zero AS refund_due, recorded + zero AS recorded, payable - paid_out + zero AS payable
FROM books,
     round(0, greatest(digits, invoice_digits)) AS zero,
     -- No table records pending refunds. They cannot exceed the money received through the provider, plus chargebacks.
     LATERAL (SELECT greatest(0, least(escrow - deposits - promoter - prepaid - refund_due,
                                       cash + greatest(owed, 0) - deposits)) AS going_back) AS rest
ORDER BY first_end DESC, sale_id;

COMMENT ON VIEW report_sale_books IS
    'The postings of every sale, reconciled with its invoices and settlements; latest sale first.';
COMMENT ON COLUMN report_sale_books.sale IS 'the sale''s title';
COMMENT ON COLUMN report_sale_books.due IS 'amount due on the open invoices';
COMMENT ON COLUMN report_sale_books.paid IS
    'total that buyers and the promoter paid for lots that were not taken back';
COMMENT ON COLUMN report_sale_books.proceeds IS 'part of paid that was booked to sellers';
COMMENT ON COLUMN report_sale_books.fees IS 'part of paid that was booked to the auction house, less goodwill refunds';
COMMENT ON COLUMN report_sale_books.tax IS 'part of paid that was booked as the auction house''s tax';
COMMENT ON COLUMN report_sale_books.forfeited IS 'deposits forfeited to the auction house';
COMMENT ON COLUMN report_sale_books.owed IS 'chargebacks, and amounts that sellers could not repay';
COMMENT ON COLUMN report_sale_books.escrow IS
    'escrow balance: the sum of deposits, promoter, going_back, prepaid and refund_due; zero once all payments and refunds are complete';
COMMENT ON COLUMN report_sale_books.deposits IS 'part of escrow: deposits that were charged';
COMMENT ON COLUMN report_sale_books.promoter IS 'part of escrow: the promoter''s share of unpaid lots';
COMMENT ON COLUMN report_sale_books.going_back IS 'part of escrow: refunds pending at the payment provider';
COMMENT ON COLUMN report_sale_books.off IS
    'discrepancy between postings, invoices and settlements; zero except while money is in transit';
COMMENT ON COLUMN report_sale_books.currency IS 'ISO 4217 code of the amounts, which are in its major unit';
COMMENT ON COLUMN report_sale_books.sale_id IS 'sale ID';
COMMENT ON COLUMN report_sale_books.prepaid IS 'part of escrow: recorded payments and deposits that count towards open invoices';
COMMENT ON COLUMN report_sale_books.refund_due IS 'part of escrow: recorded payments that the staff has yet to send back';
COMMENT ON COLUMN report_sale_books.recorded IS 'payments that the staff recorded, less their refunds';
COMMENT ON COLUMN report_sale_books.payable IS 'part of proceeds that is on the payout list and not paid out yet';
