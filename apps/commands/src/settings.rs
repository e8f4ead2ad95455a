//! The settings that the applications own. Their older settings are released types of `grid-config`, and stay there.

use std::path::Path;

use app_providers::LimitSettings;
use grid_config::{ConfigError, Settings};
use serde::Deserialize;
use serde_json::Value;

/// The keys of [`AppSettings`]: whole sections, or dotted keys within the sections of [`Settings`].
const KEYS: &[&str] = &["payments.limits"];

/// Nested as in the file. Each struct inside needs these `serde` options too.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct AppSettings {
    pub(crate) payments: AppPaymentSettings,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct AppPaymentSettings {
    pub(crate) limits: LimitSettings,
}

/// Use this instead of `grid_config::load`, which rejects [`KEYS`]. The JSON deserializes to [`AppSettings`].
pub(crate) fn load(file: Option<&Path>) -> Result<(Settings, Value), ConfigError> {
    // An error from the JSON could not name the file or the variable.
    Settings::load_with::<AppSettings>(file, KEYS)?;
    Settings::load_with(file, KEYS)
}
