//! Builds one SQL statement for a set of rows. Each column is declared once, with the source of its values. The statement's column
//! lists, arrays and types are derived from that.
//!
//! ```text
//!   INSERT INTO bids AS t (bid_id, at) SELECT u.bid_id, ('epoch' + u.at …)
//!   FROM UNNEST($1::UUID[], $2::INT8[]) AS u (bid_id, at) ON CONFLICT …
//! ```
//!
//! In SQL fragments, `t` is the existing row and `u` the incoming one.
//!
//! Invariant: a statement's text consists only of constants and depends on no row, so it is safe from injection and is prepared
//! once per connection.

use std::net::IpAddr;

use sqlx::error::BoxDynError;
use sqlx::postgres::{PgArguments, PgRow};
use sqlx::{Arguments, AssertSqlSafe, Encode, FromRow, PgConnection, Postgres, Type, TypeInfo};

use super::values::Millis;

/// How an insert treats rows that already exist.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InsertMode {
    /// The fastest mode. An existing row in `changes` is an error.
    Fast,
    /// Existing rows are left unchanged.
    Tolerant,
    /// Existing rows are overwritten, except for the columns that the grid's memory lacks, such as creation times.
    Replace,
}

/// How a statement treats a column of an existing row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnConflict {
    /// The column is part of the key that identifies the row.
    Key,
    /// The column gets the new value.
    Always,
    /// The column keeps its value.
    Never,
    /// The column gets the new value, unless that is `None`.
    IfKnown,
    /// The column is set to this SQL expression. The new row is `u` in an update and `EXCLUDED` in an insert.
    By(&'static str),
}

struct Column {
    name: &'static str,
    /// The SQL expression for the value. `None` uses the table's default.
    value: Option<String>,
    on_conflict: OnConflict,
}

/// The columns of a statement, gathered one by one from `rows`.
pub struct Columns<I> {
    rows: I,
    columns: Vec<Column>,
    /// The arguments of `UNNEST`: each array's name and its typed parameter.
    arrays: Vec<(&'static str, String)>,
    arguments: Result<PgArguments, BoxDynError>,
}

impl<I: ExactSizeIterator + Clone> Columns<I> {
    /// Returns `None` if there are no rows, so that no statement is sent.
    pub fn of(rows: impl IntoIterator<IntoIter = I>) -> Option<Self> {
        let rows = rows.into_iter();
        (rows.len() > 0).then(|| Self {
            rows,
            columns: Vec::new(),
            arrays: Vec::new(),
            arguments: Ok(PgArguments::default()),
        })
    }

    /// Adds a column whose SQL type follows from its Rust type.
    pub fn column<'q, T>(self, name: &'static str, value: impl Fn(I::Item) -> T) -> Self
    where
        Vec<T>: Encode<'q, Postgres> + Type<Postgres>,
    {
        self.array(name, value).sql(name, format!("u.{name}"))
    }

