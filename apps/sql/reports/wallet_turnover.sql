CREATE OR REPLACE VIEW report_wallet_turnover AS
WITH posted AS (
    -- These movements run in both directions under one name.
    SELECT *, CASE movement WHEN 'sale_charged' THEN to_account = 'cash'
                            WHEN 'payment_recorded' THEN to_account = 'bank'
                            WHEN 'sale_earned' THEN to_account = 'escrow'
                            WHEN 'seller_paid' THEN to_account = 'payable'
                            WHEN 'exchanged' THEN to_account = 'position'
                            ELSE false END AS is_reverse
    FROM postings
)
SELECT (at AT TIME ZONE (SELECT name FROM chosen_time_zone))::date AS day,
       movement,
       count(*)                                             AS movements,
       count(DISTINCT person) FILTER (WHERE person IS DISTINCT FROM other_person) AS people,
       major_units(sum(amount)::bigint, min(minor_digits))  AS amount,
       currency,
       major_units(sum(CASE WHEN is_reverse THEN 0 ELSE amount END)::bigint, min(minor_digits))       AS booked,
       major_units(sum(CASE WHEN is_reverse THEN amount ELSE 0 END)::bigint, min(minor_digits))       AS reversed,
       major_units(sum(CASE WHEN is_reverse THEN -amount ELSE amount END)::bigint, min(minor_digits)) AS net
FROM posted
GROUP BY 1, 2, currency
ORDER BY day DESC, currency, movement;

COMMENT ON VIEW report_wallet_turnover IS
    'Wallet turnover by day and reason; latest first.';
COMMENT ON COLUMN report_wallet_turnover.day IS 'the day, in UTC or in the zone set as spacegrid.time_zone';
COMMENT ON COLUMN report_wallet_turnover.movement IS
    'why money moved: sent, received, returned, topped_up, withdrawal_held, withdrawn, withdrawal_returned, withdrawal_recorded, withdrawal_reversed, exchanged, tickets_held, tickets_released, tickets_bought, tickets_refunded, gift_held, gift_released, deposit_held, deposit_released, deposit_taken, invoice_paid, sale_refunded, proceeds, proceeds_reversed, debt_set_off; and between the operator''s accounts sale_charged, sale_earned, payment_recorded, seller_paid';
COMMENT ON COLUMN report_wallet_turnover.movements IS 'number of postings';
COMMENT ON COLUMN report_wallet_turnover.people IS 'number of users whose wallets were affected';
COMMENT ON COLUMN report_wallet_turnover.amount IS 'total amount in both directions: booked plus reversed';
COMMENT ON COLUMN report_wallet_turnover.currency IS
    'ISO 4217 code of the amounts, which are in its major unit';
COMMENT ON COLUMN report_wallet_turnover.booked IS
    'part of amount that moved as the movement is named, such as payments received; for exchanged, the currency that users bought';
COMMENT ON COLUMN report_wallet_turnover.reversed IS
    'part of amount that moved back: refunds, chargebacks, repayments and reversals; for exchanged, the currency that users sold';
COMMENT ON COLUMN report_wallet_turnover.net IS 'booked less reversed';
