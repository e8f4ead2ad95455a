CREATE OR REPLACE VIEW report_sale_results AS
SELECT s.title AS sale, s.stage, l.lots, l.unfinished, l.sold, l.passed, l.withdrawn, l.unpaid,
       round(100.0 * l.sold / nullif(l.sold + l.passed + l.unpaid, 0), 1) AS sold_percent,
       (SELECT count(*) FROM paddles p WHERE p.sale_id = s.sale_id)
       - (SELECT count(*) FROM floor_paddles f WHERE f.sale_id = s.sale_id AND f.kind = 'room') AS paddles,
       l.buyers, l.bids, l.hammer, l.estimate_low, l.estimate_high, s.currency,
       date_trunc('second', l.ends_at) AS ends_at, s.host, s.sale_id
FROM sales_with_lots s
CROSS JOIN LATERAL (
    SELECT count(*)                                               AS lots,
           count(*) FILTER (WHERE state IN ('open', 'held_back')) AS unfinished,
           count(*) FILTER (WHERE state = 'sold')                 AS sold,
           count(*) FILTER (WHERE state = 'passed')               AS passed,
           count(*) FILTER (WHERE state = 'withdrawn')            AS withdrawn,
           count(*) FILTER (WHERE state = 'unpaid')               AS unpaid,
           count(DISTINCT leader) FILTER (WHERE state = 'sold')   AS buyers,
           sum(bids)                                              AS bids,
           sum(price) FILTER (WHERE state = 'sold')               AS hammer,
           sum(estimate_low) FILTER (WHERE state = 'sold')        AS estimate_low,
           sum(estimate_high) FILTER (WHERE state = 'sold')       AS estimate_high,
           max(ends_at)                                           AS ends_at
    FROM lots
    WHERE sale_id = s.sale_id
) l
WHERE s.stage <> 'draft' AND NOT s.is_single
ORDER BY l.ends_at DESC, s.sale_id;

COMMENT ON VIEW report_sale_results IS
    'The current or final results of every published sale with lots, latest first.';
COMMENT ON COLUMN report_sale_results.sale IS 'the sale''s title';
COMMENT ON COLUMN report_sale_results.stage IS 'open, ended or cancelled';
COMMENT ON COLUMN report_sale_results.lots IS 'number of lots';
COMMENT ON COLUMN report_sale_results.unfinished IS 'lots that are open or held back';
COMMENT ON COLUMN report_sale_results.sold IS 'lots sold, whether paid or not';
COMMENT ON COLUMN report_sale_results.passed IS 'lots without a bid that reached the starting price or the reserve';
COMMENT ON COLUMN report_sale_results.withdrawn IS 'lots that the auction house withdrew or took back';
COMMENT ON COLUMN report_sale_results.unpaid IS 'lots not paid in time, and not taken by another bidder';
COMMENT ON COLUMN report_sale_results.sold_percent IS 'sold lots as a percentage of sold, passed and unpaid lots';
COMMENT ON COLUMN report_sale_results.paddles IS 'number of registered bidders';
COMMENT ON COLUMN report_sale_results.buyers IS 'bidders who won at least one lot';
COMMENT ON COLUMN report_sale_results.bids IS 'number of accepted bids';
COMMENT ON COLUMN report_sale_results.hammer IS 'sum of the hammer prices of the sold lots';
COMMENT ON COLUMN report_sale_results.estimate_low IS 'sum of the low estimates of the sold lots that have one';
COMMENT ON COLUMN report_sale_results.estimate_high IS 'sum of the high estimates of the sold lots that have one';
COMMENT ON COLUMN report_sale_results.currency IS 'ISO 4217 code of the amounts, which are in its major unit';
COMMENT ON COLUMN report_sale_results.ends_at IS 'scheduled or actual end of the last lot';
COMMENT ON COLUMN report_sale_results.host IS 'user ID of the host';
COMMENT ON COLUMN report_sale_results.sale_id IS 'sale ID';
