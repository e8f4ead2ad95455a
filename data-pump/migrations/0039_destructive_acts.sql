-- For the report destructive_acts.
CREATE INDEX changes_destructive_acts ON changes (at) WHERE kind = 'destructive_act';

-- Dead letters are dropped without a gateway, so only the database authenticates the author. Existing rows stay NULL.
ALTER TABLE dead_letter_dropped ADD COLUMN database_role text;
ALTER TABLE dead_letter_dropped ALTER COLUMN database_role SET DEFAULT session_user;
