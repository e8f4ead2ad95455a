//! The typed SQL views of deployed units: a schema `unit_<name>` for each unit, with a view for each entity type and collection.
//! A unit is a module that users deploy. A space, which is a key-value store, has the view `spaces.<name>`.
//!
//! ```text
//!   manifests in `records` ──► wanted views ──┐
//!                                             ├─► steps ──► one short transaction each
//!   the table `unit_views` ──► existing views ┘
//! ```
//!
//! Steps follow from the database's content alone, so any node can plan them at any time, also after a restore. They never run
//! in a partition writer's transaction. A step that fails changes nothing, and the next plan contains it again. Only views that
//! `unit_views` lists are replaced or dropped, and never with `CASCADE`.

mod columns;
#[cfg(test)]
mod schema_change_tests;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fmt;

use processing_unit::units::Deployment;
use processing_unit::units::manifest::Manifest;
use sqlx::{Connection, PgConnection};

use crate::audit::sha256;
use crate::database::{execute, explain, sqlstate};
use crate::reports::{REPORT_ROLE, YIELD_TO_READERS};
use columns::{Column, columns, entry_columns, identifier, literal};

/// The key of the advisory lock that admits one node at a time. It is arbitrary, but must be unique.
const UNIT_VIEWS_LOCK: i64 = 0x5370_6163_6555_6e69;

/// The name of a space's view in `unit_views`, which no unit's view can have.
const SPACE_VIEW: &str = "";
/// An entry's removal may lag behind its expiry. The comparison is in `jsonb`, because a cast could fail.
const IS_UNEXPIRED: &str =
    "coalesce(data #> '{value,expires_at}' > to_jsonb(extract(epoch FROM now()) * 1000), true)";

/// Selects the rows of `unit_views`, each with whether its view still exists, and has grants if `$1` demands them.
///
/// `pg_restore --no-acl` leaves a view without an access list. A `REVOKE` leaves a list, and so is not undone.
const EXISTING_VIEWS: &str = "SELECT unit, name, fingerprint, EXISTS (
         SELECT FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
         WHERE n.nspname = (CASE v.name WHEN '' THEN 'spaces' ELSE 'unit_' || v.unit END)::name
           AND c.relname = (CASE v.name WHEN '' THEN v.unit ELSE v.name END)::name
           AND (c.relacl IS NOT NULL OR NOT $1))
     FROM unit_views v";
const EXISTING_COLUMNS: &str = "SELECT attname::text, format_type(atttypid, NULL) FROM pg_attribute
     WHERE attrelid = to_regclass($1) AND attnum > 0 ORDER BY attnum";
/// The statements that grant read access to the view's current readers.
const EXISTING_GRANTS: &str = "SELECT format('GRANT SELECT ON %s TO %s%s', $1::text,
                   CASE WHEN grantee = 0 THEN 'PUBLIC' ELSE grantee::regrole::text END,
                   CASE WHEN is_grantable THEN ' WITH GRANT OPTION' END)
     FROM pg_class, aclexplode(relacl)
     WHERE oid = to_regclass($1) AND privilege_type = 'SELECT' AND grantee <> relowner";

/// Why a step was not applied. It is planned again later.
#[derive(Debug, thiserror::Error)]
pub(crate) enum StepError {
    #[error("another node is changing the views, or the unit has changed again")]
    ConcurrentChange,
    #[error("{}", advice(.0))]
    Database(#[from] sqlx::Error),
}

fn advice(error: &sqlx::Error) -> String {
    let advice = match sqlstate(error).as_deref() {
        Some("55P03") => "a query or an open transaction is reading it; end that session or wait",
        Some("2BP01") => "another view or function depends on it; drop that object first",
        Some("42P07") => "a table or view that the pump did not create has its name; rename it",
        Some("42501") => {
            "the pump's user needs CREATE on the database, or must own the view's schema"
        }
        _ => return explain(error),
    };
    format!("{advice} ({error})")
}

/// A view as the unit's manifest describes it.
#[derive(Debug)]
struct Definition {
    /// The SQL that selects the view's rows from `records`.
    condition: String,
    columns: Vec<Column>,
    /// Whether the report role exists, and so gets access.
    has_report_role: bool,
}

impl Definition {
    fn query(&self, columns: &[&Column]) -> String {
        let list: Vec<_> = columns
            .iter()
            .map(|column| format!("{} AS {}", column.expression, identifier(&column.name)))
            .collect();
        let (list, condition) = (list.join(",\n"), &self.condition);
        format!("SELECT {list} FROM records WHERE {condition}")
    }

    fn fingerprint(&self) -> String {
        let query = self.query(&self.columns.iter().collect::<Vec<_>>());
        hex::encode(sha256(&[query.as_bytes(), &[self.has_report_role.into()]]))
    }

