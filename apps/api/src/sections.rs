//! The API's own sections of the settings.

use grid_config::{SourceError, Sources};

use crate::accounts::captcha::CaptchaSettings;

/// [`GatewayExt::configure`](crate::GatewayExt::configure) applies them.
#[derive(Clone, Debug, Default)]
pub struct Sections {
    /// With it, a new guest must solve a CAPTCHA.
    pub captcha: Option<CaptchaSettings>,
}

impl Sections {
    /// # Errors
    /// See [`Sources::take`].
    pub fn take(sources: &mut Sources) -> Result<Self, SourceError> {
        Ok(Self {
            captcha: sources.take()?,
        })
    }
}
