//! The settings of every layer, which a process reads in one pass.

use std::fmt::Debug;
use std::path::Path;

use cli_shared::failure::Failure;
use grid_config::{Settings, SourceError, Sources};
use processing_unit::NoApps;
use serde_json::Value;

use crate::application::CliApplication;
use crate::commands::server::extension::{ServerExtension, ServerKind};
use crate::doctor::AppChecks;

/// The applications' own sections of the settings.
pub trait AppSections: Debug + Send + Sync {
    /// Prepares the applications' part of a node or standalone gateway, before it serves.
    fn extend_server(
        &self,
        _kind: ServerKind,
        _settings: &Settings,
    ) -> anyhow::Result<Box<dyn ServerExtension>> {
        Ok(Box::new(NoApps))
    }
}

impl AppSections for NoApps {}

#[derive(Debug)]
pub struct Configuration {
    /// As configured, without the command line's overrides.
    pub settings: Settings,
    pub(crate) gateway: gateway::Sections,
    apps: Box<dyn AppSections>,
    pub(crate) checks: &'static AppChecks,
    /// The keys that are set in the applications' sections, nested as in the file.
    pub(crate) values_of_apps: Value,
    pub(crate) sources: Sources,
}

impl Configuration {
    /// Accepts the applications' settings even for a grid without them, whose nodes report that they have no effect.
    pub fn load(apps: &dyn CliApplication, file: Option<&Path>) -> Result<Box<Self>, Failure> {
        let read = Self::read(apps, file).map(Box::new);
        read.map_err(|error| Failure::Usage(error.to_string()))
    }

    fn read(apps: &dyn CliApplication, file: Option<&Path>) -> Result<Self, SourceError> {
        let mut sources = Sources::read(file)?;
        Ok(Self {
            apps: apps.take_sections(&mut sources)?,
            values_of_apps: serde_json::json!(sources.taken_values()),
            gateway: gateway::Sections::take(&mut sources)?,
            settings: sources.rest()?,
            checks: apps.checks(),
            sources,
        })
    }

    /// `effective` are the settings that the server runs with.
    pub(crate) fn extend_server(
        &self,
        kind: ServerKind,
        effective: &Settings,
    ) -> anyhow::Result<Box<dyn ServerExtension>> {
        let apps = if effective.cluster.apps {
            &*self.apps
        } else {
            &NoApps
        };
        apps.extend_server(kind, effective)
    }
}

#[cfg(test)]
pub(crate) mod fixtures {
    use super::*;

    /// An application with the section `signals.loyalty`.
    #[derive(Debug, serde::Deserialize)]
    struct Loyalty {
        points: u32,
    }

    impl grid_config::Section for Loyalty {
        const KEY: &'static str = "signals.loyalty";

        fn risks(&self) -> Vec<(&'static str, &'static str)> {
            Vec::from_iter(
                (self.points > 99).then_some(("signals.loyalty.points", "it costs too much")),
            )
        }
    }

    impl CliApplication for Loyalty {
        fn take_sections(
            &self,
            sources: &mut Sources,
        ) -> Result<Box<dyn AppSections>, SourceError> {
            sources.take::<Self>()?;
            Ok(Box::new(NoApps))
        }
    }

    pub(crate) fn configuration(text: &str) -> Box<Configuration> {
        let file = tempfile::NamedTempFile::new().expect("temporary file");
        std::fs::write(file.path(), text).expect("written");
        Configuration::load(&Loyalty { points: 0 }, Some(file.path())).expect("valid")
    }
}
