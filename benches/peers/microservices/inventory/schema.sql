-- The inventory's tables. They have no foreign keys, which would make every hold lock its event's row.

CREATE TABLE events (
    event    int GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    event_id uuid NOT NULL UNIQUE,
    terms    json NOT NULL
);

CREATE TABLE seats (
    event     int NOT NULL,
    -- Row number * 1000 + position in the row. Better rows have lower numbers.
    seat      int NOT NULL,
    -- Counts the seat's changes, so that the seat map can receive them in any order.
    version   int NOT NULL DEFAULT 0,
    cents     int NOT NULL,
    row_seats smallint NOT NULL,
    -- a: available, h: held, s: sold
    state     "char" NOT NULL DEFAULT 'a',
    is_sold   boolean NOT NULL DEFAULT false,
    section   text NOT NULL,
    PRIMARY KEY (event, seat)
) WITH (fillfactor = 70);

-- Lets the search for the best seats skip the sold front rows. No index mentions `state`, so that holding and releasing are
-- heap-only updates.
CREATE INDEX unsold_seats ON seats (event, seat) WHERE NOT is_sold;

CREATE TYPE hold_state AS ENUM ('open', 'sold', 'released', 'expired');

-- A hold is also the idempotency record of its request: the edge derives its ID from the buyer and the key.
CREATE TABLE holds (
    buyer      uuid NOT NULL,
    event      int NOT NULL,
    hold       uuid NOT NULL,
    state      hold_state NOT NULL DEFAULT 'open',
    expires_ms bigint NOT NULL,
    -- When the sweeper next visits the hold. Releasing and selling leave it alone, so they update no index.
    sweep_ms   bigint,
    is_best    boolean NOT NULL,
    seats      int[] NOT NULL,
    PRIMARY KEY (buyer, event, hold)
) WITH (fillfactor = 70);

CREATE INDEX holds_to_sweep ON holds (sweep_ms) WHERE sweep_ms IS NOT NULL;
