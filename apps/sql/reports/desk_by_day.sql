CREATE OR REPLACE VIEW report_desk_by_day AS
SELECT (filed_at AT TIME ZONE (SELECT name FROM chosen_time_zone))::date AS day,
       count(*)                                                AS filed,
       count(*) FILTER (WHERE status = 'new')                  AS new,
       count(*) FILTER (WHERE status = 'open')                 AS open,
       count(*) FILTER (WHERE status = 'waiting')              AS waiting,
       count(*) FILTER (WHERE status = 'solved')               AS solved,
       count(*) FILTER (WHERE status = 'closed')               AS closed,
       count(*) FILTER (WHERE status = 'cancelled')            AS cancelled,
       floor(extract(epoch FROM percentile_disc(0.5) WITHIN GROUP (ORDER BY answered_at - filed_at)))::bigint AS answer_p50_s,
       floor(extract(epoch FROM percentile_disc(0.9) WITHIN GROUP (ORDER BY answered_at - filed_at)))::bigint AS answer_p90_s,
       floor(extract(epoch FROM percentile_disc(0.5) WITHIN GROUP (ORDER BY solved_at - filed_at)))::bigint   AS solution_p50_s,
       floor(extract(epoch FROM percentile_disc(0.9) WITHIN GROUP (ORDER BY solved_at - filed_at)))::bigint   AS solution_p90_s,
       desk_id
FROM requests
GROUP BY 1, desk_id
ORDER BY day DESC, desk_id;

COMMENT ON VIEW report_desk_by_day IS
    'Status of support requests to the operator''s desks, by the day on which they were filed; latest first.';
COMMENT ON COLUMN report_desk_by_day.day IS 'the day, in UTC or in the zone set as spacegrid.time_zone';
COMMENT ON COLUMN report_desk_by_day.filed IS 'requests filed on that day';
COMMENT ON COLUMN report_desk_by_day.new IS 'requests not yet answered';
COMMENT ON COLUMN report_desk_by_day.open IS 'requests in progress';
COMMENT ON COLUMN report_desk_by_day.waiting IS 'requests waiting for the customer';
COMMENT ON COLUMN report_desk_by_day.solved IS 'requests that are solved, unless the customer writes again in time';
COMMENT ON COLUMN report_desk_by_day.closed IS 'those that are over';
COMMENT ON COLUMN report_desk_by_day.cancelled IS 'requests that the customer withdrew';
COMMENT ON COLUMN report_desk_by_day.answer_p50_s IS
    'median seconds to the first answer, among answered requests';
COMMENT ON COLUMN report_desk_by_day.answer_p90_s IS '90th percentile of seconds to the first answer';
COMMENT ON COLUMN report_desk_by_day.solution_p50_s IS
    'median seconds to the solution, among solved requests';
COMMENT ON COLUMN report_desk_by_day.solution_p90_s IS '90th percentile of seconds to the solution';
COMMENT ON COLUMN report_desk_by_day.desk_id IS 'desk ID';
