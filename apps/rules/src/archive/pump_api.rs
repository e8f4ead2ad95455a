//! The requests that gateways send to a node's pump for archived entities and pictures, and the responses.
//!
//! Variants are encoded by position, and two builds run together during an upgrade, so add new variants last.
//!
//! Other crates use the `encode` and `decode` methods, which are neither generic nor inlined. Calling the generic codec
//! there would compile the codecs of all queries, answers and replies again.

use grid_core::{CodecError, PartitionId, Timestamp, codec};
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use uuid::Uuid;

use crate::archive::ended::{ArchiveRef, Kind};
use crate::auctions::auction::{AuctionView, OwnBidView, Status};
use crate::auctions::saleroom::{FindLots, FoundLots, ListedSale, OwnSale};
use crate::common::named::Named;
use crate::desk::{OwnRequest, RequestLine};
use crate::ids::UserId;
use crate::ticketing::box_office::{EventView, OwnTicketView};
use crate::ticketing::order::{EventMetadata, Order};
use crate::unit::{Answer, Query, Reply};

/// The most IDs that one [`PumpRequest::Archive`] names.
pub const ARCHIVE_IDS_MAX: usize = 256;

/// A request to a pump.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum PumpRequest {
    /// Runs a query for which the grid returned this pack.
    Query(ArchiveRef, Box<Query>),
    /// Tries an encoded command on a copy of the pack. Returns the rejection, or else reloads the pack.
    TryCommand(ArchiveRef, ByteBuf),
    /// A user's records in archived entities, the latest first.
    UserRecords {
        /// The user.
        person: UserId,
        /// The kind of entity.
        kind: Kind,
        /// The most entities to read.
        limit: u32,
    },
    /// Archived events or auctions, by id.
    List(Listing),
    /// Archives those of the entities that can be archived.
    Archive(Vec<Uuid>),
    /// Stores a picture permanently, unless it exists.
    StorePicture(Box<NewPicture>),
    /// The JPEG of a picture in one size.
    Picture(PictureId, PictureSize),
    /// Archived sales, the latest first. Since feature level 23.
    Sales(SaleListing),
    /// Searches the lots of archived sales. Since feature level 23.
    FindLots(Named<Box<FindLots>>),
    /// From one pump to another.
    Copy(CopyRequest),
}

impl PumpRequest {
    /// Encodes the value for the wire.
    #[inline(never)]
    pub fn encode(&self) -> Result<Vec<u8>, CodecError> {
        codec::encode(self)
    }

    /// Decodes the output of [`Self::encode`].
    ///
    /// # Errors
    /// The bytes are corrupt, or come from a newer build.
    #[inline(never)]
    pub fn decode(bytes: &[u8]) -> Result<Self, CodecError> {
        codec::decode(bytes)
    }
}

/// Identifies a file in which nodes keep new packs until a database backup has them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct CopyId {
    /// The partition of all its packs.
    pub partition: PartitionId,
    /// In milliseconds since the Unix epoch.
    pub created_ms: u64,
    /// In bytes.
    pub length: u64,
    /// Of the whole file.
    pub sha256: [u8; 32],
}

/// A request about the copies of packs on a node's disk.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum CopyRequest {
    /// Stores the next piece of a copy.
    Append {
        /// The file that the piece belongs to.
        copy: CopyId,
        /// In bytes.
        offset: u64,
        /// Empty to query the next offset.
        piece: ByteBuf,
    },
    /// Writes a lost pack to the database again.
    Repair(ArchiveRef),
}

/// The first half of the SHA-256 of the file that was sent.
pub type PictureId = [u8; 16];

/// The sizes in which a picture is kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum PictureSize {
    /// For a page that shows one picture.
    Large,
    /// For lists.
    Small,
}

/// A picture as a gateway has prepared it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct NewPicture {
    /// The ID by which lots refer to the picture.
    pub id: PictureId,
    /// The uploader.
    pub sent_by: UserId,
    /// A JPEG.
    pub large: ByteBuf,
    /// A JPEG.
    pub small: ByteBuf,
}

/// The filter and page of a list of archived events or auctions.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Listing {
    /// Events or auctions.
    pub kind: Kind,
    /// The last ID of the previous page.
    pub after: Option<Uuid>,
    /// The page size.
    pub limit: u32,
    /// Part of an auction's title, or of an event's name, artist or venue, in any case.
    pub text: Option<String>,
    /// Only for auctions.
    pub category: Option<String>,
    /// Only for auctions.
    pub status: Option<Status>,
}

/// The filter and page of a list of archived sales. Discarded drafts are never listed.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct SaleListing {
    /// The sales to include.
    pub scope: SaleScope,
    /// The ID of the last sale of the previous page.
    pub after: Option<Uuid>,
    /// The page size.
    pub limit: u32,
}

