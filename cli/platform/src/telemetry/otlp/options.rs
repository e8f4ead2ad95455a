//! Combines the section `[tracing]` with OpenTelemetry's environment variables. The section wins.
//!
//! Variables are often set for a whole cluster, so one that is invalid or unsupported gives a warning and stops no process.
//! Warnings never quote a value, which may be a secret.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context as _;
use grid_config::TracingSettings;
use hyper::header::{HeaderMap, HeaderName, HeaderValue};
use percent_encoding::percent_decode_str;

const TRACES_PATH: &str = "/v1/traces";
const EXPORTER_PREFIX: &str = "OTEL_EXPORTER_OTLP_";

// The defaults.
const QUEUE_SPANS: usize = 8_192;
const BATCH_SPANS: usize = 1_024;
const BATCH_PAUSE_MS: usize = 500;
const TIMEOUT_MS: usize = 10_000;

// The limits of the variables.
const SPANS_MAX: usize = 262_144;
const WAIT_MS_MAX: usize = 120_000;

/// The `OTEL_*` variables that have not been read yet.
pub(super) struct Variables {
    unread: BTreeMap<String, String>,
    warnings: Vec<String>,
}

impl Variables {
    /// An empty variable counts as unset.
    pub(super) fn new(all: impl Iterator<Item = (String, String)>) -> Self {
        let unread = all
            .map(|(name, value)| (name, value.trim().to_owned()))
            .filter(|(name, value)| name.starts_with("OTEL_") && !value.is_empty())
            .collect();
        Self {
            unread,
            warnings: Vec::new(),
        }
    }

    fn parsed<T>(
        &mut self,
        name: &str,
        rule: &str,
        parse: impl FnOnce(&str) -> Option<T>,
    ) -> Option<T> {
        let parsed = parse(&self.unread.remove(name)?);
        if parsed.is_none() {
            self.warnings
                .push(format!("{name} is ignored: it must be {rule}"));
        }
        parsed
    }

    fn number(&mut self, name: &str, range: RangeInclusive<usize>) -> Option<usize> {
        let rule = format!("a number from {} to {}", range.start(), range.end());
        self.parsed(name, &rule, |text| {
            text.parse::<usize>()
                .ok()
                .filter(|number| range.contains(number))
        })
    }

