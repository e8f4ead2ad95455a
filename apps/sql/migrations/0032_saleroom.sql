-- Sales with lots, read from `records` and `changes`. Amounts are in the currency's major unit. No maximum, reserve, name or
-- address of a buyer is in any of these.

CREATE INDEX changes_saleroom ON changes (entity, log_index)
WHERE kind IN ('sale_set', 'sale_changed', 'lot_listed', 'lot_opened', 'lot_step', 'promoter_drew', 'paddle_changed',
               'invoice_changed', 'lot_settled', 'mark_changed');

-- What a sale books names it as `other_person`. Between two accounts of the house `person` is the sale too, and has no wallet.
CREATE INDEX postings_of_sales ON postings (other_person) WHERE from_account = 'escrow' OR to_account = 'escrow';

-- One that `is_single` is the invoice of the single auction of its id.
CREATE VIEW sales_with_lots AS
SELECT entity                                       AS sale_id,
       data #>> '{terms,title}'                     AS title,
       (data ->> 'host')::uuid                      AS host,
       data ->> 'stage'                             AS stage,
       (data ->> 'is_single')::boolean              AS is_single,
       data #>> '{terms,place}'                     AS place,
       data #>> '{terms,issuer,name}'               AS issuer,
       (data #>> '{terms,opens_at}')::timestamptz   AS opens_at,
       (data #>> '{terms,first_end}')::timestamptz  AS first_end,
       (data #>> '{terms,commission}')::numeric     AS commission_percent,
       (data #>> '{terms,tax}')::numeric            AS tax_percent,
       (data #>> '{terms,deposit,amount}')::numeric AS deposit,
       data #>> '{terms,currency}'                  AS currency,
       data -> 'terms'                              AS terms,
       version
FROM records
WHERE kind = 'sale';

CREATE VIEW paddles AS
SELECT entity                                   AS sale_id,
       (data ->> 'paddle')::integer             AS paddle,
       (data ->> 'user')::uuid                  AS person,
       (data #>> '{limit,amount}')::numeric     AS bid_limit,
       data ->> 'deposit'                       AS deposit,
       data ->> 'handover'                      AS handover,
       (data ->> 'agrees_to_promoter')::boolean AS agrees_to_promoter,
       version
FROM records
WHERE kind = 'paddle';

-- The lots of a draft have no `state` yet.
CREATE VIEW lots AS
SELECT l.entity                                             AS sale_id,
       (l.data ->> 'lot')::integer                          AS lot,
       l.data #>> '{about,label}'                           AS label,
       l.data #>> '{about,title}'                           AS title,
       l.data #>> '{about,category}'                        AS category,
       l.data #>> '{about,section}'                         AS section,
       (l.data #>> '{about,seller}')::uuid                  AS seller,
       coalesce(l.data #>> '{about,closing}', 'timed')      AS closing,
       (l.data #>> '{about,estimate_low,amount}')::numeric  AS estimate_low,
       (l.data #>> '{about,estimate_high,amount}')::numeric AS estimate_high,
       (l.data #>> '{about,start,amount}')::numeric         AS start,
       n.data #>> '{now,state}'                             AS state,
       (n.data #>> '{now,price,amount}')::numeric           AS price,
       n.data #>> '{now,why}'                               AS why,
       (n.data #>> '{now,leader}')::integer                 AS leader,
       (SELECT (p.data ->> 'user')::uuid FROM records p
        WHERE p.kind = 'paddle' AND p.entity = n.entity AND p.part = n.data #>> '{now,leader}') AS leader_person,
       coalesce((n.data #>> '{now,bids}')::integer, 0)      AS bids,
       (n.data #>> '{now,ends_at}')::timestamptz            AS ends_at,
       (n.data #>> '{now,reserve_met}')::boolean            AS reserve_met,
       l.data #>> '{about,start,currency}'                  AS currency
FROM records l
-- With the limit it is looked up by its key, also where a plan takes a new sale for a few rows.
LEFT JOIN LATERAL (SELECT entity, data FROM records WHERE kind = 'lot_now' AND entity = l.entity AND part = l.part LIMIT 1) n ON true
WHERE l.kind = 'lot';

-- `paddle` is whose bid a step is about, `amount` that bid on a silent lot; the columns after it are how the lot stood then.
CREATE VIEW lot_steps AS
SELECT entity                                                          AS sale_id,
       (payload #>> '{Domain,Saleroom,Step,now,step}')::bigint         AS step,
       at,
       (payload #>> '{Domain,Saleroom,Step,now,lot}')::integer         AS lot,
       payload #>> '{Domain,Saleroom,Step,event}'                      AS event,
       (payload #>> '{Domain,Saleroom,Step,paddle}')::integer          AS paddle,
       (payload #>> '{Domain,Saleroom,Step,amount,amount}')::numeric   AS amount,
       payload #>> '{Domain,Saleroom,Step,now,state}'                  AS state,
       (payload #>> '{Domain,Saleroom,Step,now,price,amount}')::numeric AS price,
       payload #>> '{Domain,Saleroom,Step,now,why}'                    AS why,
       (payload #>> '{Domain,Saleroom,Step,now,leader}')::integer      AS leader,
       (payload #>> '{Domain,Saleroom,Step,now,ends_at}')::timestamptz AS ends_at
FROM changes
WHERE kind = 'lot_step';

-- Credit notes too, with the `state` `credit_note`; their amounts are above zero.
CREATE VIEW invoices AS
SELECT entity                                           AS sale_id,
       (data ->> 'number')::integer                     AS number,
       data ->> 'reference'                             AS reference,
       (data ->> 'paddle')::integer                     AS paddle,
       (data ->> 'buyer')::uuid                         AS buyer,
       data ->> 'state'                                 AS state,
       (data ->> 'issued_at')::timestamptz              AS issued_at,
       (data ->> 'due_at')::timestamptz                 AS due_at,
       (data #>> '{total,amount}')::numeric             AS total,
       (data #>> '{due,amount}')::numeric               AS due,
       data #>> '{total,currency}'                      AS currency,
       (data ->> 'corrects')::integer                   AS corrects,
       data ->> 'reason'                                AS reason,
       coalesce((data ->> 'reminders')::integer, 0)     AS reminders,
       (data ->> 'paid_at')::timestamptz                AS paid_at,
       data ->> 'paid_with'                             AS paid_with,
       data ->> 'handover'                              AS handover,
       (data ->> 'handed_over_at')::timestamptz         AS handed_over_at,
       coalesce((data ->> 'is_disputed')::boolean, false) AS is_disputed,
       (data ->> 'kept_until')::timestamptz             AS kept_until,
       version
FROM records
WHERE kind = 'invoice';

-- `state` is the invoice's, or `credited` once a credit note has taken this line back. `promoter` is paid beside `total`.
CREATE VIEW invoice_lines AS
SELECT entity                                       AS sale_id,
       number,
       buyer,
       issued_at,
       paid_at,
       CASE WHEN credited @> (line -> 'lot') THEN 'credited' ELSE state END AS state,
       (line ->> 'lot')::integer                    AS lot,
       line ->> 'label'                             AS label,
       line ->> 'title'                             AS title,
       (line #>> '{cost,hammer,amount}')::numeric   AS hammer,
       (line #>> '{cost,premium,amount}')::numeric  AS premium,
       (line #>> '{cost,shipping,amount}')::numeric AS shipping,
       (line #>> '{cost,tax,amount}')::numeric      AS tax,
       line #>> '{cost,tax_rule}'                   AS tax_rule,
       (line #>> '{cost,tax_percent}')::numeric     AS tax_percent,
       (line #>> '{cost,total,amount}')::numeric    AS total,
       (line #>> '{promoter,amount}')::numeric      AS promoter,
       line #>> '{cost,total,currency}'             AS currency
FROM records,
     -- Unpacked once an invoice, not once a line: one may have thousands.
     jsonb_to_record(data) AS head (number integer, buyer uuid, issued_at timestamptz, paid_at timestamptz, state text,
                                    credited jsonb, lines jsonb),
     jsonb_array_elements(lines) AS line
WHERE kind = 'invoice';

-- Where the money for a lot that is paid went.
CREATE VIEW settlements AS
SELECT entity                                             AS sale_id,
       (data ->> 'lot')::integer                          AS lot,
       (data ->> 'invoice')::integer                      AS invoice,
       (data ->> 'seller')::uuid                          AS seller,
       (data #>> '{hammer,amount}')::numeric              AS hammer,
       (data #>> '{hammer_tax,amount}')::numeric          AS hammer_tax,
       (data #>> '{commission,amount}')::numeric          AS commission,
       (data #>> '{commission_tax,amount}')::numeric      AS commission_tax,
       (data #>> '{proceeds,amount}')::numeric            AS proceeds,
       (data #>> '{fees,amount}')::numeric                AS fees,
       (data #>> '{tax,amount}')::numeric                 AS tax,
       data #>> '{hammer,currency}'                       AS currency,
       coalesce((data ->> 'is_reversed')::boolean, false) AS is_reversed,
       version
FROM records
WHERE kind = 'settlement';

-- What reputations are made of, each as it stood last. `number` is the invoice's; of `withdrawn` the lot's.
CREATE VIEW marks AS
SELECT DISTINCT ON (person, mark_id) *
FROM (SELECT entity                                                      AS person,
             (payload #>> '{Domain,Reputation,mark_id}')::uuid           AS mark_id,
             payload #>> '{Domain,Reputation,deed,kind}'                 AS kind,
             (payload #>> '{Domain,Reputation,deed,sale_id}')::uuid      AS sale_id,
             (payload #>> '{Domain,Reputation,deed,number}')::integer    AS number,
             (payload #>> '{Domain,Reputation,at}')::timestamptz         AS at,
             (payload #>> '{Domain,Reputation,until}')::timestamptz      AS until,
             payload #>> '{Domain,Reputation,objection,ground}'          AS objection_ground,
             payload #>> '{Domain,Reputation,objection,state}'           AS objection_state,
             log_index                                                   AS version
      FROM changes
      WHERE kind = 'mark_changed') AS told
ORDER BY person, mark_id, version DESC;
