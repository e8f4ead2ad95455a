-- The purchase saga. The shop has taken the payment before it confirms a hold, as with the grid's `confirm_hold`.
--
--   pending ──sale.sell──► inventory ──sale.outcome──┬─► completed
--                                                    └─► refunding ──sale.refund──► shop     (the hold expired or is gone)
--
-- Only the inventory decides between a sale and an expiry. A timeout resends the command and never compensates, because the
-- seats may have been sold.

-- Returns each order's payment reference, and its answer unless it is pending. A retry of a pending order resends the command.
CREATE OR REPLACE FUNCTION place_orders(_requests jsonb) RETURNS json LANGUAGE plpgsql AS $$
DECLARE
    _results json;
    _commands json[];
BEGIN
    INSERT INTO orders (event, hold, buyer, payment_reference)
    SELECT * FROM jsonb_to_recordset(_requests) AS (event int, hold uuid, buyer uuid, reference text)
    ORDER BY event, hold, buyer ON CONFLICT DO NOTHING;

    SELECT json_agg(json_build_object(
               'reference', payment_reference, 'answer', coalesce(rejection, 'ok ' || array_to_string(seats, ','))
           ) ORDER BY ordinality),
           array_agg(json_build_object('event', event, 'hold', hold, 'buyer', buyer)) FILTER (WHERE state = 'pending')
    INTO _results, _commands
    FROM ROWS FROM (jsonb_to_recordset(_requests) AS (event int, hold uuid, buyer uuid)) WITH ORDINALITY request,
    -- LIMIT forces a lookup by key. A join that was planned for an empty table could scan all orders.
    LATERAL (SELECT payment_reference, state, seats, rejection FROM orders
             WHERE (event, hold, buyer) = (request.event, request.hold, request.buyer) LIMIT 1) placed;
    RETURN outbox_commit(_results, outbox_add('sale.sell', _commands));
END $$;

CREATE OR REPLACE FUNCTION settle_orders(_outcomes jsonb) RETURNS json LANGUAGE plpgsql AS $$
DECLARE
    _outcome record;
    _order orders;
    _refunds json[];
BEGIN
    FOR _outcome IN
        SELECT * FROM jsonb_to_recordset(_outcomes) AS (event int, hold uuid, buyer uuid, answer text) ORDER BY event, hold, buyer
    LOOP
        SELECT * INTO _order FROM orders
        WHERE (event, hold, buyer) = (_outcome.event, _outcome.hold, _outcome.buyer) FOR UPDATE;
        CONTINUE WHEN _order.state IS DISTINCT FROM 'pending';
        IF _outcome.answer LIKE 'ok %' THEN
            _order.state := 'completed';
            _order.seats := string_to_array(split_part(_outcome.answer, ' ', 2), ',');
        ELSE
            _order.state := 'refunding';
            _order.rejection := _outcome.answer;
            _refunds := _refunds || to_json(_order);
        END IF;
        UPDATE orders SET state = _order.state, seats = _order.seats, rejection = _order.rejection
        WHERE (event, hold, buyer) = (_order.event, _order.hold, _order.buyer);
    END LOOP;
    RETURN outbox_commit(NULL, outbox_add('sale.refund', _refunds));
END $$;

-- Recovers from a message that the broker lost. The timeout doubles each time. After the last resend, about two days later,
-- the order stays in the service's backlog for an operator.
CREATE OR REPLACE FUNCTION resend_overdue(_limit int) RETURNS json LANGUAGE plpgsql AS $$
DECLARE
    FIRST_TIMEOUT constant interval := '5 seconds';
    RESENDS_MAX constant int := 15;
    _commands json[];
BEGIN
    WITH overdue AS MATERIALIZED (
        SELECT event, hold, buyer FROM orders
        WHERE state = 'pending' AND resends < RESENDS_MAX AND sent_at < now() - FIRST_TIMEOUT * 2 ^ resends
        ORDER BY sent_at LIMIT _limit FOR UPDATE SKIP LOCKED
    ), resent AS (
        UPDATE orders SET sent_at = now(), resends = resends + 1 WHERE (event, hold, buyer) IN (TABLE overdue)
    )
    SELECT array_agg(to_json(overdue)) INTO _commands FROM overdue;
    RETURN outbox_commit(NULL, outbox_add('sale.sell', _commands));
END $$;

CREATE OR REPLACE FUNCTION pending_count() RETURNS int LANGUAGE sql AS $$
    SELECT count(*) FROM orders WHERE state = 'pending'
$$;

CREATE OR REPLACE FUNCTION completed_orders(_event int, _after uuid, _limit int) RETURNS json LANGUAGE sql AS $$
    SELECT coalesce(json_agg(page), '[]') FROM (
        SELECT hold, seats FROM orders WHERE event = _event AND hold > _after AND state = 'completed' ORDER BY hold LIMIT _limit
    ) page
$$;
