-- Events and auctions that have left the grid's memory. The other tables go on saying everything of them in plain; these are what
-- gateways answer from, and what comes back. They are sealed as the log's archive is, and nothing else has them: for ever.

-- `digest` is the SHA-256 of what `pack` holds. One that came back and left again has a row for each time, since a grid that is
-- restored from a backup asks for the older. `listed` is how lists show it.
CREATE TABLE packs (
    entity     uuid        NOT NULL,
    digest     bytea       NOT NULL,
    written_at timestamptz NOT NULL DEFAULT now(),
    listed     bytea       NOT NULL,
    pack       bytea       NOT NULL,
    PRIMARY KEY (entity, digest)
);

-- The tickets, orders and bids that a person has in a pack. `ended_at` is when the event began, or the auction was to end.
CREATE TABLE pack_holdings (
    person   uuid        NOT NULL,
    kind     text        NOT NULL,
    ended_at timestamptz NOT NULL,
    entity   uuid        NOT NULL,
    digest   bytea       NOT NULL,
    holding  bytea       NOT NULL,
    PRIMARY KEY (person, kind, ended_at, entity, digest)
);

-- Those that the database alone has now.
CREATE VIEW archived AS
SELECT entity, data ->> 'kind' AS kind, decode(data ->> 'digest', 'hex') AS digest, partition, version
FROM records
WHERE kind = 'archived' AND (data ->> 'is_away')::boolean;
