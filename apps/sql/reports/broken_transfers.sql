CREATE OR REPLACE VIEW report_broken_transfers AS
WITH ends AS (
    SELECT movement_id, currency, minor_digits, person, other_person, at, note,
           CASE 'clearing' WHEN to_account THEN amount ELSE -amount END AS amount
    FROM postings
    WHERE 'clearing' IN (from_account, to_account)
)
SELECT min(at)                                             AS at,
       movement_id,
       (array_agg(person ORDER BY at))[1]                  AS person,
       (array_agg(other_person ORDER BY at))[1]            AS other_person,
       major_units(sum(amount)::bigint, min(minor_digits)) AS missing,
       currency,
       (array_agg(note ORDER BY at))[1]                    AS note
FROM ends
GROUP BY movement_id, currency
HAVING sum(amount) <> 0 AND max(at) < now() - interval '1 minute'
ORDER BY at, movement_id;

COMMENT ON VIEW report_broken_transfers IS
    'Transfers that have been booked on only one side for more than a minute. Empty unless partitions were restored to different times.';
COMMENT ON COLUMN report_broken_transfers.at IS 'when the existing side was booked';
COMMENT ON COLUMN report_broken_transfers.movement_id IS 'transfer ID';
COMMENT ON COLUMN report_broken_transfers.person IS 'user whose wallet has the transfer';
COMMENT ON COLUMN report_broken_transfers.other_person IS 'user whose wallet lacks the transfer';
COMMENT ON COLUMN report_broken_transfers.missing IS
    'amount debited but never credited; negative if credited but never debited';
COMMENT ON COLUMN report_broken_transfers.currency IS
    'ISO 4217 code of the amounts, which are in its major unit';
COMMENT ON COLUMN report_broken_transfers.note IS 'the sender''s note';
