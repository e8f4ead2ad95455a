//! A prepared module, and its stored form.
//!
//! Snapshots store fields by position, so the form that module interface 1 was released with cannot grow. A later interface is
//! stored in the same form as an interface without entity types, which no unit has, and with JSON in place of the unit's name.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de, ser};

use crate::interface::{Audience, EntityType, Interface, Item, Kind, Role, first_version};
use crate::json::Json;
use crate::runtime::Program;
use crate::spaces::Space;

/// A module that is ready for deployment; see [`prepare`](crate::module::prepare).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Release {
    /// The module with its metering code.
    pub program: Arc<Program>,
    /// The SHA-256 of the uploaded file, in hexadecimal.
    pub digest: String,
    /// See [`Manifest`](crate::manifest::Manifest).
    pub manifest: Json,
    /// The manifest without schemas.
    pub interface: Interface,
    /// The URL of each webhook, by its name.
    pub webhooks: BTreeMap<String, String>,
    /// The URL of each outside service, by its name.
    pub services: BTreeMap<String, String>,
    /// Set for a space, whose program is empty. It follows from the manifest, and is not stored.
    pub space: Option<Arc<Space>>,
}

impl Release {
    /// `None` if the service is not declared, or an operator has turned it off with an empty URL.
    #[must_use]
    pub fn service_url(&self, name: &str) -> Option<&str> {
        let url = self.services.get(name)?;
        (!url.is_empty()).then_some(url)
    }

    /// `None` if the webhook is not declared, or an operator has turned it off with an empty URL.
    pub(crate) fn webhook_url(&self, name: &str) -> Option<&str> {
        let url = self.webhooks.get(name)?;
        (!url.is_empty()).then_some(url)
    }
}

#[derive(Serialize, Deserialize)]
struct Stored<Entities> {
    program: Arc<Program>,
    digest: String,
    manifest: Json,
    interface: StoredInterface<Entities>,
    webhooks: BTreeMap<String, String>,
}

#[derive(Serialize, Deserialize)]
struct StoredInterface<Entities> {
    name: String,
    entities: Entities,
}

#[derive(Deserialize)]
struct StoredEntityType {
    name: String,
    state_version: u32,
    items: Vec<StoredItem>,
}

#[derive(Deserialize)]
struct StoredItem {
    kind: Kind,
    name: String,
    roles: Vec<Role>,
    audience: Audience,
    versions: Option<(u32, u32)>,
}

impl From<StoredEntityType> for EntityType {
    fn from(stored: StoredEntityType) -> Self {
        let items = stored.items.into_iter().map(|item| Item {
            kind: item.kind,
            name: item.name,
            roles: item.roles,
            audience: item.audience,
            versions: item.versions,
            own_roles: Vec::new(),
            collection: None,
            index: None,
        });
        Self {
            name: stored.name,
            state_version: stored.state_version,
            items: items.collect(),
            grouped: false,
        }
    }
}

impl Serialize for Release {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let (name, entities) = if self.interface.version == first_version() {
            (self.interface.name.clone(), &self.interface.entities[..])
        } else {
            let json = serde_json::to_string(&(&self.interface, &self.services));
            (json.map_err(ser::Error::custom)?, &[][..])
        };
        let stored = Stored {
            program: Arc::clone(&self.program),
            digest: self.digest.clone(),
            manifest: self.manifest.clone(),
            interface: StoredInterface { name, entities },
            webhooks: self.webhooks.clone(),
        };
        stored.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Release {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let stored = Stored::<Vec<StoredEntityType>>::deserialize(deserializer)?;
        let StoredInterface { name, entities } = stored.interface;
        let (interface, services) = if entities.is_empty() {
            serde_json::from_str(&name).map_err(de::Error::custom)?
        } else {
            let interface = Interface {
                name,
                entities: entities.into_iter().map(EntityType::from).collect(),
                version: first_version(),
                roles: Vec::new(),
            };
            (interface, BTreeMap::new())
        };
        let space = (stored.program.size() == 0).then(|| Space::from_manifest(&stored.manifest));
        Ok(Self {
            space: space.transpose().map_err(de::Error::custom)?.map(Arc::new),
            program: stored.program,
            digest: stored.digest,
            manifest: stored.manifest,
            interface,
            webhooks: stored.webhooks,
            services,
        })
    }
}
