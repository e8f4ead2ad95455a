CREATE OR REPLACE VIEW report_sale_books AS
WITH books AS (
    SELECT s.title, s.first_end, s.currency, s.sale_id, p.*, i.*, t.*,
           coalesce(s.deposit * (SELECT count(*) FROM paddles d WHERE d.sale_id = s.sale_id AND d.deposit = 'charged'), 0) AS deposits
    FROM sales_with_lots s
    -- Each posting by what it brings into escrow.
    CROSS JOIN LATERAL (
        SELECT coalesce(max(minor_digits), 0) AS digits,
               coalesce(sum(gain), 0)                                                                AS escrow,
               coalesce(sum(gain) FILTER (WHERE account = 'cash'), 0)                                AS cash,
               coalesce(sum(gain) FILTER (WHERE account = 'owed'), 0)                                AS owed,
               coalesce(sum(-gain) FILTER (WHERE movement IN ('proceeds', 'proceeds_reversed')), 0)  AS proceeds,
               coalesce(sum(-gain) FILTER (WHERE account = 'fees' AND note <> 'deposit'), 0)         AS fees,
               coalesce(sum(-gain) FILTER (WHERE account = 'fees' AND note = 'deposit'), 0)          AS forfeited,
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
    WHERE s.stage <> 'draft'
)
SELECT title AS sale,
       due + zero AS due, paid + zero AS paid, proceeds + zero AS proceeds, fees + zero AS fees, tax + zero AS tax,
       forfeited + zero AS forfeited, owed + zero AS owed,
       escrow + zero AS escrow, deposits + zero AS deposits, promoter + zero AS promoter, going_back + zero AS going_back,
       abs(proceeds - settled_proceeds) + abs(fees - settled_fees) + abs(tax - settled_tax)
           + abs(paid - settled_proceeds - settled_fees - settled_tax)
           + abs(escrow - deposits - promoter - going_back) + zero AS off,
       currency, sale_id
FROM books,
     round(0, greatest(digits, invoice_digits)) AS zero,
     -- No table has the refunds that are under way, but none is of more than came by the provider, or its bank took.
     LATERAL (SELECT greatest(0, least(escrow - deposits - promoter, cash + greatest(owed, 0) - deposits)) AS going_back) AS rest
ORDER BY first_end DESC, sale_id;

COMMENT ON VIEW report_sale_books IS
    'The money of every sale by its postings, against what its invoices and settlements say; the latest sale first.';
COMMENT ON COLUMN report_sale_books.sale IS 'the sale''s title';
COMMENT ON COLUMN report_sale_books.due IS 'what its open invoices ask for';
COMMENT ON COLUMN report_sale_books.paid IS
    'what buyers and the promoter have paid for lots that were not taken back';
COMMENT ON COLUMN report_sale_books.proceeds IS 'of that, what was booked to sellers';
COMMENT ON COLUMN report_sale_books.fees IS 'of that, what was booked to the house';
COMMENT ON COLUMN report_sale_books.tax IS 'of that, what was booked as the house''s tax';
COMMENT ON COLUMN report_sale_books.forfeited IS 'deposits that the house has kept';
COMMENT ON COLUMN report_sale_books.owed IS 'what banks took back, and sellers could not give back';
COMMENT ON COLUMN report_sale_books.escrow IS
    'what it holds: the next three together, and zero when all is paid and sent back';
COMMENT ON COLUMN report_sale_books.deposits IS 'of that, deposits that were charged';
COMMENT ON COLUMN report_sale_books.promoter IS 'of that, the promoter''s part of lots that are not paid yet';
COMMENT ON COLUMN report_sale_books.going_back IS 'of that, what the provider has yet to send back';
COMMENT ON COLUMN report_sale_books.off IS
    'by how much postings, invoices and settlements differ: zero but for the moment in which money moves';
COMMENT ON COLUMN report_sale_books.currency IS 'ISO 4217 code of the amounts, which are in its major unit';
COMMENT ON COLUMN report_sale_books.sale_id IS 'the sale';
