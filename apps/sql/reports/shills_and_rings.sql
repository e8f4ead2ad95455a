CREATE OR REPLACE VIEW report_shills_and_rings AS
WITH unpacked AS MATERIALIZED (
    SELECT sale_id, lot, step, paddle, event, at, leader, price FROM lot_steps
), steps AS (
    SELECT sale_id, lot, paddle, event, at,
           event = 'bid' AND lag(leader) OVER of_lot <> paddle AND price > lag(price) OVER of_lot AS is_push
    FROM unpacked
    WINDOW of_lot AS (PARTITION BY sale_id, lot ORDER BY step)
), listed AS MATERIALIZED (
    SELECT sale_id, lot, seller, coalesce(category, '') AS category, closing, state, leader
    FROM lots
), by_paddle AS (
    SELECT sale_id, lot, paddle, max(at) AS at,
           bool_or(is_push) AS pushed,
           max(at) FILTER (WHERE event = 'bid_withdrawn') >= min(at) FILTER (WHERE is_push) AS withdrew
    FROM steps
    WHERE event IN ('bid', 'bid_withdrawn')
      -- The room's paddle stands for many bidders and never wins, so it would look like a shill.
      AND (sale_id, paddle) NOT IN (SELECT sale_id, paddle FROM floor_paddles WHERE kind = 'room')
    GROUP BY sale_id, lot, paddle
), took AS MATERIALIZED (
    SELECT b.sale_id, b.lot, b.at, l.seller, l.category, CASE WHEN b.lot IS NOT NULL THEN p.person END AS bidder,
           coalesce(b.pushed, false)                           AS pushed,
           coalesce(b.withdrew AND l.closing = 'timed', false) AS withdrew,
           l.state IN ('sold', 'passed', 'unpaid')             AS has_ended,
           l.state = 'sold' AND l.leader = b.paddle            AS won
    FROM by_paddle b
    -- PostgreSQL never runs a full join as a nested loop, even if the planner underestimates the rows extracted from JSON.
    FULL JOIN listed l USING (sale_id, lot)
    FULL JOIN paddles p USING (sale_id, paddle)
), with_seller AS MATERIALIZED (
    SELECT bidder, seller,
           count(*)                                  AS lots,
           sum(count(*)) OVER (PARTITION BY bidder)  AS lots_in_all,
           count(*) FILTER (WHERE pushed)            AS pushed,
           count(*) FILTER (WHERE withdrew)          AS withdrew,
           count(*) FILTER (WHERE has_ended)         AS ended,
           count(*) FILTER (WHERE won)               AS won,
           array_agg(DISTINCT sale_id)               AS sales,
           max(at)                                   AS at,
           (array_agg(sale_id ORDER BY withdrew DESC, pushed DESC, at DESC, sale_id, lot))[1] AS sale_id,
           (array_agg(lot ORDER BY withdrew DESC, pushed DESC, at DESC, sale_id, lot))[1]     AS lot
    FROM took
    WHERE bidder IS NOT NULL
    GROUP BY bidder, seller
), offered AS MATERIALIZED (
    SELECT sale_id, seller, count(*) AS lots FROM listed GROUP BY sale_id, seller
), keen AS MATERIALIZED (
    -- Only the 50 most active bidders of a sale's category are compared, to bound the number of pairs.
    SELECT *
    FROM (SELECT sale_id, category, bidder, count(*) AS lots, max(at) AS at, max(contested) AS contested,
                 row_number() OVER (PARTITION BY sale_id, category ORDER BY count(*) DESC, bidder) AS place
          FROM (SELECT *, max(nth) OVER (PARTITION BY sale_id, category) AS contested
                FROM (SELECT sale_id, category, bidder, at,
                             dense_rank() OVER (PARTITION BY sale_id, category ORDER BY lot) AS nth
                      FROM took WHERE bidder IS NOT NULL) AS numbered) AS counted
          GROUP BY sale_id, category, bidder) AS ranked
    WHERE place <= 50 AND lots >= 3
), fields AS (
    SELECT sale_id, contested, array_agg(bidder ORDER BY place) AS bidders, array_agg(lots ORDER BY place) AS lots,
           array_agg(at ORDER BY place) AS ats
    FROM keen
    GROUP BY sale_id, category, contested
), neighbours AS (
    -- Two bidders who bid on m and n of N lots at random are expected to meet on m * n / N lots.
    SELECT a.bidder, b.bidder AS other, count(DISTINCT f.sale_id) AS sales, sum(a.lots * b.lots::numeric / f.contested) AS chance,
           max(a.at) AS at, (array_agg(f.sale_id ORDER BY a.at DESC, f.sale_id))[1] AS sale_id
    FROM fields f, unnest(f.bidders, f.lots, f.ats) AS a (bidder, lots, at), unnest(f.bidders, f.lots) AS b (bidder, lots)
    WHERE a.bidder <> b.bidder
    GROUP BY a.bidder, b.bidder
    HAVING count(DISTINCT f.sale_id) >= 2 AND sum(a.lots * b.lots::numeric / f.contested) >= 5
), met AS (
    SELECT DISTINCT a.bidder, b.bidder AS other
    FROM (SELECT array_agg(bidder) AS bidders FROM took
          WHERE bidder = ANY (ARRAY(SELECT DISTINCT bidder FROM neighbours)) GROUP BY sale_id, lot) AS at_lot,
         unnest(at_lot.bidders) AS a (bidder), unnest(at_lot.bidders) AS b (bidder)
), rings AS (
    SELECT DISTINCT ON (members) *
    FROM (SELECT bidder, array_agg(other ORDER BY other) AS others, min(sales) AS sales, sum(chance) AS chance, max(at) AS at,
                 (array_agg(sale_id ORDER BY at DESC, sale_id))[1] AS sale_id
          FROM (SELECT *, count(*) OVER (PARTITION BY bidder, other) = 1 AND sales > 0 AS never_met
                FROM (TABLE neighbours UNION ALL SELECT bidder, other, 0, NULL, NULL, NULL FROM met) AS either) AS pairs
          WHERE never_met
          GROUP BY bidder) AS apart,
         LATERAL (SELECT array_agg(member ORDER BY member) AS members FROM unnest(others || bidder) AS member) AS whole
    ORDER BY members, bidder
), flags AS (
    SELECT 'one_seller' AS flag,
           format('%s of the %s lots that this bidder bid for are this seller''s, who had %s of %s in those sales; '
                  'raised the price of %s, and won %s of the %s that have ended',
                  w.lots, w.lots_in_all, o.own, o.lots, w.pushed, w.won, w.ended) AS reason,
           w.at, w.bidder, w.seller, NULL::uuid[] AS others, w.sale_id, w.lot
    FROM with_seller w,
         LATERAL (SELECT sum(lots) AS lots, sum(lots) FILTER (WHERE seller = w.seller) AS own
                  FROM offered WHERE sale_id = ANY (w.sales)) AS o
    WHERE w.ended >= 5 AND w.lots * 10 >= w.lots_in_all * 9 AND w.pushed >= 3 AND w.won * 5 <= w.ended AND o.own * 2 <= o.lots
    UNION ALL
    SELECT 'pushes_and_withdraws',
           format('raised the price of %s timed lots of this seller, and then the bids were withdrawn', withdrew),
           at, bidder, seller, NULL, sale_id, lot
    FROM with_seller
    WHERE withdrew >= 2
    UNION ALL
    SELECT 'money_with_seller',
           format('bid for %s of this seller''s lots and raised the price of %s; transfers between their wallets: %s',
                  w.lots, w.pushed, sent.times),
           w.at, w.bidder, w.seller, NULL, w.sale_id, w.lot
    FROM with_seller w,
         LATERAL (SELECT count(*) AS times FROM postings
                  WHERE person = w.bidder AND other_person = w.seller AND movement IN ('sent', 'received')) AS sent
    WHERE sent.times > 0
    UNION ALL
    SELECT 'ring',
           format('bid in the same categories of at least %s sales as each of the others, and never for the same lot; '
                  'by chance that would have happened %s times', sales, round(chance)),
           at, bidder, NULL, others, sale_id, NULL
    FROM rings
    UNION ALL
    SELECT 'similar_account',
           format('registered paddle %s with the %s of %s%s', c.paddle,
                  CASE one ->> 'shares' WHEN 'mailbox' THEN 'mailbox' ELSE 'billing details' END,
                  CASE WHEN is_seller THEN 'a seller in this sale'
                       WHEN one ->> 'part' = 'staff' THEN 'this sale''s staff or issuer'
                       WHEN one ->> 'part' = 'bidder' THEN 'paddle ' || (one ->> 'number')
                       ELSE 'another account' END,
                  '; negative marks there: ' || (one ->> 'faults')),
           c.at, p.person, CASE WHEN is_seller THEN other END, CASE WHEN other IS NOT NULL AND NOT is_seller THEN ARRAY[other] END, c.sale_id, NULL
    FROM sale_corrections c
    JOIN paddles p USING (sale_id, paddle),
         jsonb_array_elements(c.similar_accounts) AS one,
         LATERAL (SELECT (one ->> 'user')::uuid AS other) AS named,
         -- The other account may have become a seller after the registration.
         LATERAL (SELECT coalesce(one ->> 'part' = 'seller', false)
                         OR coalesce((c.sale_id, other) IN (SELECT sale_id, seller FROM offered), false) AS is_seller) AS found
    WHERE c.kind = 'similar_account'
)
SELECT f.flag, f.reason, f.at, s.title AS sale, f.bidder, f.seller, array_to_string(f.others, ' ') AS others,
       'grid replay ' || sale_id || coalesce(' --lot ' || f.lot, '') || ' --private' AS replay,
       '/catalogue/' || sale_id || coalesce('?lot=' || f.lot, '')                     AS page,
       sale_id