    /// Adds a key column.
    pub fn key<'q, T>(self, name: &'static str, value: impl Fn(I::Item) -> T) -> Self
    where
        Vec<T>: Encode<'q, Postgres> + Type<Postgres>,
    {
        self.column(name, value).on_conflict(OnConflict::Key)
    }

    /// Adds a column that keeps its value where the new one is `None`.
    pub fn if_known<'q, T>(self, name: &'static str, value: impl Fn(I::Item) -> T) -> Self
    where
        Vec<T>: Encode<'q, Postgres> + Type<Postgres>,
    {
        self.column(name, value).on_conflict(OnConflict::IfKnown)
    }

    /// Adds a `timestamptz` column, which is bound as milliseconds.
    pub fn time<T>(self, name: &'static str, value: impl Fn(I::Item) -> T) -> Self
    where
        T: Into<Option<Millis>>,
    {
        let time = format!("'epoch'::timestamptz + u.{name} * interval '1 millisecond'");
        self.array(name, |row| value(row).into()).sql(name, time)
    }

    /// Adds a `jsonb` column, which is bound as text.
    pub fn json<'a, T>(self, name: &'static str, value: impl Fn(I::Item) -> T) -> Self
    where
        T: Into<Option<&'a str>>,
    {
        let json = format!("u.{name}::jsonb");
        self.array(name, |row| value(row).into()).sql(name, json)
    }

    /// Adds an `inet` column, which is bound as text.
    pub fn address(self, name: &'static str, value: impl Fn(I::Item) -> IpAddr) -> Self {
        let address = format!("u.{name}::inet");
        self.array(name, |row| value(row).to_string())
            .sql(name, address)
    }

    /// Adds the column `partition`, which is bound once for all rows.
    pub fn partition(mut self, partition: i32) -> Self {
        let parameter = self.bind(partition);
        self.sql("partition", parameter)
    }

    /// Adds a column that an SQL expression computes, without a bound value.
    pub fn sql(mut self, name: &'static str, value: impl Into<String>) -> Self {
        self.columns.push(Column {
            name,
            value: Some(value.into()),
            on_conflict: OnConflict::Always,
        });
        self
    }

    /// Adds columns that an insert leaves at their defaults, and that a replace resets to their defaults.
    pub fn defaults(mut self, names: &[&'static str]) -> Self {
        self.columns.extend(names.iter().map(|name| Column {
            name,
            value: None,
            on_conflict: OnConflict::Always,
        }));
        self
    }

    /// Sets the conflict policy of the last added column. The default is [`OnConflict::Always`].
    pub fn on_conflict(mut self, on_conflict: OnConflict) -> Self {
        if let Some(last) = self.columns.last_mut() {
            last.on_conflict = on_conflict;
        }
        self
    }

    fn array<'q, T>(mut self, name: &'static str, value: impl Fn(I::Item) -> T) -> Self
    where
        Vec<T>: Encode<'q, Postgres> + Type<Postgres>,
    {
        let parameter = self.bind(self.rows.clone().map(value).collect::<Vec<_>>());
        self.arrays.push((name, parameter));
        self
    }

    /// Binds a value, and returns its placeholder with a type cast. An encoding error is returned when the statement runs.
    fn bind<'q, T: Encode<'q, Postgres> + Type<Postgres>>(&mut self, value: T) -> String {
        if let Ok(arguments) = &mut self.arguments
            && let Err(error) = arguments.add(value)
        {
            self.arguments = Err(error);
        }
        let number = self.arguments.as_ref().map_or(0, Arguments::len);
        format!("${number}::{}", T::type_info().name())
    }

    /// Inserts the rows. Existing rows are left unchanged, except with [`InsertMode::Replace`].
    pub fn insert(self, table: &str, mode: InsertMode) -> Statement {
        match mode {
            InsertMode::Replace => self.replace(table, ""),
            InsertMode::Fast | InsertMode::Tolerant => self.insert_or(table, "DO NOTHING"),
        }
    }

    /// Upserts the rows. `condition` is empty, or a `WHERE` clause that limits which existing rows are overwritten.
    pub fn replace(self, table: &str, condition: &str) -> Statement {
        let keys = list(self.keys(), ", ");
        let set = self.assignments(|column| Some(format!("EXCLUDED.{}", column.name)));
        self.insert_or(table, &format!("({keys}) DO UPDATE SET {set} {condition}"))
    }

    fn insert_or(self, table: &str, conflict: &str) -> Statement {
        let given = self.columns.iter().filter(|column| column.value.is_some());
        let names = list(given.clone().map(|column| column.name), ", ");
        let values = list(given.filter_map(|column| column.value.as_deref()), ", ");
        self.within(|rows| {
            format!(
                "INSERT INTO {table} AS t ({names}) SELECT {values} FROM {rows} ON CONFLICT {conflict}"
            )
        })
    }

    /// Updates the rows, except those with a later `version`.
    pub fn update(self, table: &str) -> Statement {
        let found = list(self.keys().map(|key| format!("t.{key} = u.{key}")), " AND ");
        let set = self.assignments(|column| column.value.clone());
        self.within(|rows| {
            format!(
                "UPDATE {table} t SET {set} FROM {rows} WHERE {found} AND t.version <= u.version"
            )
        })
    }

    /// Builds a custom statement around the `UNNEST` expression. Times in that expression are still milliseconds.
    pub fn within(self, sql: impl FnOnce(&str) -> String) -> Statement {
        let names = list(self.arrays.iter().map(|(name, _)| *name), ", ");
        let arrays = list(self.arrays.iter().map(|(_, array)| array.as_str()), ", ");
        Statement {
            sql: sql(&format!("UNNEST({arrays}) AS u ({names})")),
            arguments: self.arguments,
        }
    }

    fn keys(&self) -> impl Iterator<Item = &'static str> {
        let keys = self
            .columns
            .iter()
            .filter(|column| column.on_conflict == OnConflict::Key);
        keys.map(|column| column.name)
    }

    /// The assignments of the `SET` clause. `new` returns the expression for a column's new value.
    fn assignments(&self, new: impl Fn(&Column) -> Option<String>) -> String {
        let assignments = self.columns.iter().filter_map(|column| {
            let (name, new) = (column.name, new(column)?);
            match column.on_conflict {
                OnConflict::Key | OnConflict::Never => None,
                OnConflict::Always => Some(format!("{name} = {new}")),
                OnConflict::IfKnown => Some(format!("{name} = coalesce({new}, t.{name})")),
                OnConflict::By(sql) => Some(format!("{name} = {sql}")),
            }
        });
        list(assignments, ", ")
    }
}

