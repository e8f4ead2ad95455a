//! The settings' file and the environment. A process reads them once, and each layer takes its own sections from them.
//!
//! ```text
//!   file, environment ─► Sources ─┬─ take ─► a layer's Section
//!                                 └─ rest ─► Settings, which rejects the keys that no layer has taken
//! ```

use std::fmt;
use std::path::{Path, PathBuf};

use figment::providers::{Env, Format, Serialized, Toml};
use figment::value::{Dict, Map, Value};
use figment::{Figment, Metadata, Profile, Provider};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::aliases::{key_as_configured, translate};
use crate::error::ConfigError;
use crate::settings::Settings;
use crate::tracing::TracingSettings;

/// `SPACEGRID_CLUSTER__PARTITIONS=32` sets `cluster.partitions`.
pub const ENVIRONMENT_PREFIX: &str = "SPACEGRID_";

/// Prefixed variables that are not settings. They are options of the command line, or secrets: `Settings` is printed and compared.
const IGNORED_VARIABLES: [&str; 4] = ["ca_file", "tls_server_name", "admin_token", "token"];

/// Settings that the crate which uses them declares. [`Settings`] is released, and cannot get new fields.
pub trait Section: DeserializeOwned {
    /// The dotted key: a whole section such as `loyalty`, or a key within one such as `payments.limits`.
    const KEY: &'static str;

    /// The dotted key of the first invalid value, and the rule that it breaks, as the end of the sentence "KEY must be …".
    fn violation(&self) -> Option<(String, String)> {
        None
    }

    /// For `grid doctor --production`: the dotted key of each value that gives up durability or safety, and the consequence.
    fn risks(&self) -> Vec<(&'static str, &'static str)>;
}

/// A [`ConfigError`] whose text names the file or the variable.
#[derive(Debug, thiserror::Error)]
#[error("{error}{}", .origin.as_ref().map(|origin| format!(" (in {origin})")).unwrap_or_default())]
pub struct SourceError {
    error: ConfigError,
    /// `None` if the error's own text names its source.
    origin: Option<String>,
}

impl From<SourceError> for ConfigError {
    fn from(located: SourceError) -> Self {
        located.error
    }
}

#[derive(Clone)]
struct Source {
    /// `None` for the environment.
    file: Option<PathBuf>,
    metadata: Metadata,
    /// Sections have the names that the operator wrote.
    written: Dict,
}

/// A selection of dotted keys, each with everything below it.
#[derive(Clone, Copy)]
enum Keys<'a> {
    Only(&'a [String]),
    Except(&'a [String]),
}

impl Keys<'_> {
    fn retain_in(self, section: &mut Dict, prefix: &str) {
        let (Self::Only(listed) | Self::Except(listed)) = self;
        let keeps_listed = matches!(self, Self::Only(_));
        section.retain(|name, value| {
            let key = format!("{prefix}{name}");
            match value {
                _ if listed.contains(&key) => keeps_listed,
                Value::Dict(_, inner) => {
                    self.retain_in(inner, &format!("{key}."));
                    !keeps_listed || !inner.is_empty()
                }
                _ => !keeps_listed,
            }
        });
    }
}

/// Each source is filtered before the merge, so that an error still names its file or variable.
struct Filtered<'a>(&'a Source, Keys<'a>);

impl Provider for Filtered<'_> {
    fn metadata(&self) -> Metadata {
        let source = self.0.metadata.clone();
        // Figment puts its profile before a file's keys, and operators would search the file for it.
        source.clone().interpolater(move |profile, path| {
            let key = source.interpolate(profile, path);
            key.strip_prefix("default.").unwrap_or(&key).to_owned()
        })
    }

    fn data(&self) -> Result<Map<Profile, Dict>, figment::Error> {
        let mut root = self.0.written.clone();
        translate(&mut root);
        self.1.retain_in(&mut root, "");
        Ok(Profile::Default.collect(root))
    }
}

impl Source {
    fn read(file: Option<&Path>, provider: &impl Provider) -> Result<Self, SourceError> {
        let mut profiles = provider.data().map_err(|error| SourceError {
            error: ConfigError::Unreadable(Box::new(error)),
            origin: file.map(|path| path.display().to_string()),
        })?;
        Ok(Self {
            file: file.map(Path::to_owned),
            metadata: provider.metadata(),
            written: profiles.remove(&Profile::Default).unwrap_or_default(),
        })
    }