    /// The columns with the `existing` ones first, as `CREATE OR REPLACE VIEW` requires. `None` if an existing column is gone
    /// or has another type.
    fn columns_after_existing(&self, existing: &[(String, String)]) -> Option<Vec<&Column>> {
        let mut added: Vec<_> = self.columns.iter().collect();
        let mut ordered = Vec::with_capacity(added.len());
        for (name, sql_type) in existing {
            let is_same = |one: &&Column| one.name == *name && one.sql_type.sql_name() == sql_type;
            ordered.push(added.remove(added.iter().position(is_same)?));
        }
        ordered.append(&mut added);
        Some(ordered)
    }
}

/// Creates, replaces or drops one view.
#[derive(Debug)]
pub(crate) struct Step {
    unit: String,
    name: String,
    /// The `version` of the unit's record when the step was planned; `None` for a removed unit.
    planned_version: Option<i64>,
    /// `None` drops the view.
    definition: Option<Definition>,
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (schema, view) = self.schema_and_view();
        write!(f, "{schema}.{view}")
    }
}

fn manifest_of(record: &str) -> Result<Manifest, String> {
    let deployment: Deployment = serde_json::from_str(record).map_err(|error| error.to_string())?;
    Manifest::parse(&deployment.manifest)
}

/// The wanted views, by their names in `unit_views`.
fn definitions(
    unit: &str,
    manifest: &Manifest,
    has_report_role: bool,
) -> Vec<(String, Definition)> {
    if manifest.space.as_ref().is_some_and(|space| space.no_sql) {
        return Vec::new();
    }
    let mut wanted = Vec::new();
    for entity in &manifest.entities {
        for (name, collection, schema) in entity.views() {
            let source = format!("{unit}/{}/{}", entity.name, collection.unwrap_or_default());
            let condition = format!("unit_source = {}", literal(&source));
            let (name, condition, columns) = match manifest.space {
                Some(_) => (
                    SPACE_VIEW.to_owned(),
                    format!("{condition} AND {IS_UNEXPIRED}"),
                    entry_columns(schema, manifest.version),
                ),
                None => (
                    name,
                    condition,
                    columns(collection, schema, manifest.version),
                ),
            };
            wanted.push((
                name,
                Definition {
                    condition,
                    columns,
                    has_report_role,
                },
            ));
        }
    }
    wanted
}

/// The steps that make the views match the deployed units. This only reads.
pub(crate) async fn plan(connection: &mut PgConnection) -> Result<Vec<Step>, sqlx::Error> {
    let units: Vec<(String, i64, String)> =
        sqlx::query_as("SELECT part, version, data::text FROM records WHERE kind = 'unit'")
            .fetch_all(&mut *connection)
            .await?;
    let has_report_role = crate::reports::role_exists(connection).await?;
    let listed: Vec<(String, String, String, bool)> = sqlx::query_as(EXISTING_VIEWS)
        .bind(has_report_role)
        .fetch_all(&mut *connection)
        .await?;
    let mut existing: BTreeMap<_, _> = listed
        .into_iter()
        .map(|(unit, name, fingerprint, intact)| ((unit, name), intact.then_some(fingerprint)))
        .collect();
    let mut steps = Vec::new();
    for (unit, version, record) in &units {
        let manifest = match manifest_of(record) {
            Ok(manifest) => manifest,
            Err(error) => {
                tracing::warn!(
                    unit,
                    error,
                    "a unit's manifest in SQL is unreadable, so its views stay as they are; run `grid pump resync --repair`"
                );
                existing.retain(|(of, _), _| of != unit);
                continue;
            }
        };
        for (name, definition) in definitions(unit, &manifest, has_report_role) {
            let current = existing.remove(&(unit.clone(), name.clone())).flatten();
            if current != Some(definition.fingerprint()) {
                steps.push(Step {
                    unit: unit.clone(),
                    name,
                    planned_version: Some(*version),
                    definition: Some(definition),
                });
            }
        }
    }
    steps.extend(existing.into_keys().map(|(unit, name)| {
        let record = units.iter().find(|(deployed, ..)| *deployed == unit);
        Step {
            planned_version: record.map(|(_, version, _)| *version),
            unit,
            name,
            definition: None,
        }
    }));
    Ok(steps)
}

impl Step {
    /// Applies the step in a transaction of its own. Applying it twice is harmless.
    pub(crate) async fn apply(&self, connection: &mut PgConnection) -> Result<(), StepError> {
        let mut transaction = connection.begin().await?;
        let applied = self.apply_within(&mut transaction).await;
        match applied {
            Ok(()) => transaction.commit().await?,
            // A dropped transaction would keep its locks until the connection's next use.
            Err(_) => transaction.rollback().await?,
        }
        applied
    }

