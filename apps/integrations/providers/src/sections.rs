//! The providers' own sections of the settings.

use grid_config::{SourceError, Sources};

use crate::payments::limits::LimitSettings;

#[derive(Clone, Debug, Default)]
pub struct Sections {
    pub(crate) limits: LimitSettings,
}

impl Sections {
    pub fn take(sources: &mut Sources) -> Result<Self, SourceError> {
        Ok(Self {
            limits: sources.take()?.unwrap_or_default(),
        })
    }
}