FROM flags f
JOIN sales_with_lots s USING (sale_id)
ORDER BY f.at DESC, f.flag, f.bidder, f.seller;

COMMENT ON VIEW report_shills_and_rings IS
    'Bidders in sales with lots who need manual review, with the reason, latest first. A flag is not proof. Each rule covers all sales. one_seller: the bidder bid on at least 5 ended lots of one seller who had at most half of those sales'' lots, at most a tenth of the bidder''s lots were other sellers'', and the bidder raised the price of at least 3 and won at most a fifth. pushes_and_withdraws: bids that had raised the price were withdrawn from at least 2 timed lots of one seller. money_with_seller: there was a wallet transfer between a bidder and the seller of a lot that they bid on. ring: bidders were among the 50 most active in the same categories of at least 2 sales and never bid on the same lot, although by chance each pair would have done so at least 5 times. similar_account: a bidder registered with the mailbox or the billing details of somebody else.';
COMMENT ON COLUMN report_shills_and_rings.flag IS
    'the matching rule: one_seller, pushes_and_withdraws, money_with_seller, ring or similar_account';
COMMENT ON COLUMN report_shills_and_rings.reason IS 'description of the finding';
COMMENT ON COLUMN report_shills_and_rings.at IS 'time of the last relevant bid, withdrawal or registration';
COMMENT ON COLUMN report_shills_and_rings.sale IS 'title of an example sale';
COMMENT ON COLUMN report_shills_and_rings.bidder IS 'user ID of the flagged bidder; for a ring, the member with the lowest ID';
COMMENT ON COLUMN report_shills_and_rings.seller IS 'user ID of the seller of the lots';
COMMENT ON COLUMN report_shills_and_rings.others IS 'user IDs of the other ring members, separated by spaces; or of the similar account';
COMMENT ON COLUMN report_shills_and_rings.replay IS
    'command that replays an example lot step by step; for a ring, the whole sale';
COMMENT ON COLUMN report_shills_and_rings.page IS 'URL path of that lot or sale on a gateway';
COMMENT ON COLUMN report_shills_and_rings.sale_id IS 'ID of the example sale';
