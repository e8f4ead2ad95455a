CREATE OR REPLACE VIEW report_slo_by_day AS
WITH hours AS (
    SELECT (hour AT TIME ZONE (SELECT name FROM chosen_time_zone))::date AS day, s.* FROM served_requests s
), days AS (
    -- If the objective changed during a day, the stricter one applies.
    SELECT day,
           kind,
           sum(failed)            AS failed,
           max(available_percent) AS available_percent,
           min(latency_ms)        AS latency_ms,
           max(in_time_percent)   AS in_time_percent
    FROM hours
    GROUP BY day, kind
), steps AS (
    SELECT day, kind, step.upto_ms, sum(step.answered) AS answered
    FROM hours, unnest(upto_ms, answered) AS step (upto_ms, answered)
    GROUP BY day, kind, step.upto_ms
), reached AS (
    SELECT day,
           kind,
           upto_ms,
           sum(answered) OVER (PARTITION BY day, kind ORDER BY upto_ms) AS so_far,
           sum(answered) OVER (PARTITION BY day, kind)                  AS answered
    FROM steps
), speeds AS (
    SELECT d.day,
           d.kind,
           max(r.answered)                                              AS answered,
           max(r.so_far) FILTER (WHERE r.upto_ms <= d.latency_ms)       AS in_time,
           min(r.upto_ms) FILTER (WHERE r.so_far >= 0.50 * r.answered)  AS p50_ms,
           min(r.upto_ms) FILTER (WHERE r.so_far >= 0.95 * r.answered)  AS p95_ms,
           min(r.upto_ms) FILTER (WHERE r.so_far >= 0.99 * r.answered)  AS p99_ms
    FROM days d
    JOIN reached r USING (day, kind)
    GROUP BY d.day, d.kind
), served AS (
    SELECT d.*,
           s.p50_ms,
           s.p95_ms,
           s.p99_ms,
           coalesce(s.answered, 0)                            AS answered,
           coalesce(s.answered, 0) - coalesce(s.in_time, 0)   AS late
    FROM days d
    LEFT JOIN speeds s USING (day, kind)
)
-- Percentages are truncated, not rounded, so that 100 percent means every request.
SELECT day,
       kind,
       (answered + failed)::bigint                            AS requests,
       failed::bigint                                         AS failed,
       trunc(100 * answered / nullif(answered + failed, 0), 3)         AS available_percent,
       p50_ms,
       p95_ms,
       p99_ms,
       late::bigint                                           AS late,
       trunc(100 * (answered - late) / nullif(answered, 0), 3) AS in_time_percent,
       CASE
           WHEN 100 * answered >= available_percent * (answered + failed)
                AND 100 * (answered - late) >= in_time_percent * answered THEN 'yes'
           ELSE 'no'
       END                                                    AS met,
       format('%s %% available, %s %% within %s ms', trim_scale(available_percent),
              trim_scale(in_time_percent), latency_ms)        AS objective,
       floor((100 - available_percent) / 100 * (answered + failed) - failed)::bigint AS failures_left,
       floor((100 - in_time_percent) / 100 * answered - late)::bigint                AS late_left
FROM served
ORDER BY day DESC, kind;

COMMENT ON VIEW report_slo_by_day IS
    'Availability and latency of the gateways, by day and kind of request, against the service level objectives (gateway.objectives). The data lags by a minute.';
COMMENT ON COLUMN report_slo_by_day.day IS 'the day, in UTC or in the zone set as spacegrid.time_zone';
COMMENT ON COLUMN report_slo_by_day.kind IS
    'the kind of request: a message''s type, or http_read and http_write for everything over HTTP';
COMMENT ON COLUMN report_slo_by_day.requests IS 'how many there were';
COMMENT ON COLUMN report_slo_by_day.failed IS
    'requests that failed with a server error: unavailable (including timeouts), overloaded or internal; a rejection such as seat_taken counts as a response';
COMMENT ON COLUMN report_slo_by_day.available_percent IS 'percentage of requests that did not fail';
COMMENT ON COLUMN report_slo_by_day.p50_ms IS 'upper bound of the median latency, in milliseconds';
COMMENT ON COLUMN report_slo_by_day.p95_ms IS 'upper bound of the 95th percentile of latency, in milliseconds';
COMMENT ON COLUMN report_slo_by_day.p99_ms IS 'upper bound of the 99th percentile of latency, in milliseconds';
COMMENT ON COLUMN report_slo_by_day.late IS 'responses slower than the latency objective';
COMMENT ON COLUMN report_slo_by_day.in_time_percent IS 'percentage of responses within the latency objective';
COMMENT ON COLUMN report_slo_by_day.met IS 'yes or no: whether all objectives were met';
COMMENT ON COLUMN report_slo_by_day.objective IS
    'the objectives; the stricter ones if they changed during the day';
COMMENT ON COLUMN report_slo_by_day.failures_left IS
    'remaining error budget: how many more of that day''s requests could have failed; negative if exceeded';
COMMENT ON COLUMN report_slo_by_day.late_left IS 'remaining budget of late responses; negative if exceeded';
