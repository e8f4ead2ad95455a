-- Tickets that are good no more, as they stood: `returned`, `passed_on` or `cancelled`. A seat may have had many.
CREATE TABLE ended_tickets (
    event_id          uuid        NOT NULL,
    seat_index        integer     NOT NULL,
    ticket_id         uuid        NOT NULL,
    hold_id           uuid        NOT NULL,
    buyer             uuid        NOT NULL,
    price             bigint      NOT NULL,
    payment_reference text        NOT NULL,
    sold_at           timestamptz,
    log_index         bigint      NOT NULL,
    seq               integer     NOT NULL,
    reason            text        NOT NULL,
    ended_at          timestamptz NOT NULL,
    PRIMARY KEY (event_id, ticket_id)
);

-- What the grid's own payment providers were paid for, an order a row. Amounts are in the currency's major unit.
CREATE VIEW orders AS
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
       version
FROM records
WHERE kind = 'order';
