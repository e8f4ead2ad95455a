CREATE OR REPLACE VIEW report_bidder_activity AS
WITH by_auction AS (
    SELECT b.bidder,
           b.auction_id,
           count(*)                            AS bids,
           count(*) FILTER (WHERE b.withdrawn) AS withdrawn,
           count(*) FILTER (
               WHERE b.at > coalesce(a.ended_at, a.end_time) - interval '1 minute') AS last_minute,
           max(b.amount)                       AS highest,
           min(b.at)                           AS first_at,
           max(b.at)                           AS last_at
    FROM bids b
    JOIN auctions a USING (auction_id)
    GROUP BY b.bidder, b.auction_id
), on_lots AS (
    SELECT bidder, sale_id, lot, at, amount, is_withdrawn, latest ->> 'state' = 'sold' AS is_sold,
           (latest ->> 'ends_at')::timestamptz AS ends_at, NULL::numeric AS hammer
    FROM lot_bids
    UNION ALL
    -- A buyer may have no bid of their own: in the room, in an after-sale, or after a correction.
    SELECT leader_person, sale_id, lot, NULL, price, false, true, NULL, price FROM lots WHERE state = 'sold'
), took_part AS (
    SELECT p.bidder, a.currency, a.host, NULL::integer AS lot, p.bids, p.withdrawn, p.last_minute,
           major_units(p.highest, a.minor_digits) AS highest, p.first_at, p.last_at, a.winner IS NOT NULL AS is_sold,
           CASE WHEN a.winner = p.bidder THEN major_units(a.winning_amount, a.minor_digits) END AS hammer,
           round(0, a.minor_digits) AS zero
    FROM by_auction p
    JOIN auctions a USING (auction_id)
    UNION ALL
    SELECT p.bidder, s.currency, s.host, p.lot, p.bids, p.withdrawn, p.last_minute, p.highest, p.first_at, p.last_at, p.is_sold,
           p.hammer, p.zero
    FROM sales_with_lots s, LATERAL (
        SELECT bidder, lot, count(at) AS bids, count(*) FILTER (WHERE is_withdrawn) AS withdrawn,
               count(*) FILTER (WHERE at > ends_at - interval '1 minute') AS last_minute, max(amount) AS highest,
               min(at) AS first_at, max(at) AS last_at, bool_or(is_sold) AS is_sold, max(hammer) AS hammer,
               (SELECT start * 0 FROM lots WHERE sale_id = s.sale_id LIMIT 1) AS zero
        FROM on_lots
        WHERE sale_id = s.sale_id AND bidder IS NOT NULL
        GROUP BY bidder, lot
    ) AS p
    WHERE NOT s.is_single
)
SELECT bidder,
       currency,
       count(*)                                           AS auctions,
       count(DISTINCT host)                               AS hosts,
       sum(bids)::bigint                                  AS bids,
       sum(withdrawn)::bigint                             AS withdrawn,
       sum(last_minute)::bigint                           AS last_minute_bids,
       count(hammer)                                      AS won,
       count(*) FILTER (WHERE is_sold AND hammer IS NULL) AS lost,
       max(highest)                                       AS highest_bid,
       sum(coalesce(hammer, zero))                        AS spent,
       min(first_at)                                      AS first_bid_at,
       max(last_at)                                       AS last_bid_at,
       count(lot)                                         AS lots
FROM took_part
GROUP BY bidder, currency
ORDER BY bids DESC, bidder, currency;

COMMENT ON VIEW report_bidder_activity IS
    'Activity of every bidder, by currency, most bids first.';
COMMENT ON COLUMN report_bidder_activity.bidder IS 'user ID of the bidder';
COMMENT ON COLUMN report_bidder_activity.currency IS
    'ISO 4217 code of the amounts, which are in its major unit';
COMMENT ON COLUMN report_bidder_activity.auctions IS 'single auctions and lots of sales that this bidder bid on or bought';
COMMENT ON COLUMN report_bidder_activity.hosts IS 'distinct hosts of these auctions';
COMMENT ON COLUMN report_bidder_activity.bids IS 'bids accepted';
COMMENT ON COLUMN report_bidder_activity.withdrawn IS 'bids that were later withdrawn';
COMMENT ON COLUMN report_bidder_activity.last_minute_bids IS
    'bids in the last minute before the auction''s actual or currently scheduled end';
COMMENT ON COLUMN report_bidder_activity.won IS 'auctions won';
COMMENT ON COLUMN report_bidder_activity.lost IS 'auctions won by another bidder';
COMMENT ON COLUMN report_bidder_activity.highest_bid IS 'highest bid, including withdrawn ones';
COMMENT ON COLUMN report_bidder_activity.spent IS 'sum of the winning bids';
COMMENT ON COLUMN report_bidder_activity.first_bid_at IS 'time of the first bid';
COMMENT ON COLUMN report_bidder_activity.last_bid_at IS 'time of the last bid';
COMMENT ON COLUMN report_bidder_activity.lots IS 'part of auctions: lots of sales';
