-- The API accepts seat limits up to 4,294,967,295, which `integer` cannot hold.
-- PostgreSQL cannot change the type of a column that a view uses. An operator's view must not stop the pump, so the column then
-- stays as it is, and the rare event with a larger limit is dead-lettered.
DO $$
BEGIN
    ALTER TABLE events ALTER COLUMN max_seats_per_buyer TYPE bigint;
EXCEPTION WHEN feature_not_supported THEN
    RAISE WARNING 'events.max_seats_per_buyer stays an integer, because a view uses it';
END
$$;
