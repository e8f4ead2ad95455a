//! The comparable fields of an item.

use app_sql::verify::{self, WrittenItem};
use cli_shared::api::Api;
use data_pump::verify::{DatabaseError, Verifier};
use serde::Deserialize;
use uuid::Uuid;

use super::{Fields, named};

#[derive(Debug, Deserialize)]
struct Item {
    owner_id: Uuid,
    name: String,
    description: String,
    category: String,
    images: Vec<String>,
}

impl From<WrittenItem> for Item {
    fn from(written: WrittenItem) -> Self {
        Self {
            owner_id: written.owner,
            name: written.name,
            description: written.description,
            category: written.category,
            images: written.images,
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
    let written = verify::item(verifier, item_id).await?;
    Ok(written.map_or(Fields::new(), |written| Item::from(written).into_fields()))
}
