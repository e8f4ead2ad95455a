CREATE OR REPLACE VIEW report_manual_bookings AS
SELECT at, cashier, method, kind, is_reversal, amount, currency, booked_by, reference, event_id, sale_id
FROM manual_bookings
ORDER BY at DESC, reference, is_reversal DESC, kind;

COMMENT ON VIEW report_manual_bookings IS
    'Every payment, refund and payout that staff booked by hand; latest first.';
COMMENT ON COLUMN report_manual_bookings.at IS 'when it was booked';
COMMENT ON COLUMN report_manual_bookings.cashier IS 'user ID of the person whose till it counts for';
COMMENT ON COLUMN report_manual_bookings.method IS 'cash, terminal, bank_transfer or cheque';
COMMENT ON COLUMN report_manual_bookings.kind IS 'ticket_sale, ticket_refund, wallet_withdrawal, invoice_payment, invoice_refund, goodwill_refund, seller_payout or seller_repayment';
COMMENT ON COLUMN report_manual_bookings.is_reversal IS 'whether it cancels a mistaken booking';
COMMENT ON COLUMN report_manual_bookings.amount IS 'positive into the till, negative out of it';
COMMENT ON COLUMN report_manual_bookings.booked_by IS 'user ID of the person who booked it; differs from cashier only for a reversal';
COMMENT ON COLUMN report_manual_bookings.reference IS 'the order, the invoice, the consignor or the wallet''s owner';
COMMENT ON COLUMN report_manual_bookings.event_id IS 'event ID, for tickets';
COMMENT ON COLUMN report_manual_bookings.sale_id IS 'sale ID, for lots';
COMMENT ON COLUMN report_manual_bookings.currency IS 'ISO 4217 code of the amounts, which are in its major unit';
