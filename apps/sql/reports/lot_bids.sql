CREATE OR REPLACE VIEW report_lot_bids AS
SELECT s.title AS sale, b.label, b.number, b.at, b.paddle, b.amount, b.price, s.currency,
       CASE WHEN b.is_withdrawn THEN 'withdrawn'
            WHEN b.step IS DISTINCT FROM b.best_step THEN 'outbid'
            WHEN b.state = 'sold' THEN 'won'
            WHEN b.state IN ('open', 'held_back') THEN 'leads'
            ELSE 'not sold' END AS standing,
       b.bidder, b.lot, s.sale_id
FROM sales_with_lots s, LATERAL (
    SELECT lot, step, at, paddle, amount, price, bidder, is_withdrawn, latest ->> 'state' AS state,
           (SELECT jsonb_object_agg(lot, label) FROM lots WHERE sale_id = s.sale_id) ->> lot::text AS label,
           row_number() OVER (PARTITION BY lot ORDER BY step) AS number,
           -- A bidder in the room is identified only at the hammer.
           max(step) FILTER (WHERE NOT is_withdrawn AND (paddle = (latest ->> 'leader')::integer
                                                         OR bidder IS NULL AND amount = (latest #>> '{price,amount}')::numeric))
               OVER (PARTITION BY lot) AS best_step
    FROM lot_bids WHERE sale_id = s.sale_id
) AS b
ORDER BY s.title, s.sale_id, b.lot, b.step;

COMMENT ON VIEW report_lot_bids IS 'Every accepted bid on the lots of sales, in order. Bids that the clerk has undone are left out.';
COMMENT ON COLUMN report_lot_bids.sale IS 'the sale''s title';
COMMENT ON COLUMN report_lot_bids.label IS 'lot number in the catalogue';
COMMENT ON COLUMN report_lot_bids.number IS 'position of the bid on its lot, from 1';
COMMENT ON COLUMN report_lot_bids.at IS 'when the bid was accepted';
COMMENT ON COLUMN report_lot_bids.paddle IS 'the bidder''s paddle';
COMMENT ON COLUMN report_lot_bids.amount IS
    'amount at which the bid stood; empty if it was outbid at once, because maximum bids are secret';
COMMENT ON COLUMN report_lot_bids.price IS 'the lot''s price after the bid';
COMMENT ON COLUMN report_lot_bids.currency IS 'ISO 4217 code of the amounts, which are in its major unit';
COMMENT ON COLUMN report_lot_bids.standing IS
    'withdrawn, won, leads (on an open lot), not sold (the best bid on a lot that is passed, withdrawn or unpaid), or outbid';
COMMENT ON COLUMN report_lot_bids.bidder IS 'user ID of the bidder; empty for an unidentified bidder in the room';
COMMENT ON COLUMN report_lot_bids.lot IS 'lot ID, as used by API calls';
COMMENT ON COLUMN report_lot_bids.sale_id IS 'sale ID';
