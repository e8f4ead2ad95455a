//! The gauges that nodes and standalone gateways both compute on each scrape.

use std::fs;
use std::path::PathBuf;

use cli_shared::streams::STDERR;
use grid_config::Settings;
use metrics::{counter, gauge};
use nix::sys::resource::{Resource, getrlimit};

use crate::security::certs;

pub(crate) struct ProcessGauges {
    /// The configured certificate files, each with its label value.
    certificates: Vec<(&'static str, PathBuf)>,
    publish_apps: Box<dyn Fn() + Send + Sync>,
}

impl ProcessGauges {
    pub(crate) fn new(settings: &Settings, publish_apps: Box<dyn Fn() + Send + Sync>) -> Self {
        let files = [
            ("node", &settings.node.tls_certificate_file),
            ("ca", &settings.node.tls_ca_file),
            ("gateway", &settings.gateway.tls.certificate_file),
        ];
        let files = files.into_iter();
        Self {
            certificates: files
                .filter_map(|(label, file)| Some((label, file.clone()?)))
                .collect(),
            publish_apps,
        }
    }

    /// Updates the gauges.
    pub(crate) fn publish(&self) {
        gauge!("grid_build_info", "version" => grid::program_version()).set(1.0);
        counter!("grid_log_lines_dropped_total").absolute(STDERR.dropped_lines());
        let now_s = jiff::Timestamp::now().as_second();
        for (label, file) in &self.certificates {
            // The code that uses a certificate reports it if it is unreadable.
            if let Some(certificate) = certs::first_to_expire(file) {
                gauge!("grid_certificate_seconds", "certificate" => *label)
                    .set((certificate.not_after_s - now_s) as f64);
            }
        }
        (self.publish_apps)();
        if let Ok(open) = fs::read_dir("/proc/self/fd") {
            // One descriptor is the directory listing itself.
            gauge!("process_open_fds").set(open.count().saturating_sub(1) as f64);
        }
        if let Ok((limit, _)) = getrlimit(Resource::RLIMIT_NOFILE) {
            gauge!("process_max_fds").set(limit as f64);
        }
        if let Some(kib) = resident_kib() {
            gauge!("process_resident_memory_bytes").set(kib as f64 * 1_024.0);
        }
    }
}

fn resident_kib() -> Option<u64> {
    let status = fs::read_to_string("/proc/self/status").ok()?;
    let line = status
        .lines()
        .find_map(|line| line.strip_prefix("VmRSS:"))?;
    line.split_whitespace().next()?.parse().ok()
}
