CREATE OR REPLACE VIEW report_tills AS
SELECT (at AT TIME ZONE (SELECT name FROM chosen_time_zone))::date AS day,
       cashier,
       method,
       count(*)    AS bookings,
       sum(amount) AS net,
       currency
FROM manual_bookings
GROUP BY 1, cashier, method, currency
ORDER BY day DESC, cashier, method, currency;

COMMENT ON VIEW report_tills IS
    'Manual bookings by day, cashier and payment method; latest first.';
COMMENT ON COLUMN report_tills.day IS 'the day of the bookings, in UTC or in the zone set as spacegrid.time_zone';
COMMENT ON COLUMN report_tills.cashier IS 'user ID of the cashier';
COMMENT ON COLUMN report_tills.method IS 'cash, terminal, bank_transfer or cheque';
COMMENT ON COLUMN report_tills.bookings IS 'number of bookings, including reversals';
COMMENT ON COLUMN report_tills.net IS 'money taken less money paid out';
COMMENT ON COLUMN report_tills.currency IS 'ISO 4217 code of the amounts, which are in its major unit';
