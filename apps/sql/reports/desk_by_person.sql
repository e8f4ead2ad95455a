CREATE OR REPLACE VIEW report_desk_by_person AS
SELECT (filed_at AT TIME ZONE (SELECT name FROM chosen_time_zone))::date AS day,
       assigned_to                                                         AS person,
       count(*)                                                            AS requests,
       count(*) FILTER (WHERE status IN ('new', 'open', 'waiting'))        AS open,
       count(answered_at)                                                  AS answered,
       count(solved_at)                                                    AS solved,
       floor(extract(epoch FROM percentile_disc(0.5) WITHIN GROUP (ORDER BY answered_at - filed_at)))::bigint AS answer_p50_s,
       floor(extract(epoch FROM percentile_disc(0.9) WITHIN GROUP (ORDER BY answered_at - filed_at)))::bigint AS answer_p90_s,
       desk_id
FROM requests
WHERE assigned_to IS NOT NULL
GROUP BY 1, assigned_to, desk_id
ORDER BY day DESC, requests DESC, person;

COMMENT ON VIEW report_desk_by_person IS
    'Support requests to the operator''s desks, by assignee and by the day on which they were filed; latest first.';
COMMENT ON COLUMN report_desk_by_person.day IS 'the day, in UTC or in the zone set as spacegrid.time_zone';
COMMENT ON COLUMN report_desk_by_person.person IS 'user ID of the current or last assignee';
COMMENT ON COLUMN report_desk_by_person.requests IS 'number of assigned requests';
COMMENT ON COLUMN report_desk_by_person.open IS 'requests that are new, open or waiting';
COMMENT ON COLUMN report_desk_by_person.answered IS 'requests that were answered';
COMMENT ON COLUMN report_desk_by_person.solved IS 'requests that are solved or closed';
COMMENT ON COLUMN report_desk_by_person.answer_p50_s IS
    'median seconds to the first answer, among answered requests';
COMMENT ON COLUMN report_desk_by_person.answer_p90_s IS '90th percentile of seconds to the first answer';
COMMENT ON COLUMN report_desk_by_person.desk_id IS 'desk ID';
