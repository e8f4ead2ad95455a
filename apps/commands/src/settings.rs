//! The settings that the applications own. Their older settings are released types of `grid-config`, and stay there.

use std::path::Path;

use app_api::CaptchaSettings;
use app_providers::LimitSettings;
use gateway::auth::unit_claims::UNIT_CLAIMS_KEY;
use grid_config::{ConfigError, Settings};
use serde::Deserialize;
use serde_json::Value;

/// The keys of [`AppSettings`]: whole sections, or dotted keys within the sections of [`Settings`].
const KEYS: &[&str] = &["captcha", "payments.limits"];

/// Nested as in the file, beside the platform's key. Each struct inside needs `default` and `deny_unknown_fields`.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct AppSettings {
    pub(crate) captcha: Option<CaptchaSettings>,
    pub(crate) payments: AppPaymentSettings,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct AppPaymentSettings {
    pub(crate) limits: LimitSettings,
}

/// Use this instead of `grid_config::load`, which rejects [`KEYS`]. The JSON deserializes to [`AppSettings`].
pub(crate) fn load(file: Option<&Path>) -> Result<(Settings, Value), ConfigError> {
    let keys = [KEYS, &[UNIT_CLAIMS_KEY]].concat();
    // An error from the JSON could not name the file or the variable.
    Settings::load_with::<AppSettings>(file, &keys)?;
    Settings::load_with(file, &keys)
}
