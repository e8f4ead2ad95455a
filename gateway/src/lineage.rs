//! What clients and operators learn about a grid that is restored or replaced.
//!
//! A *lineage* is a grid with all grids that were restored from it. A client that has the addresses of two sites names the lineage
//! that it wants, so that it follows a takeover, and never uses an unrelated grid.

use std::fmt::Write as _;

use axum::extract::Request;
use axum::http::HeaderValue;
use grid::ServiceStage;
use ring::digest::{SHA256, digest};

use crate::failure::Failure;
use crate::protocol::code::ErrorCode;
use crate::shared::Shared;

pub(crate) const HEADER: &str = "grid-lineage";
/// A browser cannot set headers on a WebSocket.
const PARAMETER: &str = "lineage=";
/// With this value a client only asks for the lineage.
const ANY: &str = "any";

/// A hash, because nodes without TLS admit a peer by the grid's ID.
pub fn lineage_of(grid_id: u128) -> String {
    let hash = digest(&SHA256, &grid_core::restore::lineage(grid_id).to_le_bytes());
    hash.as_ref()
        .iter()
        .take(8)
        .fold(String::new(), |mut text, byte| {
            let _ = write!(text, "{byte:02x}");
            text
        })
}

impl Shared {
    /// The response's header, for a request that has asked for it.
    pub(crate) fn requested_lineage(&self, request: &Request) -> Option<HeaderValue> {
        request
            .headers()
            .get(HEADER)
            .filter(|wanted| *wanted == ANY)?;
        self.lineage.as_str().try_into().ok()
    }

    /// Why the grid serves no client, if it is out of service.
    pub(crate) fn out_of_service(&self) -> Option<&'static str> {
        match self.grid.client.retirement().stage {
            ServiceStage::Serving => None,
            ServiceStage::Retired => Some(
                "this grid is retired, because a restored grid replaces it: use the other site",
            ),
            _ => Some(
                "this grid is out of service while another site takes over: try again, or use that site",
            ),
        }
    }

    /// Rejects a client's request as `unavailable`, which sends the client to its next address.
    pub(crate) fn check_service(&self, request: &Request) -> Result<(), Failure> {
        let path = request.uri().path();
        let is_socket = matches!(path, "/v1/ws" | "/ws");
        if !is_socket && !path.starts_with("/v1/") {
            return Ok(());
        }
        let unavailable = |text| Err(Failure::new(ErrorCode::Unavailable, text));
        if let Some(reason) = self.out_of_service() {
            return unavailable(reason);
        }
        let in_query = || {
            let query = request.uri().query().filter(|_| is_socket)?;
            query.split('&').find_map(|one| one.strip_prefix(PARAMETER))
        };
        let in_header = request
            .headers()
            .get(HEADER)
            .map(|value| value.to_str().unwrap_or_default());
        match in_header.or_else(in_query) {
            Some(wanted) if wanted != ANY && !wanted.trim().eq_ignore_ascii_case(&self.lineage) => {
                unavailable(
                    "this gateway belongs to a grid of another lineage: check the client's addresses",
                )
            }
            _ => Ok(()),
        }
    }
}
