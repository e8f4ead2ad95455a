-- Domains that are declared once: how things stand, a row each, and every movement of money.

-- What a row says is in `data`; views give it columns. `version` is the log index of its last change.
CREATE TABLE records (
    kind      text    NOT NULL,
    entity    uuid    NOT NULL,
    part      text    NOT NULL,
    partition integer NOT NULL,
    data      jsonb   NOT NULL,
    version   bigint  NOT NULL,
    PRIMARY KEY (kind, entity, part)
) WITH (fillfactor = 50);
