CREATE OR REPLACE VIEW report_trial_balance AS
WITH booked AS (
    SELECT currency, minor_digits, to_account AS account, amount FROM postings
    UNION ALL
    SELECT currency, minor_digits, from_account, -amount FROM postings
), accounts AS (
    SELECT currency, min(minor_digits) AS minor_digits, account, sum(amount)::bigint AS balance
    FROM booked
    GROUP BY currency, account
), people AS (
    SELECT currency, sum(available) AS available, sum(held) AS held
    FROM wallets
    GROUP BY currency
)
SELECT a.account,
       major_units(a.balance, a.minor_digits) AS balance,
       CASE a.account
           WHEN 'available' THEN major_units(a.balance, a.minor_digits) - p.available
           WHEN 'held' THEN major_units(a.balance, a.minor_digits) - p.held
       END                                    AS off_wallets,
       a.currency
FROM accounts a
LEFT JOIN people p USING (currency)
ORDER BY a.currency, a.account;

COMMENT ON VIEW report_trial_balance IS
    'What every account of the books has; in each currency they are together zero.';
COMMENT ON COLUMN report_trial_balance.account IS
    'available and held are people''s; clearing is on its way, cash is with payment providers, position is what was exchanged, sales is what was paid for tickets; of sales with lots, escrow is not passed on yet, fees and tax are the house''s, owed is what banks and sellers owe it';
COMMENT ON COLUMN report_trial_balance.balance IS 'what it has; below zero for what it owes';
COMMENT ON COLUMN report_trial_balance.off_wallets IS
    'by how much the postings of people''s accounts differ from their wallets: zero, or something is missing';
COMMENT ON COLUMN report_trial_balance.currency IS
    'ISO 4217 code of the amounts, which are in its major unit';
