CREATE OR REPLACE VIEW report_all_lots AS
SELECT s.title AS sale, l.label, l.title, l.category, l.state, l.bids, l.estimate_low, l.estimate_high, l.start, l.price,
       l.currency, date_trunc('second', l.ends_at) AS ends_at, l.leader_person AS leader, l.seller, l.lot, l.sale_id,
       NULL::uuid AS auction_id
FROM lots l
JOIN sales_with_lots s USING (sale_id)
WHERE s.stage <> 'draft' AND NOT s.is_single
UNION ALL
SELECT NULL, NULL, a.title, a.category,
       -- The invoice of a single auction is a sale with its ID. It can lapse or be cancelled.
       CASE WHEN a.outcome = 'sold' THEN coalesce((SELECT state FROM lots WHERE sale_id = a.auction_id LIMIT 1), 'sold')
            WHEN a.status = 'ended' THEN 'passed'
            WHEN a.status = 'cancelled' THEN 'withdrawn'
            ELSE 'open' END,
       a.bids,
       major_units(a.estimate_low, a.minor_digits),
       major_units(a.estimate_high, a.minor_digits),
       major_units(a.starting_price, a.minor_digits),
       major_units(coalesce(a.winning_amount, a.current_price), a.minor_digits),
       a.currency,
       date_trunc('second', coalesce(a.ended_at, a.end_time)),
       coalesce(a.winner, (SELECT b.bidder FROM bids b
                           WHERE b.auction_id = a.auction_id AND NOT b.withdrawn
                           ORDER BY b.log_index DESC, b.seq DESC LIMIT 1)),
       a.host, NULL, NULL, a.auction_id
FROM auctions a
ORDER BY ends_at DESC, sale_id, lot, auction_id;

COMMENT ON VIEW report_all_lots IS
    'Every lot of a published sale, and every single auction, latest end first.';
COMMENT ON COLUMN report_all_lots.sale IS 'title of the sale; NULL for a single auction';
COMMENT ON COLUMN report_all_lots.label IS 'lot number in the catalogue';
COMMENT ON COLUMN report_all_lots.title IS 'the lot''s title';
COMMENT ON COLUMN report_all_lots.category IS 'by which it is found';
COMMENT ON COLUMN report_all_lots.state IS 'open, held_back, sold, passed, withdrawn or unpaid';
COMMENT ON COLUMN report_all_lots.bids IS 'number of accepted bids; for a single auction, without withdrawn ones';
COMMENT ON COLUMN report_all_lots.estimate_low IS 'low estimate';
COMMENT ON COLUMN report_all_lots.estimate_high IS 'high estimate';
COMMENT ON COLUMN report_all_lots.start IS 'starting price';
COMMENT ON COLUMN report_all_lots.price IS 'current price; the hammer price once the lot is sold';
COMMENT ON COLUMN report_all_lots.currency IS 'ISO 4217 code of the amounts, which are in its major unit';
COMMENT ON COLUMN report_all_lots.ends_at IS 'scheduled or actual end';
COMMENT ON COLUMN report_all_lots.leader IS 'user ID of the current or final high bidder';
COMMENT ON COLUMN report_all_lots.seller IS 'user ID of the seller';
COMMENT ON COLUMN report_all_lots.lot IS 'lot ID, as used by API calls and grid replay --lot';
COMMENT ON COLUMN report_all_lots.sale_id IS 'sale ID; NULL for a single auction';
COMMENT ON COLUMN report_all_lots.auction_id IS 'auction ID; NULL for a lot of a sale';
