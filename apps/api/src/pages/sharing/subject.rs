//! The entity that a page shows, derived from its URL.

use axum::http::Uri;
use uuid::Uuid;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Subject {
    Event(Uuid),
    Artist(Uuid),
    Auction(Uuid),
    Sale(Uuid),
    /// A sale's ID and a lot number.
    Lot(Uuid, u32),
}

impl Subject {
    /// Returns `None` for a page that shows no shareable entity.
    pub(crate) fn of(uri: &Uri) -> Option<Self> {
        let (kind, id) = uri.path().strip_prefix('/')?.split_once('/')?;
        let id = id.parse().ok()?;
        let mut parameters = uri.query().unwrap_or_default().split('&');
        let lot = parameters.find_map(|pair| pair.strip_prefix("lot=")?.parse().ok());
        match kind {
            "event" => Some(Self::Event(id)),
            "artist" => Some(Self::Artist(id)),
            "auction" => Some(Self::Auction(id)),
            "catalogue" => Some(lot.map_or(Self::Sale(id), |lot| Self::Lot(id, lot))),
            _ => None,
        }
    }

    pub(super) fn address(self) -> String {
        match self {
            Self::Event(id) => format!("/event/{id}"),
            Self::Artist(id) => format!("/artist/{id}"),
            Self::Auction(id) => format!("/auction/{id}"),
            Self::Sale(id) => format!("/catalogue/{id}"),
            Self::Lot(id, lot) => format!("/catalogue/{id}?lot={lot}"),
        }
    }
}
