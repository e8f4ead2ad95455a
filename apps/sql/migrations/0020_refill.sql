
-- Memory knows how things stand, and not always since when: what nobody knows any more is NULL. Of bids and
-- tickets whose place in the log is not known, `log_index` is where the tables were filled, and `seq` is
-- negative: no fact has such a place, and bids keep their order.
ALTER TABLE items    ALTER COLUMN created_at DROP NOT NULL;
ALTER TABLE auctions ALTER COLUMN created_at DROP NOT NULL;
ALTER TABLE events   ALTER COLUMN created_at DROP NOT NULL;
ALTER TABLE holds    ALTER COLUMN created_at DROP NOT NULL, ALTER COLUMN expires_at DROP NOT NULL;
ALTER TABLE tickets  ALTER COLUMN sold_at DROP NOT NULL;
