CREATE OR REPLACE VIEW report_wallet_balances AS
SELECT person, available, held, currency
FROM wallets
ORDER BY currency, available DESC, person;

COMMENT ON VIEW report_wallet_balances IS
    'Wallet balances of every user, largest first.';
COMMENT ON COLUMN report_wallet_balances.person IS 'whose wallet it is';
COMMENT ON COLUMN report_wallet_balances.available IS 'amount that can be spent';
COMMENT ON COLUMN report_wallet_balances.held IS 'amount reserved for pending transactions';
COMMENT ON COLUMN report_wallet_balances.currency IS
    'ISO 4217 code of the amounts, which are in its major unit';
