//! Spacegrid's configuration: one typed struct, filled from defaults, a file, the environment and flags, in that order, and
//! validated once.
//!
//! [`ClusterSettings`] must be equal on all nodes of a grid: nodes compare their [`ClusterSettings::fingerprint`] in the
//! handshake. [`NodeSettings`], [`GatewaySettings`] and [`PumpSettings`] may differ from node to node.
//!
//! Those types are released. A newer setting is a [`Section`] of the crate that uses it, which takes it from the [`Sources`].
//!
//! This crate only reads the file, the environment and secrets. Other crates apply the settings.

mod aliases;
mod backup;
mod branding;
mod edge;
mod error;
mod export;
mod gateway_tls;
mod identity;
mod key_ring;
mod load;
mod mail;
mod objectives;
mod passes;
mod payments;
mod pump;
mod quotas;
mod reloading;
mod secret;
mod services;
mod settings;
mod sources;
mod tracing;
mod video;
mod wallets;
mod webhooks;

pub use backup::BackupSettings;
pub use branding::{BrandingSettings, Colour};
pub use edge::EdgeSettings;
pub use error::ConfigError;
pub use export::ExportSettings;
pub use gateway_tls::GatewayTlsSettings;
pub use identity::{
    DefaultRole, IdentityMode, IdentitySettings, LoginToken, Network, ProtectedRole, TENANT,
    TokenAlgorithm,
};
pub use key_ring::KeyRing;
pub use load::{is_set, load};
pub use mail::MailSettings;
pub use objectives::{ObjectiveSettings, Percent};
pub use passes::{ApplePassSettings, GooglePassSettings, PassSettings};
pub use payments::{PaymentSettings, ReceiptSettings, StripeSettings, YooKassaSettings};
pub use pump::PumpSettings;
pub use quotas::{QuotaLimits, QuotaSettings};
pub use reloading::{Reloading, failed_reloads, read_trimmed};
pub use secret::SharedSecret;
pub use services::ServiceSettings;
pub use settings::{
    ClusterSettings, GatewaySettings, NodeSettings, PARTITIONS_MAX, Settings, WalSync,
    is_gateway_url,
};
pub use sources::{ENVIRONMENT_PREFIX, Section, SourceError, Sources};
pub use tracing::TracingSettings;
pub use video::{VideoOrigins, VideoSettings};
pub use wallets::WalletSettings;
pub use webhooks::WebhookSettings;