    fn choice(&mut self, name: &str, choices: &[&'static str]) -> Option<&'static str> {
        self.parsed(name, &choices.join(" or "), |text| {
            choices
                .iter()
                .copied()
                .find(|choice| choice.eq_ignore_ascii_case(text))
        })
    }

    /// The variable that sets an option of the exporter. The one for traces replaces the general one.
    fn name_of(&mut self, option: &str) -> String {
        let general = format!("{EXPORTER_PREFIX}{option}");
        let specific = format!("{EXPORTER_PREFIX}TRACES_{option}");
        if !self.unread.contains_key(&specific) {
            return general;
        }
        self.unread.remove(&general);
        specific
    }

    fn file(&mut self, option: &str) -> Option<PathBuf> {
        let name = self.name_of(option);
        self.unread.remove(&name).map(PathBuf::from)
    }

    /// `None` if tracing is off.
    fn url(&mut self, settings: &TracingSettings) -> Option<String> {
        let name = self.name_of("ENDPOINT");
        let given = self
            .unread
            .remove(&name)
            .map(|url| match name.contains("TRACES") {
                true => url,
                false => with_path(&url),
            });
        let url = settings
            .otlp_url
            .as_deref()
            .map(with_path)
            .or_else(|| given.clone())?;
        if given.is_some_and(|given| given != url) {
            // The other collector's credentials must not reach this one.
            self.unread
                .retain(|name, _| !name.starts_with(EXPORTER_PREFIX));
            self.warnings.push(format!(
                "{EXPORTER_PREFIX}* are ignored: tracing.otlp_url names another collector"
            ));
        }
        let is_disabled = self.choice("OTEL_SDK_DISABLED", &["true", "false"]) == Some("true");
        if is_disabled || self.choice("OTEL_TRACES_EXPORTER", &["otlp", "none"]) == Some("none") {
            self.warnings
                .push("OTEL_SDK_DISABLED or OTEL_TRACES_EXPORTER turns tracing off".to_owned());
            return None;
        }
        Some(url)
    }

    fn resource(&mut self, instance: &str) -> BTreeMap<String, String> {
        let own = [
            ("service.name", "spacegrid"),
            ("service.version", grid::program_version()),
            ("service.instance.id", instance),
        ];
        let mut resource =
            BTreeMap::from(own.map(|(key, value)| (key.to_owned(), value.to_owned())));
        resource.extend(
            self.parsed("OTEL_RESOURCE_ATTRIBUTES", PAIRS_RULE, pairs)
                .unwrap_or_default(),
        );
        if let Some(name) = self.unread.remove("OTEL_SERVICE_NAME") {
            resource.insert("service.name".to_owned(), name);
        }
        resource
    }

    /// The settings already have the sampler, unless it is invalid or overridden.
    fn check_sampler(&mut self, settings: &TracingSettings) {
        let Some(name) = self.unread.remove("OTEL_TRACES_SAMPLER") else {
            return;
        };
        let argument = self
            .unread
            .remove("OTEL_TRACES_SAMPLER_ARG")
            .unwrap_or_default();
        let sampler = |it: &TracingSettings| (it.sample_one_in, it.parent_based);
        let reason = match TracingSettings::with_sampler(&name, &argument) {
            Some(wanted) if sampler(&wanted) == sampler(settings) => return,
            Some(_) => "tracing.sample_one_in or tracing.parent_based is set",
            None => {
                "it must be always_on, always_off, or traceidratio with 0 to 1; each may start with parentbased_"
            }
        };
        self.warnings
            .push(format!("OTEL_TRACES_SAMPLER is ignored: {reason}"));
    }
}

/// The exporter's effective options. The URL and the headers may hold secrets.
pub(super) struct Options {
    pub(super) url: String,
    headers: HeaderMap,
    headers_file: Option<PathBuf>,
    pub(super) ca_file: Option<PathBuf>,
    pub(super) certificate_file: Option<PathBuf>,
    pub(super) key_file: Option<PathBuf>,
    pub(super) timeout: Duration,
    pub(super) is_compressed: bool,
    pub(super) resource: BTreeMap<String, String>,
    pub(super) queue_spans_max: usize,
    pub(super) batch_spans_max: usize,
    /// How long a batch collects spans, unless it is full.
    pub(super) batch_pause: Duration,
}

impl Options {
    /// Returns `None` if tracing is off, and the warnings to log.
    pub(super) fn read(
        settings: &TracingSettings,
        instance: &str,
        mut variables: Variables,
    ) -> (Option<Self>, Vec<String>) {
        let Some(url) = variables.url(settings) else {
            return (None, variables.warnings);
        };
        let [protocol, headers, timeout, compression] =
            ["PROTOCOL", "HEADERS", "TIMEOUT", "COMPRESSION"]
                .map(|option| variables.name_of(option));
        variables.choice(&protocol, &["http/json"]);
        variables.choice("OTEL_PROPAGATORS", &["tracecontext"]);
        variables.check_sampler(settings);
        let headers: Option<HeaderMap> = variables.parsed(&headers, PAIRS_RULE, |text| {
            pairs(text)?
                .into_iter()
                .map(|(name, value)| header(&name, &value))
                .collect()
        });
        let timeout_ms = match variables.number(&timeout, 0..=WAIT_MS_MAX) {
            // The specification's value for no limit.
            Some(0) => WAIT_MS_MAX,
            given => given.unwrap_or(TIMEOUT_MS),
        };
        let pause_ms = variables.number("OTEL_BSP_SCHEDULE_DELAY", 0..=WAIT_MS_MAX);
        let queue_spans = variables.number("OTEL_BSP_MAX_QUEUE_SIZE", 1..=SPANS_MAX);
        let batch_spans = variables.number("OTEL_BSP_MAX_EXPORT_BATCH_SIZE", 1..=QUEUE_SPANS);
        let options = Self {
            url,
            headers: headers.unwrap_or_default(),
            headers_file: settings.otlp_headers_file.clone(),
            ca_file: variables.file("CERTIFICATE"),
            certificate_file: variables.file("CLIENT_CERTIFICATE"),
            key_file: variables.file("CLIENT_KEY"),
            timeout: Duration::from_millis(timeout_ms as u64),
            is_compressed: variables.choice(&compression, &["gzip", "none"]) == Some("gzip"),
            resource: variables.resource(instance),
            queue_spans_max: queue_spans.unwrap_or(QUEUE_SPANS),
            batch_spans_max: batch_spans.unwrap_or(BATCH_SPANS),
            batch_pause: Duration::from_millis(pause_ms.unwrap_or(BATCH_PAUSE_MS) as u64),
        };
        let Variables {
            unread,
            mut warnings,
        } = variables;
        warnings.extend(unread.keys().map(|name| format!("{name} has no effect")));
        (Some(options), warnings)
    }

    /// The variable's headers, overridden by those that the file has now.
    pub(super) fn read_headers(&self) -> anyhow::Result<HeaderMap> {
        let mut all = self.headers.clone();
        if let Some(file) = &self.headers_file {
            let read = std::fs::read_to_string(file)
                .map_err(anyhow::Error::from)
                .and_then(|text| headers(&text));
            all.extend(read.with_context(|| file.display().to_string())?);
        }
        Ok(all)
    }
}

fn with_path(url: &str) -> String {
    let (base, query) = url.split_at(url.find('?').unwrap_or(url.len()));
    let base = base.trim_end_matches('/');
    let base = base.strip_suffix(TRACES_PATH).unwrap_or(base);
    format!("{base}{TRACES_PATH}{query}")
}

const PAIRS_RULE: &str = "a list such as key=value,other=value, with percent-encoded values";

/// A value may contain `=` and `+`, as Base64 does.
fn pairs(text: &str) -> Option<Vec<(String, String)>> {
    let decoded = |text: &str| {
        Some(
            percent_decode_str(text.trim())
                .decode_utf8()
                .ok()?
                .into_owned(),
        )
    };
    let items = text.split(',').filter(|item| !item.trim().is_empty());
    items
        .map(|item| {
            let (key, value) = item.split_once('=')?;
            decoded(key)
                .filter(|key| !key.is_empty())
                .zip(decoded(value))
        })
        .collect()
}

fn header(name: &str, value: &str) -> Option<(HeaderName, HeaderValue)> {
    let name = HeaderName::try_from(name.trim()).ok()?;
    Some((name, HeaderValue::from_bytes(value.trim().as_bytes()).ok()?))
}

/// Parses lines of `Name: value`. Errors do not quote the text, which holds secrets.
fn headers(text: &str) -> anyhow::Result<HeaderMap> {
    let lines = text
        .trim_start_matches('\u{feff}')
        .lines()
        .map(str::trim)
        .zip(1..);
    lines
        .filter(|(line, _)| !line.is_empty() && !line.starts_with('#'))
        .map(|(line, number)| {
            line.split_once(':')
                .and_then(|(name, value)| header(name, value))
                .with_context(|| format!("line {number} is not of the form `Name: value`"))
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_path_is_added_once() {
        for url in [
            "http://c:4318",
            "http://c:4318/",
            "http://c:4318/v1/traces",
            "http://c:4318/v1/traces/",
        ] {
            assert_eq!(with_path(url), "http://c:4318/v1/traces");
        }
        assert_eq!(
            with_path("https://c/otlp?a=/"),
            "https://c/otlp/v1/traces?a=/"
        );
    }

    #[test]
    fn headers_are_read_as_editors_save_them() {
        let read =
            headers("\u{feff}# keys\r\nAuthorization: Basic YTpi==\r\n\r\n X-Team :a:b \r\n")
                .expect("valid");
        assert_eq!(read["authorization"], "Basic YTpi==");
        assert_eq!(read["x-team"], "a:b");
        let error = headers("a: b\napi-key=secret").expect_err("no colon");
        assert_eq!(error.to_string(), "line 2 is not of the form `Name: value`");
    }
}
