//! The comparable fields of an item.

use app_sql::verify::{self, SqlItem};
use cli_shared::api::Api;
use data_pump::verify::{DatabaseError, Verifier};
use uuid::Uuid;

use super::{Fields, named};
use crate::client::Item;

impl From<SqlItem> for Item {
    fn from(row: SqlItem) -> Self {
        Self {
            owner_id: row.owner,
            name: row.name,
            description: row.description,
            category: row.category,
            images: row.images,
        }
    }
}

impl Item {
    fn into_fields(self) -> Fields {
        named([
            ("the owner", self.owner_id.to_string()),
            ("the name", self.name),
            ("the description", self.description),
            ("the category", self.category),
            ("the images", self.images.join(" ")),
        ])
    }
}

pub(super) async fn in_grid(api: &Api, item_id: Uuid) -> anyhow::Result<Fields> {
    let item: Item = api.get(&format!("/v1/items/{item_id}")).await?;
    Ok(item.into_fields())
}

pub(super) async fn in_sql(
    verifier: &mut Verifier,
    item_id: Uuid,
) -> Result<Fields, DatabaseError> {
    let row = verify::item(verifier, item_id).await?;
    Ok(row.map_or(Fields::new(), |row| Item::from(row).into_fields()))
}
