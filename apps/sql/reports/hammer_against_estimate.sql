CREATE OR REPLACE VIEW report_hammer_against_estimate AS
WITH estimated AS (
    SELECT a.title, a.category, a.currency, a.outcome, a.ended_at, a.auction_id, NULL::uuid AS sale_id, NULL::text AS label,
           coalesce(major_units(a.estimate_low, a.minor_digits), said[2]::numeric) AS low,
           coalesce(major_units(a.estimate_high, a.minor_digits), said[3]::numeric,
                    said[2]::numeric)                                              AS high,
           major_units(a.winning_amount, a.minor_digits)                           AS hammer
    FROM auctions a
    JOIN items i USING (item_id)
    -- Before auctions had an estimate field, imported lots had the estimate in the last line of their description.
    LEFT JOIN LATERAL regexp_match(
        i.description,
        '(?:^|\n)Estimate: ([A-Z]{3}) (\d+(?:\.\d+)?)(?: to (\d+(?:\.\d+)?))?$') AS said
        ON said[1] = a.currency
    WHERE a.status = 'ended' AND (a.estimate_low IS NOT NULL OR said IS NOT NULL)
    UNION ALL
    SELECT title, category, currency,
           CASE WHEN state <> 'passed' THEN state WHEN leader IS NULL THEN 'no_bids' ELSE 'reserve_not_met' END,
           ends_at, NULL::uuid, sale_id, label, coalesce(estimate_low, estimate_high), coalesce(estimate_high, estimate_low),
           CASE state WHEN 'sold' THEN price END
    FROM lots
    WHERE state IN ('sold', 'passed', 'unpaid') AND coalesce(estimate_low, estimate_high) IS NOT NULL
)
SELECT title,
       category,
       low                                                 AS estimate_low,
       high                                                AS estimate_high,
       hammer,
       currency,
       CASE
           WHEN hammer IS NULL THEN 'not sold'
           WHEN hammer < low THEN 'below'
           WHEN hammer > high THEN 'above'
           ELSE 'within'
       END                                                 AS against_estimate,
       round(100 * hammer / nullif((low + high) / 2, 0), 1) AS percent_of_middle,
       outcome,
       ended_at,
       auction_id,
       sale_id,
       label
FROM estimated
ORDER BY ended_at DESC, auction_id, sale_id, label;

COMMENT ON VIEW report_hammer_against_estimate IS
    'Every ended single auction and lot of a sale that has an estimate, latest first. For auctions older than the estimate field, the estimate is the last line of the item''s description.';
COMMENT ON COLUMN report_hammer_against_estimate.title IS 'the lot''s title';
COMMENT ON COLUMN report_hammer_against_estimate.category IS 'the lot''s category';
COMMENT ON COLUMN report_hammer_against_estimate.estimate_low IS 'low estimate';
COMMENT ON COLUMN report_hammer_against_estimate.estimate_high IS
    'high estimate; equals the low one if there is only one';
COMMENT ON COLUMN report_hammer_against_estimate.hammer IS 'the hammer price; empty if not sold';
COMMENT ON COLUMN report_hammer_against_estimate.currency IS
    'ISO 4217 code of the amounts, which are in its major unit';
COMMENT ON COLUMN report_hammer_against_estimate.against_estimate IS
    'below, within or above the estimate, or not sold';
COMMENT ON COLUMN report_hammer_against_estimate.percent_of_middle IS
    'hammer price as a percentage of the midpoint of the estimates';
COMMENT ON COLUMN report_hammer_against_estimate.outcome IS
    'sold, no_bids, reserve_not_met or passed; for a lot of a sale also unpaid';
COMMENT ON COLUMN report_hammer_against_estimate.ended_at IS 'when the auction ended';
COMMENT ON COLUMN report_hammer_against_estimate.auction_id IS 'auction ID; NULL for a sale with lots';
COMMENT ON COLUMN report_hammer_against_estimate.sale_id IS 'sale ID; NULL for a single auction';
COMMENT ON COLUMN report_hammer_against_estimate.label IS 'lot number in the catalogue; NULL for a single auction';
