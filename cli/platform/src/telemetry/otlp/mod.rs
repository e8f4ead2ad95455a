//! Exports spans to an OpenTelemetry collector, by OTLP/HTTP with the JSON encoding.
//!
//! Requests never wait for the collector: spans go through a bounded queue, and are dropped and counted when it is full.

mod collector;
mod encoding;
mod exporter;
mod options;
#[cfg(test)]
mod tests;

pub(crate) use exporter::install;
