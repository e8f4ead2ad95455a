CREATE OR REPLACE VIEW report_unclaimed_balances AS
SELECT w.person, w.available + w.held AS balance, w.currency
FROM wallets w
LEFT JOIN records r ON r.kind = 'wallet_owner' AND r.entity = w.person
WHERE w.available + w.held > 0
  -- An erasure below feature level 32 left only its change event.
  AND coalesce((r.data ->> 'is_erased')::boolean,
               w.person IN (SELECT entity FROM changes
                            WHERE kind IN ('person_forgotten', 'person_changed')
                            GROUP BY entity
                            HAVING max(at) = max(at) FILTER (WHERE kind = 'person_forgotten')))
ORDER BY w.currency, balance DESC, w.person;

COMMENT ON VIEW report_unclaimed_balances IS
    'Money in the wallets of erased users, largest first.';
COMMENT ON COLUMN report_unclaimed_balances.person IS 'user ID of the erased owner';
COMMENT ON COLUMN report_unclaimed_balances.balance IS 'amount that the operator still owes them, including held money';
COMMENT ON COLUMN report_unclaimed_balances.currency IS 'ISO 4217 code of the amounts, which are in its major unit';
