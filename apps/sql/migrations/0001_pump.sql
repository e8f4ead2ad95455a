
-- Minor units as a decimal number: major_units(15000, 2) = 150.00.
CREATE FUNCTION major_units(minor bigint, digits smallint) RETURNS numeric
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    AS $$ SELECT round(minor / power(10::numeric, digits), digits) $$;
