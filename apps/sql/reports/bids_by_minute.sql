CREATE OR REPLACE VIEW report_bids_by_minute AS
WITH placed AS (
    SELECT auction_id,
           date_trunc('minute', at)          AS minute,
           count(*)                          AS bids,
           count(DISTINCT bidder)            AS bidders,
           count(*) FILTER (WHERE withdrawn) AS withdrawn,
           max(amount)                       AS highest
    FROM bids
    GROUP BY auction_id, date_trunc('minute', at)
)
SELECT a.title,
       b.minute,
       b.bids,
       b.bidders,
       b.withdrawn,
       major_units(b.highest, a.minor_digits)                                   AS highest_bid,
       a.currency,
       (sum(b.bids) OVER (PARTITION BY auction_id ORDER BY b.minute))::bigint   AS bids_so_far,
       auction_id,
       NULL::uuid                                                               AS sale_id
FROM placed b
JOIN auctions a USING (auction_id)
UNION ALL
SELECT s.title, b.minute, b.bids, b.bidders, b.withdrawn, b.highest, s.currency, b.so_far, NULL::uuid, s.sale_id
FROM sales_with_lots s, LATERAL (
    SELECT date_trunc('minute', at)             AS minute,
           count(*)                             AS bids,
           count(DISTINCT paddle)               AS bidders,
           count(*) FILTER (WHERE is_withdrawn) AS withdrawn,
           max(coalesce(amount, price))         AS highest,
           (sum(count(*)) OVER (ORDER BY date_trunc('minute', at)))::bigint AS so_far
    FROM lot_bids WHERE sale_id = s.sale_id
    GROUP BY 1
) AS b
ORDER BY title, auction_id, sale_id, minute;

COMMENT ON VIEW report_bids_by_minute IS
    'Bids accepted in each minute of each single auction and each sale with lots. Minutes without a bid have no row.';
COMMENT ON COLUMN report_bids_by_minute.title IS 'title of the auction or the sale';
COMMENT ON COLUMN report_bids_by_minute.minute IS 'start of the minute';
COMMENT ON COLUMN report_bids_by_minute.bids IS 'bids accepted in this minute';
COMMENT ON COLUMN report_bids_by_minute.bidders IS 'distinct bidders in this minute';
COMMENT ON COLUMN report_bids_by_minute.withdrawn IS
    'bids of this minute that were withdrawn, then or later';
COMMENT ON COLUMN report_bids_by_minute.highest_bid IS 'highest bid of this minute, including withdrawn ones';
COMMENT ON COLUMN report_bids_by_minute.currency IS
    'ISO 4217 code of the amounts, which are in its major unit';
COMMENT ON COLUMN report_bids_by_minute.bids_so_far IS 'bids accepted up to the minute''s end';
COMMENT ON COLUMN report_bids_by_minute.auction_id IS 'auction ID; NULL for a sale with lots';
COMMENT ON COLUMN report_bids_by_minute.sale_id IS 'sale ID; NULL for a single auction';
