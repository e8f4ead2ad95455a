-- Halls that are edited while they sell, shows, artists, and the counter. `ended_tickets.reason` may also be `moved` or
-- `taken_out`, and a ticket's `price` is what was agreed at its hold, whatever the list in `seats` says by now.

-- A seat that is not for sale is `held`, as clients are told, but by nobody: `kept` says why, `held_back` or `taken_out`.
-- It is NULL while anybody has the seat, or may have it.
ALTER TABLE seats ADD COLUMN kept text;

-- Holds that nobody made: the house gave tickets other seats, and that is written as a sale in the instant in which the old
-- tickets end. `first_hold_id` is the hold by which they were bought, at `first_sold_at`. Several moves of one buyer's
-- payment in one instant cannot be told apart, and are paired by turns.
CREATE VIEW moved_holds AS
SELECT e.event_id, m.hold_id, m.first_hold_id, m.first_sold_at
FROM events e, LATERAL (
    WITH RECURSIVE ended AS (
        SELECT hold_id, buyer, payment_reference, ended_at AS at, min(sold_at) AS sold_at,
               row_number() OVER (PARTITION BY buyer, payment_reference, ended_at ORDER BY hold_id) AS turn
        FROM ended_tickets
        WHERE event_id = e.event_id AND reason = 'moved'
        GROUP BY hold_id, buyer, payment_reference, ended_at
    ), begun AS (
        SELECT hold_id, buyer, payment_reference, created_at AS at,
               row_number() OVER (PARTITION BY buyer, payment_reference, created_at ORDER BY hold_id) AS turn
        FROM holds
        WHERE event_id = e.event_id AND closed_at = created_at AND EXISTS (SELECT FROM ended)
    ), moves AS (
        SELECT ended.hold_id AS old_hold_id, begun.hold_id, ended.sold_at
        FROM ended JOIN begun USING (buyer, payment_reference, at, turn)
    ), traced (hold_id, first_hold_id, first_sold_at) AS (
        SELECT hold_id, old_hold_id, sold_at FROM moves WHERE old_hold_id NOT IN (SELECT hold_id FROM moves)
        UNION ALL
        SELECT moves.hold_id, first_hold_id, first_sold_at FROM traced JOIN moves ON moves.old_hold_id = traced.hold_id
    )
    SELECT * FROM traced
) AS m;

-- What was said of an event beyond its terms; one that was never edited has no row. `fee` is in the currency's major unit.
-- `off_sale_at` is NULL unless the end of the sale was set. Codes are in no table.
CREATE VIEW shows AS
SELECT entity                                                     AS event_id,
       (data ->> 'version')::integer                              AS edits,
       (data ->> 'off_sale_at')::timestamptz                      AS off_sale_at,
       (data #>> '{about,doors_at}')::timestamptz                 AS doors_at,
       (data #>> '{about,ends_at}')::timestamptz                  AS ends_at,
       (data #>> '{about,least_age}')::integer                    AS least_age,
       (data #>> '{about,artist_id}')::uuid                       AS artist_id,
       (data #>> '{about,series_id}')::uuid                       AS series_id,
       data #>> '{about,description}'                             AS description,
       coalesce(data -> 'phases', '[]')                           AS phases,
       coalesce(data -> 'groups', '[]')                           AS groups,
       coalesce(data -> 'staff', '[]')                            AS staff,
       coalesce((data #>> '{billing,tax}')::numeric, 0)           AS tax_percent,
       coalesce((data #>> '{share,fee,amount}')::numeric, 0)      AS fee,
       coalesce((data #>> '{share,commission}')::numeric, 0)      AS commission_percent,
       version
FROM records
WHERE kind = 'show';

CREATE VIEW artists AS
SELECT entity                                    AS artist_id,
       (data ->> 'owner')::uuid                  AS owner,
       data #>> '{about,name}'                   AS name,
       data #>> '{about,kind}'                   AS kind,
       data #>> '{about,genre}'                  AS genre,
       data #>> '{about,biography}'              AS biography,
       coalesce(data #> '{about,works}', '[]')   AS works,
       data #>> '{about,picture}'                AS picture,
       version
FROM records
WHERE kind = 'artist';

-- As before, and: `way` is `online`, `cash` or `terminal`, the two last with their `cashier`. `gone_back` is `refunded`
-- without payments that were one too many; `owed` is what of it could not be sent, or waits at the counter.
CREATE OR REPLACE VIEW orders AS
SELECT entity                                    AS event_id,
       (data ->> 'order_id')::uuid               AS order_id,
       (data ->> 'buyer')::uuid                  AS buyer,
       (data ->> 'ordered_at')::timestamptz      AS ordered_at,
       data ->> 'stage'                          AS stage,
       jsonb_array_length(data -> 'seats')       AS seats,
       jsonb_array_length(coalesce(data -> 'tickets', '[]')) AS good_tickets,
       (data #>> '{total,amount}')::numeric      AS total,
       (SELECT coalesce(sum((refund #>> '{money,amount}')::numeric), 0)
        FROM jsonb_array_elements(coalesce(data -> 'refunds', '[]')) AS refund) AS refunded,
       data #>> '{total,currency}'               AS currency,
       data ->> 'payment_reference'              AS payment_reference,
       version,
       coalesce(data #>> '{counter,way}', 'online') AS way,
       (data #>> '{counter,by}')::uuid           AS cashier,
       (data ->> 'invoice')::integer             AS invoice,
       (SELECT coalesce(sum((refund #>> '{money,amount}')::numeric), 0)
        FROM jsonb_array_elements(coalesce(data -> 'refunds', '[]')) AS refund
        WHERE refund ->> 'payment_reference' IS NULL) AS gone_back,
       (SELECT coalesce(sum((refund #>> '{money,amount}')::numeric), 0)
        FROM jsonb_array_elements(coalesce(data -> 'refunds', '[]')) AS refund
        WHERE refund ->> 'payment_reference' IS NULL AND refund ->> 'stage' = 'failed') AS owed
FROM records
WHERE kind = 'order';

-- The good tickets of orders, with the group that each is for and, where its seat was taken out, the one that was bought.
CREATE VIEW order_tickets AS
SELECT entity                                    AS event_id,
       (data ->> 'order_id')::uuid               AS order_id,
       data ->> 'stage'                          AS stage,
       (ticket ->> 'ticket_id')::uuid            AS ticket_id,
       ticket ->> 'seat'                         AS seat,
       (ticket #>> '{price,amount}')::numeric    AS price,
       ticket #>> '{price,currency}'             AS currency,
       ticket ->> 'group'                        AS price_group,
       ticket ->> 'moved_from'                   AS moved_from
FROM records,
     jsonb_array_elements(coalesce(data -> 'tickets', '[]')) AS ticket
WHERE kind = 'order';
