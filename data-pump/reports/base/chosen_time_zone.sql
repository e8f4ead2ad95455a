-- The time zone of the reports' days and months. It is not the session's TimeZone, which many drivers set without being asked.
CREATE OR REPLACE VIEW chosen_time_zone AS
SELECT CASE WHEN upper(coalesce(setting, '')) IN ('', 'UTC') THEN 'UTC'
            WHEN setting LIKE '%/%' THEN setting
            -- PostgreSQL would read CET without daylight saving time, and +02 as west of Greenwich. This text becomes its error.
            ELSE 'spacegrid.time_zone must be a name such as Europe/Berlin' END AS name
FROM current_setting('spacegrid.time_zone', true) AS setting;
