//! The grid's own checks of an entry, run before anything is sent.

use anyhow::Error;
use processing_unit::units::Json;
use processing_unit::units::manifest::{FieldType, Manifest};
use processing_unit::units::spaces::{Definition, Key, Space};
use serde_json::Value;
use uuid::Uuid;

pub(crate) struct Rules {
    space: Space,
    manifest: Manifest,
}

impl Rules {
    pub(crate) fn new(name: &str, definition: &Definition) -> anyhow::Result<Self> {
        let (release, manifest) = definition.prepare(name).map_err(Error::msg)?;
        let space = Space::from_manifest(&release.manifest).map_err(Error::msg)?;
        Ok(Self { space, manifest })
    }

    /// [`FieldType::Any`] unless the schema says more.
    pub(crate) fn field_type(&self, path: &str) -> FieldType {
        match self
            .manifest
            .entities
            .first()
            .map(|entity| entity.field_type(None, path))
        {
            None | Some(FieldType::Missing) => FieldType::Any,
            Some(known) => known,
        }
    }

    pub(super) fn schema(&self) -> &Value {
        self.space
            .definition
            .schema
            .as_ref()
            .unwrap_or(&Value::Null)
    }

    /// Returns the key's hash.
    pub(super) fn check(&self, key: &str, value: &Json) -> Result<Uuid, String> {
        let key = Key::new(&self.space.name, key)?;
        self.space.check(value.as_str()).0?;
        for (_, _, index) in self.space.entity.indexes() {
            index.encode(value.as_str(), &mut Vec::new())?;
        }
        Ok(key.id)
    }
}
