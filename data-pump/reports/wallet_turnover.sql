CREATE OR REPLACE VIEW report_wallet_turnover AS
SELECT date_trunc('day', at AT TIME ZONE 'UTC')::date       AS day,
       movement,
       count(*)                                             AS movements,
       count(DISTINCT person) FILTER (WHERE person IS DISTINCT FROM other_person) AS people,
       major_units(sum(amount)::bigint, min(minor_digits))  AS amount,
       currency
FROM postings
GROUP BY 1, 2, currency
ORDER BY day DESC, currency, movement;

COMMENT ON VIEW report_wallet_turnover IS
    'Wallet turnover by day and reason; latest first.';
COMMENT ON COLUMN report_wallet_turnover.day IS 'the day, UTC';
COMMENT ON COLUMN report_wallet_turnover.movement IS
    'why money moved: sent, received, returned, topped_up, withdrawal_held, withdrawn, withdrawal_returned, exchanged, tickets_held, tickets_released, tickets_bought, tickets_refunded, gift_held, gift_released, deposit_held, deposit_released, deposit_taken, invoice_paid, sale_refunded, proceeds, proceeds_reversed, debt_set_off; and between the operator''s accounts sale_charged, sale_earned, payment_recorded, seller_paid';
COMMENT ON COLUMN report_wallet_turnover.movements IS 'number of postings';
COMMENT ON COLUMN report_wallet_turnover.people IS 'number of users whose wallets were affected';
COMMENT ON COLUMN report_wallet_turnover.amount IS 'total amount';
COMMENT ON COLUMN report_wallet_turnover.currency IS
    'ISO 4217 code of the amounts, which are in its major unit';
