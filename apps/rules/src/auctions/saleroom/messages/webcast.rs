//! The parts of a live sale beside the bidding: the auctioneer's messages, the stream's address, and the hashes of recordings.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::live::first_ring;
use crate::moment::Moment;
use crate::money::Money;

/// Show a message from the auctioneer to a ring's watchers. For the sale's staff.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Announce {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The ring's number, from 1.
    #[serde(default = "first_ring")]
    pub ring: u32,
    /// One line of at most 300 bytes. It replaces the previous message. Without it, that message is removed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
}

/// Show an external video stream in a ring, in place of the media server's. For the sale's staff.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetStream {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The ring's number, from 1.
    #[serde(default = "first_ring")]
    pub ring: u32,
    /// The `https` address of an HLS playlist (`.m3u8`) or of an embeddable player. Without it, the external stream is removed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
}

/// A message from the auctioneer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Announcement {
    /// The message.
    pub text: String,
    /// When it was sent.
    pub at: Moment,
}

/// The first online bid that would have been accepted, had it arrived before the hammer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LateBid {
    /// The lot's number in the sale, from 1; not its catalogue label.
    pub lot: u32,
    /// The bidder's paddle.
    pub paddle: u32,
    /// The ask at the hammer.
    pub amount: Money,
    /// The time from the hammer to the bid's arrival at the gateway, in ms. 0 if the bid arrived first, but was logged later.
    pub after_ms: u64,
}

/// The notices that a ring shows beside its current lot.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RingNotices {
    /// The auctioneer's latest message.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message: Option<Announcement>,
    /// The address of an external stream.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stream_url: Option<String>,
    /// A bid that fell with the latest hammer, until the clerk opens or reopens a lot.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub late_bid: Option<LateBid>,
}

/// A ring's notices have changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RingChanged {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The ring's number, from 1.
    pub ring: u32,
    /// All notices after the change.
    pub notices: RingNotices,
}

/// Write the hash of a finished recording file to the audit trail. `grid video` sends it, as a manager.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Recording {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The ring's number, from 1.
    pub ring: u32,
    /// The file's name, without a folder.
    pub file: String,
    /// The time of its first frame, by the media server's clock.
    pub started_at: Moment,
    /// When the file was last written.
    pub ended_at: Moment,
    /// The file's size.
    pub bytes: u64,
    /// The file's SHA-256, as 64 lower-case hexadecimal digits.
    pub sha256: String,
}
