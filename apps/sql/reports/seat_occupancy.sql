CREATE OR REPLACE VIEW report_seat_occupancy AS
SELECT e.name                                                            AS event,
       s.section,
       s.row_name                                                        AS "row",
       count(*)                                                          AS seats,
       string_agg(CASE coalesce(s.kept, s.state) WHEN 'sold' THEN '#' WHEN 'held' THEN '+'
                  WHEN 'held_back' THEN 'o' WHEN 'taken_out' THEN 'x' ELSE '.' END, ''
                  ORDER BY s.seat_index)                                 AS seat_map,
       count(*) FILTER (WHERE s.state = 'available' AND v.status = 'published') AS available,
       e.event_id
FROM seats s
JOIN events e USING (event_id)
JOIN (SELECT * FROM event_statuses WHERE status <> 'deleted') AS v USING (event_id)
GROUP BY e.event_id, e.name, s.section, s.row_name
ORDER BY e.name, e.event_id, min(s.seat_index);

COMMENT ON VIEW report_seat_occupancy IS
    'A map of every row of every event, in the order of the layout.';
COMMENT ON COLUMN report_seat_occupancy.event IS 'the event''s name';
COMMENT ON COLUMN report_seat_occupancy.section IS 'the section';
COMMENT ON COLUMN report_seat_occupancy."row" IS 'the row';
COMMENT ON COLUMN report_seat_occupancy.seats IS 'number of seats in the row, on sale or not';
COMMENT ON COLUMN report_seat_occupancy.seat_map IS
    'one character per seat: # sold, + held, . free, o held back, x taken out';
COMMENT ON COLUMN report_seat_occupancy.available IS 'seats that can be held';
COMMENT ON COLUMN report_seat_occupancy.event_id IS 'event ID';
