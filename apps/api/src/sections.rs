//! The API's own sections of the settings.

use grid_config::{SourceError, Sources};

use crate::accounts::captcha::CaptchaSettings;
use crate::accounts::changes::LoginChangeNeedsCode;

/// [`GatewayExt::configure`](crate::GatewayExt::configure) applies them.
#[derive(Clone, Debug, Default)]
pub struct Sections {
    /// With it, a new guest must solve a CAPTCHA.
    pub captcha: Option<CaptchaSettings>,
    /// Off by default, because released clients send no code.
    pub login_change_needs_code: LoginChangeNeedsCode,
}

impl Sections {
    /// # Errors
    /// See [`Sources::take`].
    pub fn take(sources: &mut Sources) -> Result<Self, SourceError> {
        Ok(Self {
            captcha: sources.take()?,
            login_change_needs_code: sources.take()?.unwrap_or_default(),
        })
    }
}
