CREATE OR REPLACE VIEW report_destructive_acts AS
WITH acts AS (
    SELECT min(at)                                    AS requested_at,
           body ->> 'name'                            AS act,
           body ->> 'target'                          AS target,
           body ->> 'operator'                        AS operator_name,
           body ->> 'user'                            AS user_id,
           coalesce(max(body ->> 'outcome'), 'unknown') AS outcome
    FROM (SELECT at, payload #> '{Domain,Acts,act}' AS body FROM changes WHERE kind = 'destructive_act') AS recorded
    GROUP BY body ->> 'id', 2, 3, 4, 5
    UNION ALL
    SELECT DISTINCT dropped_at,
           CASE reason WHEN 'left_out' THEN 'leave_out_changes' ELSE 'drop_dead_letters' END,
           entity::text, database_role, dropped_by, 'ok'::text
    FROM dead_letter_dropped
)
SELECT * FROM acts ORDER BY outcome NOT IN ('ok', 'unknown'), requested_at DESC, act, target;

COMMENT ON VIEW report_destructive_acts IS
    'Who cancelled, dropped, erased or refunded what: one row per request, latest first, and the rejected requests after all others. A retry is a row of its own.';
COMMENT ON COLUMN report_destructive_acts.requested_at IS 'when the request was first recorded';
COMMENT ON COLUMN report_destructive_acts.act IS 'such as cancel_event or drop_space';
COMMENT ON COLUMN report_destructive_acts.target IS 'the ID or name of the affected object; several are joined by slashes';
COMMENT ON COLUMN report_destructive_acts.operator_name IS
    'the owner of the token for an admin route, or the database role for dropped changes; NULL for a call';
COMMENT ON COLUMN report_destructive_acts.user_id IS 'the caller; beside an operator, the user that the operator has named';
COMMENT ON COLUMN report_destructive_acts.outcome IS 'ok, the error code, or unknown if the act may or may not have happened';