    fn has(&self, key: &str) -> bool {
        Value::from(self.written.clone()).find_ref(key).is_some()
    }
}

/// The contents of the file and the environment. The environment overrides the file.
#[derive(Clone, Default)]
pub struct Sources {
    sources: Vec<Source>,
    /// The keys of the sections that layers have taken.
    taken: Vec<String>,
    risks: Vec<(&'static str, &'static str)>,
}

/// The values may be secret.
impl fmt::Debug for Sources {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Sources").field(&self.taken).finish()
    }
}

impl Sources {
    /// Reads `file` (TOML) if it is given, and the environment.
    ///
    /// # Errors
    /// If the file is missing, or is not TOML.
    pub fn read(file: Option<&Path>) -> Result<Self, SourceError> {
        if let Some(path) = file.filter(|path| !path.is_file()) {
            let (error, origin) = (ConfigError::Missing(path.to_owned()), None);
            return Err(SourceError { error, origin });
        }
        let environment = Env::prefixed(ENVIRONMENT_PREFIX)
            .ignore(&IGNORED_VARIABLES)
            .split("__");
        let of_file = file.map(|path| Source::read(file, &Toml::file(path).search(false)));
        let sources = of_file
            .into_iter()
            .chain([Source::read(None, &environment)]);
        Ok(Self {
            sources: sources.collect::<Result<_, _>>()?,
            ..Self::default()
        })
    }

    /// Reads a section, and leaves it out of [`Self::rest`]. `None` if none of its keys is set.
    ///
    /// # Errors
    /// If the section has an unknown key, or a value of the wrong type or out of bounds.
    pub fn take<S: Section>(&mut self) -> Result<Option<S>, SourceError> {
        self.taken.push(S::KEY.to_owned());
        let all = self.merged(Figment::new(), Keys::Except(&[]));
        if !all.contains(S::KEY) {
            return Ok(None);
        }
        let section: S = all
            .extract_inner(S::KEY)
            .map_err(|error| self.unreadable(error))?;
        if let Some((setting, rule)) = section.violation() {
            return Err(self.located(ConfigError::Invalid { setting, rule }));
        }
        self.risks.extend(section.risks());
        Ok(Some(section))
    }

    /// Like [`Self::take`], for several keys that are nested as in the file.
    pub(crate) fn take_nested<T: DeserializeOwned>(
        &mut self,
        keys: &[&str],
    ) -> Result<T, SourceError> {
        let keys: Vec<String> = keys.iter().map(|key| (*key).to_owned()).collect();
        let nested = self.merged(Figment::new(), Keys::Only(&keys)).extract();
        self.taken.extend(keys);
        nested.map_err(|error| self.unreadable(error))
    }

    /// Reads the keys that no layer has taken, over their defaults.
    ///
    /// # Errors
    /// If a key is unknown, or a value is of the wrong type or out of bounds.
    pub fn rest(&self) -> Result<Settings, SourceError> {
        let defaults = Figment::from(Serialized::defaults(Settings {
            tracing: TracingSettings::from_environment(),
            ..Settings::default()
        }));
        let rest = self.merged(defaults, Keys::Except(&self.taken)).extract();
        let mut settings: Settings = rest.map_err(|error| self.unreadable(error))?;
        settings.validate().map_err(|error| self.located(error))?;
        settings.gateway.wallets = settings.wallets;
        settings.gateway.tracing = settings.tracing.clone();
        settings.gateway.video = settings.video.origins();
        Ok(settings)
    }

    /// Whether the file or the environment sets a key such as `cluster.replicas`, even to its default value.
    #[must_use]
    pub fn is_set(&self, key: &str) -> bool {
        self.merged(Figment::new(), Keys::Except(&[])).contains(key)
    }

    /// The keys that are set in the sections taken so far, nested as in the file. It is for reports on the configuration.
    #[must_use]
    pub fn taken_values(&self) -> impl Serialize + use<> {
        let taken = self.merged(Figment::new(), Keys::Only(&self.taken));
        taken.extract::<Dict>().unwrap_or_default()
    }

    /// The [risks](Section::risks) of the sections taken so far.
    #[must_use]
    pub fn risks(&self) -> &[(&'static str, &'static str)] {
        &self.risks
    }

    fn merged(&self, base: Figment, keys: Keys<'_>) -> Figment {
        let sources = self.sources.iter();
        sources.fold(base, |merged, source| merged.merge(Filtered(source, keys)))
    }