    async fn apply_within(&self, connection: &mut PgConnection) -> Result<(), StepError> {
        execute(connection, YIELD_TO_READERS).await?;
        let is_locked: bool = sqlx::query_scalar("SELECT pg_try_advisory_xact_lock($1)")
            .bind(UNIT_VIEWS_LOCK)
            .fetch_one(&mut *connection)
            .await?;
        let (version, is_listed): (Option<i64>, bool) = sqlx::query_as(
            "SELECT (SELECT max(version) FROM records WHERE kind = 'unit' AND part = $1),
                    EXISTS (SELECT FROM unit_views WHERE unit = $1 AND name = $2)",
        )
        .bind(&self.unit)
        .bind(&self.name)
        .fetch_one(&mut *connection)
        .await?;
        if !is_locked || version != self.planned_version {
            return Err(StepError::ConcurrentChange);
        }
        match &self.definition {
            Some(definition) => self.define(connection, definition, is_listed).await?,
            None if is_listed => self.remove(connection).await?,
            None => {}
        }
        Ok(())
    }

    fn schema_and_view(&self) -> (String, &str) {
        match self.name.as_str() {
            SPACE_VIEW => ("spaces".to_owned(), self.unit.as_str()),
            name => (format!("unit_{}", self.unit), name),
        }
    }

    fn quoted_schema(&self) -> String {
        identifier(&self.schema_and_view().0)
    }

    fn quoted_view(&self) -> String {
        format!(
            "{}.{}",
            self.quoted_schema(),
            identifier(self.schema_and_view().1)
        )
    }

    async fn define(
        &self,
        connection: &mut PgConnection,
        definition: &Definition,
        is_listed: bool,
    ) -> Result<(), sqlx::Error> {
        let (schema, view) = (self.quoted_schema(), self.quoted_view());
        // `CREATE SCHEMA IF NOT EXISTS` would need a privilege even for a schema that an administrator has created.
        let has_schema: bool = sqlx::query_scalar("SELECT to_regnamespace($1) IS NOT NULL")
            .bind(&schema)
            .fetch_one(&mut *connection)
            .await?;
        let existing: Vec<(String, String)> = sqlx::query_as(EXISTING_COLUMNS)
            .bind(&view)
            .fetch_all(&mut *connection)
            .await?;
        let mut statements = Vec::new();
        if !has_schema {
            statements.push(format!("CREATE SCHEMA {schema}"));
        }
        let all: Vec<_> = definition.columns.iter().collect();
        let create = format!("CREATE VIEW {view} AS {}", definition.query(&all));
        match definition.columns_after_existing(&existing) {
            _ if !is_listed => statements.push(create),
            Some(columns) => {
                let query = definition.query(&columns);
                statements.push(format!("CREATE OR REPLACE VIEW {view} AS {query}"));
            }
            None => {
                let grants: Vec<String> = sqlx::query_scalar(EXISTING_GRANTS)
                    .bind(&view)
                    .fetch_all(&mut *connection)
                    .await?;
                statements.extend([format!("DROP VIEW {view}"), create]);
                statements.extend(grants);
            }
        }
        if definition.has_report_role {
            statements.push(format!("GRANT USAGE ON SCHEMA {schema} TO {REPORT_ROLE}"));
            statements.push(format!("GRANT SELECT ON {view} TO {REPORT_ROLE}"));
        }
        execute(connection, &statements.join(";\n")).await?;
        sqlx::query(
            "INSERT INTO unit_views VALUES ($1, $2, $3)
             ON CONFLICT (unit, name) DO UPDATE SET fingerprint = EXCLUDED.fingerprint",
        )
        .bind(&self.unit)
        .bind(&self.name)
        .bind(definition.fingerprint())
        .execute(connection)
        .await?;
        Ok(())
    }

    /// Drops the view. The last view of a removed unit takes the schema with it, unless that holds users' own objects.
    async fn remove(&self, connection: &mut PgConnection) -> Result<(), sqlx::Error> {
        let view = self.quoted_view();
        execute(connection, &format!("DROP VIEW IF EXISTS {view}")).await?;
        let has_others: bool = sqlx::query_scalar(
            "WITH removed AS (DELETE FROM unit_views WHERE unit = $1 AND name = $2)
             SELECT EXISTS (SELECT FROM unit_views WHERE unit = $1 AND name <> $2)",
        )
        .bind(&self.unit)
        .bind(&self.name)
        .fetch_one(&mut *connection)
        .await?;
        if has_others || self.planned_version.is_some() || self.name == SPACE_VIEW {
            return Ok(());
        }
        let schema = self.quoted_schema();
        let mut attempt = connection.begin().await?;
        match execute(&mut attempt, &format!("DROP SCHEMA IF EXISTS {schema}")).await {
            Ok(()) => attempt.commit().await,
            Err(error) => {
                tracing::info!(schema, %error, "the schema of a removed unit stays");
                attempt.rollback().await
            }
        }
    }
}
