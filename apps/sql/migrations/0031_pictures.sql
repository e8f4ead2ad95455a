-- The pictures of lots, as JPEG in two sizes. Neither the grid's memory nor its log has them, so no refill brings them back.
-- `picture_id` is the first half of the SHA-256 of the file that was sent; lots name it without the dashes.
CREATE TABLE pictures (
    picture_id uuid        PRIMARY KEY,
    sent_by    uuid        NOT NULL,
    sent_at    timestamptz NOT NULL DEFAULT now(),
    large      bytea       NOT NULL,
    small      bytea       NOT NULL
);

-- A JPEG does not get any smaller.
ALTER TABLE pictures ALTER large SET STORAGE EXTERNAL, ALTER small SET STORAGE EXTERNAL;
