CREATE OR REPLACE VIEW report_purchase_log AS
SELECT t.sold_at,
       e.name                               AS event,
       s.section,
       s.row_name                           AS "row",
       s.label                              AS seat,
       major_units(t.price, e.minor_digits) AS price,
       e.currency,
       t.buyer,
       t.payment_reference,
       t.ticket_id,
       t.hold_id,
       t.event_id,
       t.holder,
       major_units(t.refunded, e.minor_digits) AS refunded
FROM ticket_purchases t
JOIN events e USING (event_id)
LEFT JOIN seats s USING (event_id, seat_index)
ORDER BY 1 DESC, t.event_id, t.log_index DESC, t.seq DESC, t.seat_index;

COMMENT ON VIEW report_purchase_log IS
    'One row per valid ticket, with the buyer, time, price and payment of its original purchase; latest first.';
COMMENT ON COLUMN report_purchase_log.sold_at IS 'when the payment was confirmed';
COMMENT ON COLUMN report_purchase_log.event IS 'the event''s name';
COMMENT ON COLUMN report_purchase_log.section IS 'the section';
COMMENT ON COLUMN report_purchase_log."row" IS 'the row';
COMMENT ON COLUMN report_purchase_log.seat IS 'the seat as it is printed on the ticket';
COMMENT ON COLUMN report_purchase_log.price IS 'price paid for the ticket';
COMMENT ON COLUMN report_purchase_log.currency IS
    'ISO 4217 code of the amounts, which are in its major unit';
COMMENT ON COLUMN report_purchase_log.buyer IS 'user ID of the buyer';
COMMENT ON COLUMN report_purchase_log.payment_reference IS
    'the payment provider''s reference, as given in the buyer''s request';
COMMENT ON COLUMN report_purchase_log.ticket_id IS 'ticket ID';
COMMENT ON COLUMN report_purchase_log.hold_id IS 'hold ID, shared by tickets that were bought together';
COMMENT ON COLUMN report_purchase_log.event_id IS 'event ID';
COMMENT ON COLUMN report_purchase_log.holder IS 'user ID of the current holder, who differs from the buyer after a transfer';
COMMENT ON COLUMN report_purchase_log.refunded IS 'part of price that was refunded or charged back while the ticket stayed valid';