fn list<T: std::borrow::Borrow<str>>(parts: impl Iterator<Item = T>, between: &str) -> String {
    parts.collect::<Vec<_>>().join(between)
}

/// SQL text with its bound values.
pub struct Statement {
    sql: String,
    arguments: Result<PgArguments, BoxDynError>,
}

/// Runs a statement, if there is one, and returns how many rows it wrote.
pub async fn execute(
    connection: &mut PgConnection,
    statement: Option<Statement>,
) -> Result<u64, sqlx::Error> {
    let Some(Statement { sql, arguments }) = statement else {
        return Ok(0);
    };
    let query = sqlx::query_with(AssertSqlSafe(sql), arguments.map_err(sqlx::Error::Encode)?);
    Ok(query.execute(connection).await?.rows_affected())
}

/// Runs a statement, if there is one, and returns the rows that it found.
pub async fn fetch<T: for<'r> FromRow<'r, PgRow> + Send + Unpin>(
    connection: &mut PgConnection,
    statement: Option<Statement>,
) -> Result<Vec<T>, sqlx::Error> {
    let Some(Statement { sql, arguments }) = statement else {
        return Ok(Vec::new());
    };
    let query = sqlx::query_as_with(AssertSqlSafe(sql), arguments.map_err(sqlx::Error::Encode)?);
    query.fetch_all(connection).await
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(rows: &[(i32, Option<Millis>)], mode: Option<InsertMode>) -> Option<String> {
        let columns = Columns::of(rows)?
            .partition(3)
            .on_conflict(OnConflict::Never)
            .key("id", |row| row.0)
            .time("at", |row| row.1)
            .on_conflict(OnConflict::IfKnown)
            .sql("state", "'new'")
            .defaults(&["owner"]);
        let statement = match mode {
            Some(mode) => columns.insert("things", mode),
            None => columns.update("things"),
        };
        Some(statement.sql.trim_end().to_owned())
    }

    #[test]
    fn each_list_of_a_statement_follows_from_the_columns() {
        let rows = "UNNEST($2::INT4[], $3::INT8[]) AS u (id, at)";
        let at = "'epoch'::timestamptz + u.at * interval '1 millisecond'";
        let insert = format!(
            "INSERT INTO things AS t (partition, id, at, state) \
             SELECT $1::INT4, u.id, {at}, 'new' FROM {rows} ON CONFLICT"
        );
        let of = |mode| text(&[(1, None)], mode).expect("there are rows");
        assert_eq!(of(Some(InsertMode::Fast)), format!("{insert} DO NOTHING"));
        assert_eq!(
            of(Some(InsertMode::Replace)),
            format!(
                "{insert} (id) DO UPDATE SET at = coalesce(EXCLUDED.at, t.at), \
                 state = EXCLUDED.state, owner = EXCLUDED.owner"
            )
        );
        assert_eq!(
            of(None),
            format!(
                "UPDATE things t SET at = coalesce({at}, t.at), state = 'new' FROM {rows} \
                 WHERE t.id = u.id AND t.version <= u.version"
            )
        );
    }

    #[test]
    fn the_text_depends_on_no_row_and_without_rows_there_is_none() {
        let (one, two) = ([(1, None)], [(2, Some(5)), (3, None)]);
        assert_eq!(text(&one, None), text(&two, None));
        assert_eq!(text(&[], None), None);
    }
}
