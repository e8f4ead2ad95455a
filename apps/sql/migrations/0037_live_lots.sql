-- Live lots: their rings and channels, online bids, the clerk's actions, floor paddles and the hashes of recordings.

CREATE INDEX changes_live ON changes (entity, log_index)
WHERE kind IN ('clerk_acted', 'live_bid_recorded', 'ring_changed', 'video_recorded');

-- The lots with `closing: live`. `channel` is that of the leading bid. The lots of a draft have no `phase` yet.
CREATE VIEW live_lots AS
SELECT l.entity                                           AS sale_id,
       (l.data ->> 'lot')::integer                        AS lot,
       coalesce((l.data #>> '{about,ring}')::integer, 1)  AS ring,
       n.data #>> '{now,live,phase}'                      AS phase,
       n.data #>> '{now,live,channel}'                    AS channel,
       (n.data #>> '{now,ask,amount}')::numeric           AS ask
FROM records l
LEFT JOIN LATERAL (SELECT data FROM records WHERE kind = 'lot_now' AND entity = l.entity AND part = l.part LIMIT 1) n ON true
WHERE l.kind = 'lot' AND l.data #>> '{about,closing}' = 'live';

-- The rows of `lot_steps` that belong to live lots, with the state of the ring after each step.
CREATE VIEW live_steps AS
SELECT entity                                                                   AS sale_id,
       (payload #>> '{Domain,Saleroom,Step,now,step}')::bigint                  AS step,
       at,
       (payload #>> '{Domain,Saleroom,Step,now,lot}')::integer                  AS lot,
       (payload #>> '{Domain,Saleroom,Step,now,live,ring}')::integer            AS ring,
       payload #>> '{Domain,Saleroom,Step,event}'                               AS event,
       (payload #>> '{Domain,Saleroom,Step,paddle}')::integer                   AS paddle,
       payload #>> '{Domain,Saleroom,Step,now,live,phase}'                      AS phase,
       (payload #>> '{Domain,Saleroom,Step,now,price,amount}')::numeric         AS price,
       (payload #>> '{Domain,Saleroom,Step,now,leader}')::integer               AS leader,
       payload #>> '{Domain,Saleroom,Step,now,live,channel}'                    AS channel,
       (payload #>> '{Domain,Saleroom,Step,now,ask,amount}')::numeric           AS ask,
       (payload #>> '{Domain,Saleroom,Step,now,live,hammer_from}')::timestamptz AS hammer_from
FROM changes
WHERE kind = 'lot_step' AND payload #> '{Domain,Saleroom,Step,now,live}' IS NOT NULL;

-- Every online bid on a live lot, accepted or not. `received_at` is by the gateway's clock, `at` by the log's.
CREATE VIEW live_bids AS
SELECT entity                                                             AS sale_id,
       (payload #>> '{Domain,Saleroom,LiveBid,lot}')::integer             AS lot,
       (payload #>> '{Domain,Saleroom,LiveBid,paddle}')::integer          AS paddle,
       (payload #>> '{Domain,Saleroom,LiveBid,amount,amount}')::numeric   AS amount,
       payload #>> '{Domain,Saleroom,LiveBid,amount,currency}'            AS currency,
       payload #>> '{Domain,Saleroom,LiveBid,outcome}'                    AS outcome,
       (payload #>> '{Domain,Saleroom,LiveBid,received_at}')::timestamptz AS received_at,
       at,
       (payload #>> '{Domain,Saleroom,LiveBid,seen_step}')::bigint        AS seen_step,
       (payload #>> '{Domain,Saleroom,LiveBid,found_step}')::bigint       AS found_step,
       partition,
       log_index,
       seq
FROM changes
WHERE kind = 'live_bid_recorded';

-- The clerks' accepted actions. `amount` and `paddle` are null unless the clerk typed them. `step` is the ring's step afterwards.
CREATE VIEW clerk_actions AS
SELECT entity                                                               AS sale_id,
       (payload #>> '{Domain,Saleroom,Clerk,request,ring}')::integer        AS ring,
       (payload #>> '{Domain,Saleroom,Clerk,lot}')::integer                 AS lot,
       at,
       (payload #>> '{Domain,Saleroom,Clerk,by}')::uuid                     AS clerk,
       payload #>> '{Domain,Saleroom,Clerk,request,action}'                 AS action,
       (payload #>> '{Domain,Saleroom,Clerk,request,amount,amount}')::numeric AS amount,
       (payload #>> '{Domain,Saleroom,Clerk,request,paddle}')::integer      AS paddle,
       (payload #>> '{Domain,Saleroom,Clerk,request,step}')::bigint         AS seen_step,
       (payload #>> '{Domain,Saleroom,Clerk,step}')::bigint                 AS step,
       partition,
       log_index,
       seq
FROM changes
WHERE kind = 'clerk_acted';

-- The paddles without an account, of the kind `desk` or `room`. Their `person` in `paddles` is a derived ID.
CREATE VIEW floor_paddles AS
SELECT entity                       AS sale_id,
       (data ->> 'paddle')::integer AS paddle,
       data ->> 'kind'              AS kind
FROM records
WHERE kind = 'paddle' AND data ? 'kind';

-- The hashed segments of recordings. A row outlasts its file. A segment whose hash was sent twice has two rows.
CREATE VIEW video_segments AS
SELECT entity                                                             AS sale_id,
       (payload #>> '{Domain,Saleroom,Recorded,ring}')::integer           AS ring,
       payload #>> '{Domain,Saleroom,Recorded,file}'                      AS file,
       (payload #>> '{Domain,Saleroom,Recorded,started_at}')::timestamptz AS started_at,
       (payload #>> '{Domain,Saleroom,Recorded,ended_at}')::timestamptz   AS ended_at,
       (payload #>> '{Domain,Saleroom,Recorded,bytes}')::bigint           AS bytes,
       payload #>> '{Domain,Saleroom,Recorded,sha256}'                    AS sha256,
       at,
       partition,
       log_index,
       seq
FROM changes
WHERE kind = 'video_recorded';
