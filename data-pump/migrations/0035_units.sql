-- Deployed units: indexes for their values and events, two fixed views, and the list of their generated views.

-- `unit_source` is `unit/entity_type/collection`, with an empty collection for an entity's state. `unit_id` is the entity's ID.
-- Both are null for other kinds. They are columns because an index on an expression over `data` would prevent heap-only updates
-- of every row in the table, including wallets and orders.
ALTER TABLE records
    ADD COLUMN unit_source text COLLATE "C" GENERATED ALWAYS AS (
        CASE WHEN kind = 'unit_row'
             THEN (data #>> '{of,unit}') || '/' || (data #>> '{of,entity}') || '/' || split_part(part, '/', 1)
        END) STORED,
    ADD COLUMN unit_id text GENERATED ALWAYS AS (CASE WHEN kind = 'unit_row' THEN data #>> '{of,id}' END) STORED;

CREATE INDEX records_of_units ON records (unit_source, unit_id) WHERE unit_source IS NOT NULL;

-- For `grid replay`, which reads the history of one entity.
CREATE INDEX changes_of_unit_entities ON changes (entity) WHERE kind IN ('unit_stored', 'unit_event');

CREATE INDEX changes_unit_events ON changes ((payload #>> '{Domain,Units,Event,of,unit}'), at) WHERE kind = 'unit_event';

CREATE VIEW unit_events AS
SELECT at,
       payload #>> '{Domain,Units,Event,of,unit}'   AS unit,
       payload #>> '{Domain,Units,Event,of,entity}' AS entity_type,
       payload #>> '{Domain,Units,Event,of,id}'     AS id,
       payload #>> '{Domain,Units,Event,name}'      AS name,
       payload #> '{Domain,Units,Event,data}'       AS data,
       payload #>> '{Domain,Units,Event,audience}'  AS audience,
       entity,
       partition,
       log_index,
       seq
FROM changes
WHERE kind = 'unit_event';

CREATE VIEW deployed_units AS
SELECT part                          AS unit,
       (data ->> 'version')::bigint  AS version,
       data ->> 'action'             AS action,
       data ->> 'digest'             AS digest,
       (data ->> 'by')::uuid         AS changed_by,
       data -> 'manifest'            AS manifest
FROM records
WHERE kind = 'unit';

-- The views that the pump has generated from manifests. It replaces and drops only these. `fingerprint` is the SHA-256 of a
-- view's definition.
CREATE TABLE unit_views (
    unit        text NOT NULL,
    name        text NOT NULL,
    fingerprint text NOT NULL,
    PRIMARY KEY (unit, name)
);
