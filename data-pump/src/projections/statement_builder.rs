//! Builds one SQL statement for a set of rows. Each column is declared once, with the source of its values. The statement's column
//! lists, arrays and types are derived from that.
//!
//! ```text
//!   INSERT INTO bids AS t (bid_id, at) SELECT u.bid_id, u.at
//!   FROM (SELECT unnest($1::uuid[]), unnest($2::timestamptz[])) AS u (bid_id, at) ON CONFLICT …
//! ```
//!
//! In SQL fragments, `t` is the existing row and `u` the incoming one. `unnest` is in a select list, where it streams its values;
//! in a `FROM` list, the server would first store them.
//!
//! Invariant: a statement's text consists only of constants and contains no value, so it is safe from injection and is prepared
//! once per connection.

use sqlx::postgres::{PgArguments, PgRow};
use sqlx::{Arguments, AssertSqlSafe, FromRow, PgConnection};

use super::binary::{self, Array, Time, Value};
use super::values::Millis;

/// Below this many rows, the second round trip of a `COPY` costs more than it saves.
const COPY_ROWS_MIN: usize = 64;

/// How an insert treats rows that already exist.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InsertMode {
    /// An existing row is an error, which saves an index lookup per row and allows `COPY`. `COPY` also fails if a column's type
    /// differs from its Rust type. After an error, retry with [`Self::Tolerant`].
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
    arrays: Vec<Array>,
}

impl<I: ExactSizeIterator + Clone> Columns<I> {
    /// Returns `None` if there are no rows, so that no statement is sent.
    pub fn of(rows: impl IntoIterator<IntoIter = I>) -> Option<Self> {
        let rows = rows.into_iter();
        (rows.len() > 0).then(|| Self {
            rows,
            columns: Vec::new(),
            arrays: Vec::new(),
        })
    }

    /// Adds a column whose SQL type follows from its Rust type.
    pub fn column<T: Value>(mut self, name: &'static str, value: impl Fn(I::Item) -> T) -> Self {
        self.arrays
            .push(Array::of(name, self.rows.clone().map(value)));
        self.sql(name, format!("u.{name}"))
    }

    /// Adds a key column.
    pub fn key<T: Value>(self, name: &'static str, value: impl Fn(I::Item) -> T) -> Self {
        self.column(name, value).on_conflict(OnConflict::Key)
    }

    /// Adds a column that keeps its value where the new one is `None`.
    pub fn if_known<T: Value>(self, name: &'static str, value: impl Fn(I::Item) -> T) -> Self {
        self.column(name, value).on_conflict(OnConflict::IfKnown)
    }

    /// Adds a `timestamptz` column.
    pub fn time<T>(self, name: &'static str, value: impl Fn(I::Item) -> T) -> Self
    where
        T: Into<Option<Millis>>,
    {
        self.column(name, |row| value(row).into().map(Time))
    }

    /// Adds a `jsonb` column. It is bound as text, because the server is slow to receive a large `jsonb[]`.
    pub fn json<'a, T>(mut self, name: &'static str, value: impl Fn(I::Item) -> T) -> Self
    where
        T: Into<Option<&'a str>>,
    {
        let texts = self.rows.clone().map(|row| value(row).into());
        let mut array = Array::of::<Option<&str>>(name, texts);
        array.is_json = true;
        self.arrays.push(array);
        self.sql(name, format!("u.{name}::jsonb"))
    }

