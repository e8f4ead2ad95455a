//! The gateway's own sections of the settings, beside the released [`GatewaySettings`](grid_config::GatewaySettings).

use grid_config::{SourceError, Sources};

use crate::auth::unit_claims::UnitClaimSettings;

#[derive(Clone, Debug, Default)]
pub struct Sections {
    pub unit_claims: UnitClaimSettings,
}

impl Sections {
    pub fn take(sources: &mut Sources) -> Result<Self, SourceError> {
        Ok(Self {
            unit_claims: sources.take()?.unwrap_or_default(),
        })
    }
}
