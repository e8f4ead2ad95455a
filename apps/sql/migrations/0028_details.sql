-- What else bidders are told of a lot, by name: details->>'delivery' is how its buyer gets it.
ALTER TABLE auctions ADD COLUMN details jsonb;
