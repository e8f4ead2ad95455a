CREATE OR REPLACE VIEW report_sale_results AS
SELECT s.title AS sale, s.stage, l.lots, l.unfinished, l.sold, l.passed, l.withdrawn, l.unpaid,
       round(100.0 * l.sold / nullif(l.sold + l.passed + l.unpaid, 0), 1) AS sold_percent,
       (SELECT count(*) FROM paddles p WHERE p.sale_id = s.sale_id)       AS paddles,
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
    'Every published sale with lots as it stands or ended, latest first.';
COMMENT ON COLUMN report_sale_results.sale IS 'the sale''s title';
COMMENT ON COLUMN report_sale_results.stage IS 'open, ended or cancelled';
COMMENT ON COLUMN report_sale_results.lots IS 'how many it has';
COMMENT ON COLUMN report_sale_results.unfinished IS 'of them open or held back';
COMMENT ON COLUMN report_sale_results.sold IS 'of them sold, whether paid yet or not';
COMMENT ON COLUMN report_sale_results.passed IS 'of them without a bid that reached start or reserve';
COMMENT ON COLUMN report_sale_results.withdrawn IS 'of them taken out or back by the house';
COMMENT ON COLUMN report_sale_results.unpaid IS 'of them not paid in time, and not taken by another bidder';
COMMENT ON COLUMN report_sale_results.sold_percent IS 'of those that came to their end';
COMMENT ON COLUMN report_sale_results.paddles IS 'how many have registered';
COMMENT ON COLUMN report_sale_results.buyers IS 'how many of those have won something';
COMMENT ON COLUMN report_sale_results.bids IS 'how many it took';
COMMENT ON COLUMN report_sale_results.hammer IS 'the prices of the sold lots together';
COMMENT ON COLUMN report_sale_results.estimate_low IS 'the low estimates of the sold lots that have one';
COMMENT ON COLUMN report_sale_results.estimate_high IS 'and their high ones';
COMMENT ON COLUMN report_sale_results.currency IS 'ISO 4217 code of the amounts, which are in its major unit';
COMMENT ON COLUMN report_sale_results.ends_at IS 'when its last lot ends, or did';
COMMENT ON COLUMN report_sale_results.host IS 'who made it';
COMMENT ON COLUMN report_sale_results.sale_id IS 'the sale';
