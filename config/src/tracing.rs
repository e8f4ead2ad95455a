//! Distributed tracing: the section `[tracing]`.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

/// Where a process exports spans, and which requests it samples.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct TracingSettings {
    /// A collector's OTLP/HTTP endpoint, such as `http://127.0.0.1:4318`. `/v1/traces` is added unless the URL ends with it.
    /// Default: the endpoint in the `OTEL_*` variables; without one, tracing is off.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub otlp_url: Option<String>,
    /// A file of HTTP headers for the collector, one `Name: value` per line, such as an API key. Default none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub otlp_headers_file: Option<PathBuf>,
    /// Of the requests without a `traceparent`, one in this many is traced. Default 1,000; 0 for none.
    pub sample_one_in: u32,
    /// Whether the `sampled` flag of a `traceparent` decides. Otherwise `sample_one_in` applies to all requests. Default `true`.
    pub parent_based: bool,
    /// The most traces that one gateway starts in a second, including those that clients ask for. Default 100.
    pub traces_per_s_max: u32,
}

impl Default for TracingSettings {
    fn default() -> Self {
        Self {
            otlp_url: None,
            otlp_headers_file: None,
            sample_one_in: 1_000,
            parent_based: true,
            traces_per_s_max: 100,
        }
    }
}

impl TracingSettings {
    /// The defaults, as `OTEL_TRACES_SAMPLER` changes them. The exporter reads the other variables, which may hold secrets.
    pub(crate) fn from_environment() -> Self {
        let read = |name: &str| std::env::var(name).unwrap_or_default();
        Self::with_sampler(
            &read("OTEL_TRACES_SAMPLER"),
            &read("OTEL_TRACES_SAMPLER_ARG"),
        )
        .unwrap_or_default()
    }

    /// The defaults with one of OpenTelemetry's samplers. A ratio is rounded to one in a whole number. `None` for an unknown
    /// sampler or an invalid ratio.
    #[must_use]
    pub fn with_sampler(name: &str, argument: &str) -> Option<Self> {
        let name = name.trim().to_ascii_lowercase();
        let root = name.strip_prefix("parentbased_");
        let ratio: f64 = match (root.unwrap_or(&name), argument.trim()) {
            ("always_on", _) | ("traceidratio", "") => 1.0,
            ("always_off", _) => 0.0,
            ("traceidratio", ratio) => ratio.parse().ok()?,
            _ => return None,
        };
        (0.0..=1.0).contains(&ratio).then(|| Self {
            sample_one_in: if ratio > 0.0 {
                ratio.recip().round() as u32
            } else {
                0
            },
            parent_based: root.is_some(),
            ..Self::default()
        })
    }

    /// The first invalid setting, and the rule that it breaks.
    pub(crate) fn violation(&self) -> Option<(&'static str, String)> {
        let url = self.otlp_url.as_deref()?;
        let host = url.strip_prefix("http://").or(url.strip_prefix("https://"));
        // The URL is not quoted, because it may contain a key.
        let rule = "the URL of an OTLP/HTTP endpoint, such as http://127.0.0.1:4318".to_owned();
        host.is_none_or(str::is_empty)
            .then_some(("tracing.otlp_url", rule))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_standard_samplers_map_to_settings() {
        for (name, argument, expected) in [
            ("always_on", "", Some((1, false))),
            ("ParentBased_Always_Off", "1", Some((0, true))),
            ("parentbased_traceidratio", " 0.05", Some((20, true))),
            ("traceidratio", "", Some((1, false))),
            ("traceidratio", "0", Some((0, false))),
            ("traceidratio", "5", None),
            ("traceidratio", "NaN", None),
            ("jaeger_remote", "", None),
        ] {
            let settings = TracingSettings::with_sampler(name, argument);
            let found = settings.map(|it| (it.sample_one_in, it.parent_based));
            assert_eq!(found, expected, "{name} {argument}");
        }
    }
}