/// Selects archived sales.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SaleScope {
    /// All but the invoices of single auctions.
    Public,
    /// All, for a manager.
    All,
    /// The sales that a user runs.
    RunBy {
        /// The user.
        user: UserId,
        /// Whether to include the sales that the user hosts.
        as_host: bool,
        /// Whether to include the sales that name the user as staff.
        as_staff: bool,
    },
}

/// The response to a [`PumpRequest`].
#[derive(Debug, Serialize, Deserialize)]
pub enum PumpResponse {
    /// The answer that the grid would have given.
    Answer(Box<Answer>),
    /// The reply that the grid would have given, for a command that changes nothing.
    Rejection(Box<Reply>),
    /// The entity is reloaded: send the command again.
    Reloaded,
    /// One entry for each pack.
    UserRecords(Vec<Named<UserRecords>>),
    /// A page.
    Page(Vec<Named<ArchiveEntry>>),
    /// The entities that stay in memory, each with the reason. The others are archived.
    NotArchived(Vec<(Uuid, String)>),
    /// The database is unreachable or overloaded: try again later.
    Unavailable,
    /// The database has no such pack, or it was altered, or encrypted with another key. An operator must restore it.
    Lost,
    /// The picture or pack is committed.
    Stored,
    /// A JPEG, or `None` if the database has no such picture.
    Picture(Option<ByteBuf>),
    /// Search results, to be merged with those of the partitions.
    Lots(Named<FoundLots>),
    /// The offset of a copy's next piece, or the reason why the node cannot store the copy.
    Appended(Result<u64, String>),
}

impl PumpResponse {
    /// Encodes the value for the wire.
    #[inline(never)]
    pub fn encode(&self) -> Result<Vec<u8>, CodecError> {
        codec::encode(self)
    }

    /// Decodes the output of [`Self::encode`].
    ///
    /// # Errors
    /// The bytes are corrupt, or come from a newer build.
    #[inline(never)]
    pub fn decode(bytes: &[u8]) -> Result<Self, CodecError> {
        codec::decode(bytes)
    }
}

/// A user's part of one pack. It is stored with field names.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserRecords {
    /// The tickets that were valid when the event was archived.
    pub tickets: Vec<OwnTicketView>,
    /// The newest first.
    pub orders: Vec<Order>,
    /// The newest first.
    pub bids: Vec<OwnBidView>,
    /// The user's paddle, lots and invoices in a sale.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sale: Option<Box<OwnSale>>,
    /// The newest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub requests: Vec<OwnRequest>,
}

impl UserRecords {
    /// Encodes the value for storage in SQL, with field names.
    #[inline(never)]
    pub fn encode(self) -> Result<Vec<u8>, CodecError> {
        codec::encode(&Named(self))
    }

    /// Decodes the output of [`Self::encode`].
    ///
    /// # Errors
    /// The bytes are corrupt, or come from a newer build.
    #[inline(never)]
    pub fn decode(bytes: &[u8]) -> Result<Self, CodecError> {
        codec::decode::<Named<Self>>(bytes).map(|named| named.0)
    }
}

/// A pack's summary for lists. It is stored with field names.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "each variant is documented by its type")]
pub enum ArchiveEntry {
    Event(Box<EventView>, EventMetadata),
    Auction(Box<AuctionView>),
    Sale(Box<ListedSale>),
    Requests(Vec<RequestLine>),
}

impl ArchiveEntry {
    /// Encodes the value for storage in SQL, with field names.
    #[inline(never)]
    pub fn encode(self) -> Result<Vec<u8>, CodecError> {
        codec::encode(&Named(self))
    }

    /// Decodes the output of [`Self::encode`].
    ///
    /// # Errors
    /// The bytes are corrupt, or come from a newer build.
    #[inline(never)]
    pub fn decode(bytes: &[u8]) -> Result<Self, CodecError> {
        codec::decode::<Named<Self>>(bytes).map(|named| named.0)
    }

    /// The kind, and the time by which users' lists are ordered: an event's start, the last request's filing, or else the end.
    #[must_use]
    pub fn kind_and_end(&self) -> (Kind, Timestamp) {
        match self {
            Self::Event(event, _) => (Kind::Event, event.starts_at),
            Self::Auction(auction) => (Kind::Auction, auction.end_time),
            Self::Sale(sale) => (Kind::Sale, sale.head.last_end.0),
            Self::Requests(lines) => (
                Kind::Requests,
                lines
                    .last()
                    .map_or(Timestamp::ZERO, |line| line.request.filed_at.0),
            ),
        }
    }
}