    /// Adds the column `partition`, which is the same in all rows.
    pub fn partition(self, partition: i32) -> Self {
        self.column("partition", |_| partition)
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

    /// Inserts the rows.
    pub fn insert(self, table: &str, mode: InsertMode) -> Statement {
        match mode {
            InsertMode::Replace => self.replace(table, ""),
            InsertMode::Tolerant => {
                self.insert_with_conflict_clause(table, "ON CONFLICT DO NOTHING")
            }
            InsertMode::Fast if self.suits_copy() => {
                let names = list(self.arrays.iter().map(|array| array.name), ", ");
                let check = type_check(&self.arrays);
                Statement {
                    sql: format!("COPY {table} ({names}) FROM STDIN (FORMAT binary) {check}"),
                    arrays: self.arrays,
                    is_copy: true,
                }
            }
            InsertMode::Fast => self.insert_with_conflict_clause(table, ""),
        }
    }

    /// `COPY` cannot compute a column from an SQL expression.
    fn suits_copy(&self) -> bool {
        let given = self.columns.iter().filter(|column| column.value.is_some());
        self.rows.len() >= COPY_ROWS_MIN && given.count() == self.arrays.len()
    }

    /// Upserts the rows. `condition` is empty, or a `WHERE` clause that limits which existing rows are overwritten.
    pub fn replace(self, table: &str, condition: &str) -> Statement {
        let keys = list(self.keys(), ", ");
        let set = self.assignments(|column| Some(format!("EXCLUDED.{}", column.name)));
        self.insert_with_conflict_clause(
            table,
            &format!("ON CONFLICT ({keys}) DO UPDATE SET {set} {condition}"),
        )
    }

    fn insert_with_conflict_clause(self, table: &str, conflict: &str) -> Statement {
        let given = self.columns.iter().filter(|column| column.value.is_some());
        let names = list(given.clone().map(|column| column.name), ", ");
        let values = list(given.filter_map(|column| column.value.as_deref()), ", ");
        self.within(|rows| {
            format!("INSERT INTO {table} AS t ({names}) SELECT {values} FROM {rows} {conflict}")
        })
    }

    /// Updates the rows, except those with a later `version`.
    pub fn update(self, table: &str) -> Statement {
        let key_condition = list(self.keys().map(|key| format!("t.{key} = u.{key}")), " AND ");
        let set = self.assignments(|column| column.value.clone());
        self.within(|rows| {
            format!(
                "UPDATE {table} t SET {set} FROM {rows} WHERE {key_condition} AND t.version <= u.version"
            )
        })
    }

    /// Builds a custom statement around the subquery `u`.
    pub fn within(self, sql: impl FnOnce(&str) -> String) -> Statement {
        let names = list(self.arrays.iter().map(|array| array.name), ", ");
        let numbered = self.arrays.iter().zip(1_usize..);
        let calls =
            numbered.map(|(array, number)| format!("unnest(${number}::{}[])", array.element.0));
        Statement {
            sql: sql(&format!("(SELECT {}) AS u ({names})", list(calls, ", "))),
            arrays: self.arrays,
            is_copy: false,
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

fn list<T: std::borrow::Borrow<str>>(parts: impl Iterator<Item = T>, separator: &str) -> String {
    parts.collect::<Vec<_>>().join(separator)
}

/// A clause that accepts every row, but fails to parse (42883) if a column has another type: only arrays of one type are comparable.
/// A binary `COPY` carries no types, so it would store a small `int8` as 0 in a column that an operator has changed to `numeric`.
fn type_check(arrays: &[Array]) -> String {
    let comparisons = arrays.iter().map(|array| {
        let element = match array.is_json {
            true => "jsonb",
            false => array.element.0,
        };
        format!("ARRAY[{}] = NULL::{element}[]", array.name)
    });
    format!("WHERE true OR {}", list(comparisons, " OR "))
}

/// SQL text with its bound values.
pub struct Statement {
    sql: String,
    arrays: Vec<Array>,
    is_copy: bool,
}

fn bind(arrays: Vec<Array>) -> Result<PgArguments, sqlx::Error> {
    let mut arguments = PgArguments::default();
    for array in arrays {
        arguments.add(array).map_err(sqlx::Error::Encode)?;
    }
    Ok(arguments)
}

/// Runs a statement, if there is one, and returns how many rows it wrote.
pub async fn execute(
    connection: &mut PgConnection,
    statement: Option<Statement>,
) -> Result<u64, sqlx::Error> {
    let Some(statement) = statement else {
        return Ok(0);
    };
    if statement.is_copy {
        return binary::copy(connection, &statement.sql, &statement.arrays).await;
    }
    let query = sqlx::query_with(AssertSqlSafe(statement.sql), bind(statement.arrays)?);
    Ok(query.execute(connection).await?.rows_affected())
}

/// Runs a statement, if there is one, and returns the rows that it found.
pub async fn fetch<T: for<'r> FromRow<'r, PgRow> + Send + Unpin>(
    connection: &mut PgConnection,
    statement: Option<Statement>,
) -> Result<Vec<T>, sqlx::Error> {
    let Some(statement) = statement else {
        return Ok(Vec::new());
    };
    let query = sqlx::query_as_with(AssertSqlSafe(statement.sql), bind(statement.arrays)?);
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
        let rows = "(SELECT unnest($1::int4[]), unnest($2::int4[]), unnest($3::timestamptz[])) \
                    AS u (partition, id, at)";
        let insert = format!(
            "INSERT INTO things AS t (partition, id, at, state) \
             SELECT u.partition, u.id, u.at, 'new' FROM {rows}"
        );
        let of = |mode| text(&[(1, None)], mode).expect("there are rows");
        assert_eq!(of(Some(InsertMode::Fast)), insert);
        assert_eq!(
            of(Some(InsertMode::Tolerant)),
            format!("{insert} ON CONFLICT DO NOTHING")
        );
        assert_eq!(
            of(Some(InsertMode::Replace)),
            format!(
                "{insert} ON CONFLICT (id) DO UPDATE SET at = coalesce(EXCLUDED.at, t.at), \
                 state = EXCLUDED.state, owner = EXCLUDED.owner"
            )
        );
        assert_eq!(
            of(None),
            format!(
                "UPDATE things t SET at = coalesce(u.at, t.at), state = 'new' FROM {rows} \
                 WHERE t.id = u.id AND t.version <= u.version"
            )
        );
    }

    #[test]
    fn only_many_new_rows_without_expressions_are_copied() {
        let ids = |rows: usize| Columns::of(0..rows).expect("rows").key("id", |_| 1_i32);
        let many = || ids(COPY_ROWS_MIN).defaults(&["owner"]);
        let copy = many().insert("things", InsertMode::Fast);
        assert_eq!(
            copy.sql,
            "COPY things (id) FROM STDIN (FORMAT binary) WHERE true OR ARRAY[id] = NULL::int4[]"
        );
        for (columns, mode) in [
            (ids(COPY_ROWS_MIN - 1), InsertMode::Fast),
            (many().sql("state", "'new'"), InsertMode::Fast),
            (many(), InsertMode::Tolerant),
        ] {
            assert!(!columns.insert("things", mode).is_copy);
        }
    }

    #[test]
    fn the_sql_is_independent_of_the_rows_and_absent_without_rows() {
        let (one, two) = ([(1, None)], [(2, Some(5)), (3, None)]);
        assert_eq!(text(&one, None), text(&two, None));
        assert_eq!(text(&[], None), None);
    }
}
