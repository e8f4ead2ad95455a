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
           WHEN 'available' THEN major_units(a.balance, a.minor_digits) - coalesce(p.available, 0)
           WHEN 'held' THEN major_units(a.balance, a.minor_digits) - coalesce(p.held, 0)
       END                                    AS off_wallets,
       a.currency
FROM accounts a
LEFT JOIN people p USING (currency)
ORDER BY a.currency, a.account;

COMMENT ON VIEW report_trial_balance IS
    'The balance of every ledger account. The balances of each currency sum to zero.';
COMMENT ON COLUMN report_trial_balance.account IS
    'available and held: users'' wallets; clearing: money in transit; cash: money at payment providers; position: currency exchanges; sales: ticket revenue. For sales with lots, escrow: money not yet paid out; fees and tax: the auction house''s; owed: receivables from banks and sellers; bank: recorded payments less payouts; payable: proceeds on payout lists';
COMMENT ON COLUMN report_trial_balance.balance IS 'the account''s balance; negative if the account owes money';
COMMENT ON COLUMN report_trial_balance.off_wallets IS
    'difference between the postings of users'' accounts and their wallets; nonzero means that data is missing';
COMMENT ON COLUMN report_trial_balance.currency IS
    'ISO 4217 code of the amounts, which are in its major unit';
