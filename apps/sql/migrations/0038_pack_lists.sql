-- Packs of sales with lots, and of closed support requests. These columns are NULL for events and auctions.
ALTER TABLE packs
    -- The end of a sale. NULL for a discarded draft, which no list shows.
    ADD COLUMN sale_ended_at  timestamptz,
    -- A sale's host, followed by its other staff.
    ADD COLUMN sale_staff     uuid[],
    -- The search words of a public catalogue. NULL for the invoice of a single auction.
    ADD COLUMN sale_words     text,
    -- Set if the pack has personal data that expires. From this time on, the row is deleted once no restore can need it.
    ADD COLUMN deletable_from timestamptz,
    -- When a pump first saw that the grid does not use such a pack.
    ADD COLUMN unused_since   timestamptz;

CREATE INDEX packs_of_sales ON packs (sale_ended_at, entity) WHERE sale_ended_at IS NOT NULL;
CREATE INDEX packs_deletable ON packs (deletable_from) WHERE deletable_from IS NOT NULL;
CREATE INDEX pack_holdings_deletable ON pack_holdings (entity) WHERE kind IN ('sale', 'requests');
