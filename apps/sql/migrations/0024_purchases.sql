-- Who bought, gave back or passed on what, from which network address, and what came of it, refusals too. It has a
-- legal reason and a time of its own: `pump.retention_purchases_days`. `subject` is the hold, order or ticket.
CREATE TABLE purchases (
    -- By these two a record is known that is written again.
    file      uuid        NOT NULL,
    line      integer     NOT NULL,
    at        timestamptz NOT NULL,
    operation text        NOT NULL,
    person    uuid        NOT NULL,
    address   inet        NOT NULL,
    event_id  uuid        NOT NULL,
    subject   uuid        NOT NULL,
    outcome   text        NOT NULL,
    PRIMARY KEY (file, line)
);
CREATE INDEX purchases_by_time ON purchases (at);
CREATE INDEX purchases_by_person ON purchases (person, at);
