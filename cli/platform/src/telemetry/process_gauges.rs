//! The gauges that nodes and standalone gateways both compute on each scrape.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use cli_shared::streams::STDERR;
use grid_config::Settings;
use metrics::{counter, gauge};
use nix::sys::resource::{Resource, getrlimit};

use crate::security::certs;

#[derive(Debug)]
pub(crate) struct ProcessGauges {
    /// The configured certificate files, each with its label value.
    certificates: Vec<(&'static str, PathBuf)>,
    /// The folder that buffers purchase records until they are written to the database.
    purchases: PathBuf,
    pub(super) has_apps: bool,
}

impl ProcessGauges {
    pub(crate) fn new(settings: &Settings, purchases: PathBuf) -> Self {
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
            purchases,
            has_apps: settings.cluster.apps,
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
        if self.has_apps {
            let (files, bytes) = size(&self.purchases).unwrap_or_default();
            gauge!("grid_purchase_log_files").set(files as f64);
            gauge!("grid_purchase_log_bytes").set(bytes as f64);
        }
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

/// The number of files in a folder, and their total size in bytes.
fn size(folder: &Path) -> io::Result<(u64, u64)> {
    let (mut files, mut bytes) = (0, 0);
    for file in fs::read_dir(folder)? {
        // The file may have been written to the database and deleted meanwhile.
        if let Ok(metadata) = file?.metadata() {
            files += 1;
            bytes += metadata.len();
        }
    }
    Ok((files, bytes))
}

fn resident_kib() -> Option<u64> {
    let status = fs::read_to_string("/proc/self/status").ok()?;
    let line = status
        .lines()
        .find_map(|line| line.strip_prefix("VmRSS:"))?;
    line.split_whitespace().next()?.parse().ok()
}
