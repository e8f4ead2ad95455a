CREATE OR REPLACE VIEW report_pump_lag AS
SELECT c.partition,
       c.applied_index                                                        AS written_to_index,
       c.epoch                                                                AS term,
       date_trunc('second', c.updated_at)                                     AS last_written,
       round(extract(epoch FROM clock_timestamp() - c.updated_at)::numeric, 1) AS seconds_ago,
       coalesce(d.parked, 0)                                                  AS parked_changes,
       c.grid_id
FROM pump_checkpoint c
LEFT JOIN (SELECT partition, count(*) AS parked FROM dead_letter GROUP BY partition) d USING (partition)
ORDER BY c.partition;

COMMENT ON VIEW report_pump_lag IS
    'The checkpoint of each partition in this database. An idle partition writes nothing, so seconds_ago can grow although no data is missing; compare written_to_index with the grid (grid status).';
COMMENT ON COLUMN report_pump_lag.partition IS 'the partition''s number';
COMMENT ON COLUMN report_pump_lag.written_to_index IS 'the database has every change up to this log index';
COMMENT ON COLUMN report_pump_lag.term IS 'the term of the leader whose pump wrote last';
COMMENT ON COLUMN report_pump_lag.last_written IS 'time of the last write';
COMMENT ON COLUMN report_pump_lag.seconds_ago IS 'seconds since the last write';
COMMENT ON COLUMN report_pump_lag.parked_changes IS
    'dead-lettered changes: this database rejected them, so they are in dead_letter and missing from the reports';
COMMENT ON COLUMN report_pump_lag.grid_id IS 'ID of the grid that wrote the data';
