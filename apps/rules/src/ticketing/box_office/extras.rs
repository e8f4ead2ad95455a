//! The parts of an event beyond its positionally encoded fields.

use std::collections::BTreeMap;
use std::sync::Arc;

use grid_core::CowVec;
use serde::de::Error as _;
use serde::ser::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_bytes::ByteBuf;
use uuid::Uuid;

use super::messages::SeatIndex;
use crate::common::named::{from_bytes, is_default, to_bytes};
use crate::ids::UserId;
use crate::moment::Moment;
use crate::ticketing::show::settings::{IssuedInvoice, ShowSettings};

/// An event's first field, stored as bytes: the 16 bytes of the host's ID, which is all that older events have, followed by
/// the extras, encoded by field name.
#[derive(Clone, Debug)]
pub(super) struct HostAndExtras {
    pub(super) host: UserId,
    /// Present for events created or edited since [`crate::LEVEL_HALLS`].
    pub(super) extras: Option<Box<Extras>>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Extras {
    #[serde(rename = "file")]
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) settings: Arc<ShowSettings>,
    /// The price of each seat's latest hold. Empty as long as only the list prices have ever applied.
    #[serde(default, skip_serializing_if = "CowVec::is_empty")]
    pub(super) agreed: CowVec<AgreedPrice>,
    /// Indexed by invoice number minus one.
    #[serde(default, skip_serializing_if = "CowVec::is_empty")]
    pub(super) invoices: CowVec<IssuedInvoice>,
    /// How many of the oldest invoices have lost their recipients.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) erased_invoices: usize,
    /// When the next recipients are erased. Since [`crate::LEVEL_REPAIRS`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) erase_at: Option<Moment>,
    /// The buyers of the tickets that were transferred since [`crate::LEVEL_ORDER_TERMS`], by seat. At most one entry per sold seat.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) original_buyers: Arc<BTreeMap<SeatIndex, UserId>>,
}

/// The agreed price of a held or sold seat, in minor units.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "(i64, i64, u16, u16)", into = "(i64, i64, u16, u16)")]
pub(super) struct AgreedPrice {
    /// The public price at the time of the hold.
    pub(super) full: i64,
    /// The price after group and code discounts.
    pub(super) price: i64,
    /// See [`ShowSettings::number_of`]; 0 for none.
    pub(super) group: u16,
    pub(super) code: u16,
}

impl AgreedPrice {
    pub(super) const fn at(price: i64) -> Self {
        Self {
            full: price,
            price,
            group: 0,
            code: 0,
        }
    }
}

impl From<(i64, i64, u16, u16)> for AgreedPrice {
    fn from((full, price, group, code): (i64, i64, u16, u16)) -> Self {
        Self {
            full,
            price,
            group,
            code,
        }
    }
}

impl From<AgreedPrice> for (i64, i64, u16, u16) {
    fn from(agreed: AgreedPrice) -> Self {
        (agreed.full, agreed.price, agreed.group, agreed.code)
    }
}

impl Serialize for HostAndExtras {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut bytes = self.host.0.as_bytes().to_vec();
        if let Some(extras) = &self.extras {
            bytes.extend(to_bytes(extras).map_err(S::Error::custom)?);
        }
        serializer.serialize_bytes(&bytes)
    }
}

impl<'de> Deserialize<'de> for HostAndExtras {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let bytes = ByteBuf::deserialize(deserializer)?;
        let (host, rest) = bytes
            .split_first_chunk()
            .ok_or_else(|| D::Error::custom("an event without a host"))?;
        let extras = (!rest.is_empty()).then(|| from_bytes(rest));
        Ok(Self {
            host: UserId(Uuid::from_bytes(*host)),
            extras: extras.transpose().map_err(D::Error::custom)?,
        })
    }
}