    /// The key by which an error names a setting: the one that the operator used.
    fn written_key(&self, key: &str) -> String {
        key_as_configured(key, |key| self.sources.iter().any(|it| it.has(key)))
    }

    fn unreadable(&self, mut error: figment::Error) -> SourceError {
        let key = self.written_key(&error.path.join("."));
        if key != error.path.join(".") {
            error.path = key.split('.').map(str::to_owned).collect();
        }
        SourceError {
            error: ConfigError::Unreadable(Box::new(error)),
            origin: None,
        }
    }

    fn located(&self, mut error: ConfigError) -> SourceError {
        let mut origin = None;
        if let ConfigError::Invalid { setting, .. } = &mut error {
            *setting = self.written_key(setting);
            // A rule may be about several keys, or about one that is missing from its section.
            let first = setting.split([',', ' ']).next();
            let mut keys = std::iter::successors(first, |key| Some(key.rsplit_once('.')?.0));
            origin = keys.find_map(|key| self.origin_of(key, Some(key) == first));
        }
        SourceError { error, origin }
    }

    fn origin_of(&self, key: &str, is_whole: bool) -> Option<String> {
        let source = self.sources.iter().rfind(|source| source.has(key))?;
        let name = key.to_uppercase().replace('.', "__");
        Some(match &source.file {
            Some(path) => path.display().to_string(),
            None if is_whole => format!("{ENVIRONMENT_PREFIX}{name}"),
            None => format!("{ENVIRONMENT_PREFIX}{name}__*"),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, PartialEq, serde::Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Points {
        most: u32,
    }

    impl Section for Points {
        const KEY: &'static str = "payments.points";

        fn violation(&self) -> Option<(String, String)> {
            (self.most > 9).then(|| ("payments.points.most".to_owned(), "below 10".to_owned()))
        }

        fn risks(&self) -> Vec<(&'static str, &'static str)> {
            Vec::from_iter((self.most == 0).then_some(("payments.points.most", "no limit")))
        }
    }

    /// The file is gone when the sections are read.
    fn sources(file: &str, environment: &str) -> (Sources, String) {
        let path = tempfile::NamedTempFile::new().expect("temporary file");
        std::fs::write(&path, file).expect("written");
        let mut sources = Sources::read(Some(path.path())).expect("TOML");
        sources.sources[1] = Source::read(None, &Toml::string(environment)).expect("TOML");
        (sources, path.path().display().to_string())
    }

    #[test]
    fn a_taken_section_is_left_out_of_the_rest() {
        let file = "[payments]
provider_url = 'http://127.0.0.1:7790'
points.most = 5";
        let (mut sources, _) = sources(file, "payments.points.most = 0");
        assert!(sources.rest().is_err());
        assert_eq!(sources.take().expect("valid"), Some(Points { most: 0 }));
        assert!(sources.rest().expect("valid").payments.has_provider());
        assert_eq!(sources.risks(), [("payments.points.most", "no limit")]);
        assert_eq!(Sources::default().take::<Points>().expect("valid"), None);
    }

    #[test]
    fn an_error_names_the_key_and_its_source() {
        let cases = [
            (
                "payments.points.most = 10",
                "",
                "payments.points.most must be below 10 (in FILE)",
            ),
            (
                "payments.points.most = 1",
                "payments.points.most = 10",
                "(in SPACEGRID_PAYMENTS__POINTS__MOST)",
            ),
            (
                "payments.points.most = 'many'",
                "",
                "from FILE TOML file (profile \"default\", key \"payments.points.most\")",
            ),
            (
                "payments.points.mots = 1",
                "",
                "from FILE TOML file (profile \"default\", key \"payments.points.mots\")",
            ),
            (
                "cluster.replicas = 2",
                "",
                "cluster.replicas must be 1, 3, 5 or 7 (in FILE)",
            ),
            ("node.tls_key_file = 'key'", "", "or not at all (in FILE)"),
            (
                "",
                "cluster.heartbeat_interval_ms = 500",
                "(in SPACEGRID_CLUSTER__*)",
            ),
        ];
        for (file, environment, expected) in cases {
            let (mut sources, path) = sources(file, environment);
            let read = sources.take::<Points>().and_then(|_| sources.rest());
            let error = read.expect_err(file).to_string();
            assert!(error.contains(&expected.replace("FILE", &path)), "{error}");
        }
    }
}
