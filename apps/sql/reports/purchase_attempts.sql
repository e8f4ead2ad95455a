CREATE OR REPLACE VIEW report_purchase_attempts AS
SELECT p.at,
       e.name AS event,
       p.operation,
       p.outcome,
       p.person,
       host(p.address) AS address,
       p.subject,
       p.event_id,
       p.times,
       coalesce(h.buyer, p.person) AS buyer
FROM purchases p
LEFT JOIN events e USING (event_id)
LEFT JOIN holds h ON h.event_id = p.event_id AND h.hold_id = p.subject
ORDER BY p.at DESC, p.file, p.line DESC;

COMMENT ON VIEW report_purchase_attempts IS
    'Every attempt to hold, buy, return or transfer, including rejected ones, with its network address; latest first.';
COMMENT ON COLUMN report_purchase_attempts.at IS 'time of the response';
COMMENT ON COLUMN report_purchase_attempts.event IS 'the event''s name';
COMMENT ON COLUMN report_purchase_attempts.operation IS 'requested call: hold_seats, confirm, check_out, leave_seats, give_back or pass_on; also buy_seats and confirm_hold if called with the wrong role';
COMMENT ON COLUMN report_purchase_attempts.outcome IS 'ok, or the error code of the rejection';
COMMENT ON COLUMN report_purchase_attempts.person IS 'user ID of the caller';
COMMENT ON COLUMN report_purchase_attempts.address IS 'network address of the caller';
COMMENT ON COLUMN report_purchase_attempts.subject IS 'ID of the hold, order or ticket; NULL if no seats were available';
COMMENT ON COLUMN report_purchase_attempts.event_id IS 'event ID';
COMMENT ON COLUMN report_purchase_attempts.times IS 'number of attempts; repeats of a rejection within a minute share one additional row';
COMMENT ON COLUMN report_purchase_attempts.buyer IS 'user ID of the buyer, even if a cashier sold the seats';
