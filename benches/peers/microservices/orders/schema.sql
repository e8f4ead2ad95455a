-- The order service's table. Each order is the state of one purchase saga.

CREATE TYPE order_state AS ENUM ('pending', 'completed', 'refunding');

CREATE TABLE orders (
    event             int NOT NULL,
    hold              uuid NOT NULL,
    -- Part of the key, so that an attempt on another buyer's hold cannot decide that buyer's order.
    buyer             uuid NOT NULL,
    payment_reference text NOT NULL,
    state             order_state NOT NULL DEFAULT 'pending',
    placed_at         timestamptz NOT NULL DEFAULT now(),
    sent_at           timestamptz NOT NULL DEFAULT now(),
    resends           int NOT NULL DEFAULT 0,
    -- One ticket for each seat of a completed order.
    seats             int[],
    rejection         text,
    PRIMARY KEY (event, hold, buyer)
);

CREATE INDEX pending_orders ON orders (sent_at) WHERE state = 'pending';
