-- Marks the database, and its log archive, as that of a grid without applications. Only such a grid runs this migration.
-- Every role can see that the view exists.
CREATE VIEW grid_without_apps AS SELECT;
