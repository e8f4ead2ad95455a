-- The accepted bids on lots, without those that the clerk has undone. Maximum bids are secret, so a bid that was outbid at once has
-- no `amount`. `bidder` is NULL for the room's paddle. `latest` is the lot's current state.
CREATE OR REPLACE VIEW lot_bids AS
SELECT s.sale_id, b.*
FROM sales_with_lots s, LATERAL (
    WITH steps AS (
        SELECT c.at, c.log_index, head.event, head.paddle, (head.amount ->> 'amount')::numeric AS amount,
               now.lot, now.step, now.leader, (now.price ->> 'amount')::numeric AS price, now.live IS NOT NULL AS is_live,
               -- An undo restores the lot's earlier count of bids.
               min(now.bids) FILTER (WHERE head.event = 'undone') OVER (PARTITION BY now.lot ORDER BY now.step DESC) < now.bids AS is_undone
        FROM changes c,
             jsonb_to_record(c.payload #> '{Domain,Saleroom,Step}') AS head (event text, paddle integer, amount jsonb, now jsonb),
             jsonb_to_record(head.now) AS now (lot integer, step bigint, leader integer, bids integer, price jsonb, live jsonb)
        WHERE c.kind = 'lot_step' AND c.entity = s.sale_id
    ), stacked AS (
        -- A paddle's bids form a stack. The staff's withdrawal on a live lot removes the top one, and any other removes all:
        -- the number of a step exceeds the count of bids before it.
        SELECT *, sum(CASE WHEN event = 'bid' THEN 1
                           WHEN is_live AND EXISTS (
                               SELECT FROM changes c
                               WHERE c.kind = 'sale_corrected' AND c.entity = s.sale_id AND c.log_index = steps.log_index
                                 AND c.payload #> '{Domain,Saleroom,Corrected}'
                                     @> jsonb_build_object('kind', 'bid_withdrawal', 'number', lot, 'paddle', paddle)) THEN -1
                           ELSE -step END) OVER (PARTITION BY lot, paddle ORDER BY step) AS height
        FROM steps
        WHERE event = 'bid_withdrawn' OR event = 'bid' AND is_undone IS NOT TRUE
    )
    SELECT lot, step, at, paddle, price, coalesce(amount, CASE WHEN leader = paddle THEN price END) AS amount, is_withdrawn,
           ((SELECT jsonb_object_agg(part, data -> 'user') FROM records
             WHERE kind = 'paddle' AND entity = s.sale_id AND data ->> 'kind' IS DISTINCT FROM 'room') ->> paddle::text)::uuid AS bidder,
           (SELECT jsonb_object_agg(part, data -> 'now') FROM records WHERE kind = 'lot_now' AND entity = s.sale_id) -> lot::text AS latest
    FROM (SELECT *, min(height) OVER (PARTITION BY lot, paddle ORDER BY step DESC) < height AS is_withdrawn FROM stacked) AS judged
    WHERE event = 'bid'
    OFFSET 0
) AS b;
