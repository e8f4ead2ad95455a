-- What a lot is expected to bring, in minor units of its auction's currency: both or neither. Auctions from
-- before have it in their item's description, if at all; the report hammer_against_estimate reads both.
ALTER TABLE auctions ADD COLUMN estimate_low bigint, ADD COLUMN estimate_high bigint;
