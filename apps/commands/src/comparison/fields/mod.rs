//! Flattens an event, auction or item into named text fields, from the grid and from SQL, so that the two can be compared.
//!
//! Each seat, hold, ticket, bid and term is a separate field. An auction's reserve is not compared, because only its host may
//! read it.

mod auction;
mod event;
mod hall;
mod item;

use app_sql::resync::EntityKind;
use cli_platform::comparison::{Fields, NONE};
use cli_shared::api::Api;
use data_pump::verify::{DatabaseError, Verifier, stored_text};
use jiff::Timestamp;
use uuid::Uuid;

/// Reads an entity's fields from the grid.
pub(crate) async fn in_grid(api: &Api, kind: EntityKind, entity: Uuid) -> anyhow::Result<Fields> {
    match kind {
        EntityKind::Event => event::in_grid(api, entity).await,
        EntityKind::Auction => auction::in_grid(api, entity).await,
        EntityKind::Item => item::in_grid(api, entity).await,
    }
}

/// Reads an entity's fields from SQL; empty if the entity is missing.
pub(crate) async fn in_sql(
    verifier: &mut Verifier,
    kind: EntityKind,
    entity: Uuid,
) -> Result<Fields, DatabaseError> {
    match kind {
        EntityKind::Event => event::in_sql(verifier, entity).await,
        EntityKind::Auction => auction::in_sql(verifier, entity).await,
        EntityKind::Item => item::in_sql(verifier, entity).await,
    }
}

/// Builds the fields that occur once per entity.
fn named<const N: usize>(fields: [(&str, String); N]) -> Fields {
    let fields = fields.into_iter();
    fields
        .map(|(name, value)| (name.to_owned(), stored_text(&value).into_owned()))
        .collect()
}

/// Formats a time as the API does.
fn time(at_ms: i64) -> String {
    let at = Timestamp::from_millisecond(at_ms).unwrap_or(Timestamp::MAX);
    format!("{at:.3}")
}
