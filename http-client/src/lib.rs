//! Builds the project's HTTP clients. None of them uses a proxy.
//!
//! [`plain`] is for child processes and the grid's own gateways, and [`gateway_tls`] for gateways with TLS.
//! [`BoundedClient`] is for outside services, which may hang or send
//! responses of any size. Clippy forbids reqwest's own constructors, which panic because no default cryptography is compiled in.

mod bounded;
mod cause;
mod client_certificate;
pub mod tls;
mod verifier;

use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use reqwest::{Client, ClientBuilder};
use rustls::{ClientConfig, RootCertStore};

pub use bounded::{BoundedClient, Limits, SendError};
pub use cause::{cause, find_cause};
pub use verifier::gateway_tls;

/// reqwest's own resolver takes a thread of the blocking pool for every request.
struct SharedLookups;

impl Resolve for SharedLookups {
    fn resolve(&self, name: Name) -> Resolving {
        Box::pin(async move {
            // reqwest fills in the URL's port.
            let found = resolver::resolve(name.as_str(), 0).await?;
            Ok(Box::new(found.into_iter()) as Addrs)
        })
    }
}

/// Starts a client with this TLS configuration.
#[expect(clippy::disallowed_methods, reason = "every client starts here")]
pub fn builder(tls: ClientConfig) -> ClientBuilder {
    Client::builder()
        .no_proxy()
        .dns_resolver(SharedLookups)
        .tls_backend_preconfigured(tls)
}

/// Starts a client for `http://` URLs. It trusts no certificate authority.
pub fn plain_builder() -> ClientBuilder {
    builder(tls::trusting(RootCertStore::empty()).with_no_client_auth())
}

/// A client for `http://` URLs, without a timeout.
pub fn plain() -> Client {
    plain_builder().build().expect("the options are constant")
}
