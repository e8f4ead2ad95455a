-- Refusals that are the same again are one row, with how often.
ALTER TABLE purchases ADD COLUMN times integer NOT NULL DEFAULT 1;
