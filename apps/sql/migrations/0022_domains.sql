
-- `amount` minor units of `currency`, which has `minor_digits` digits, moved from one account to another. The
-- accounts `available` and `held` are the person's, the others the house's. For ever: nothing is changed or dropped.
CREATE TABLE postings (
    partition    integer     NOT NULL,
    log_index    bigint      NOT NULL,
    seq          integer     NOT NULL,
    at           timestamptz NOT NULL,
    movement_id  uuid        NOT NULL,
    movement     text        NOT NULL,
    person       uuid        NOT NULL,
    other_person uuid,
    currency     text        NOT NULL,
    minor_digits smallint    NOT NULL,
    amount       bigint      NOT NULL,
    from_account text        NOT NULL,
    to_account   text        NOT NULL,
    note         text,
    PRIMARY KEY (partition, log_index, seq)
);
CREATE INDEX postings_by_person ON postings (person, at);

CREATE VIEW wallets AS
SELECT entity                                    AS person,
       part                                      AS currency,
       (data #>> '{available,amount}')::numeric  AS available,
       (data #>> '{held,amount}')::numeric       AS held,
       version
FROM records
WHERE kind = 'wallet';

CREATE VIEW exchange_rates AS
SELECT data ->> 'base'                       AS base,
       rate.key                              AS currency,
       rate.value::numeric                   AS worth,
       (data ->> 'date')::date               AS day,
       (data ->> 'margin')::numeric / 100    AS margin_percent
FROM records, jsonb_each_text(data -> 'rates') AS rate
WHERE kind = 'rates';
