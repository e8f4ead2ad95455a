//! The unit's commands, queries and their results. Variants are stored by position, so new ones go last.

use serde::{Deserialize, Serialize};

use super::{CompactBid, CompactBidReply, Prepare};
use crate::archive::ended::ArchiveRef;
use crate::auctions::{auction, saleroom};
use crate::common::named::{Named, to_bytes, variant_path};
use crate::domains;
use crate::feature_level::LEVEL_COMPACT_BIDS;
use crate::ids::EventId;
use crate::ticketing::{box_office, origin, waiting_room};

/// A command to one of the domains.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "one variant a domain")]
pub enum Command {
    Auction(auction::Command),
    BoxOffice(box_office::Command),
    WaitingRoom(waiting_room::Command),
    Domain(Named<domains::Issued>),
    Prepare(Box<Prepare>),
    /// See [`Command::of_domain`].
    LotBid(CompactBid),
    /// A hold or a join with the buyer's origin. The reply is that of the box office or the waiting room.
    Buyer(Box<origin::BuyerRequest>),
}

impl Command {
    /// A domain's command, in the shortest form that the feature level has. [`Reply::into_domain`] unwraps its reply.
    #[must_use]
    pub fn of_domain(issued: domains::Issued, feature_level: u16) -> Self {
        match issued.command {
            domains::Command::Saleroom(saleroom::Command::Bid(bid))
                if feature_level >= LEVEL_COMPACT_BIDS && !bid.receipt =>
            {
                Self::LotBid(CompactBid { by: issued.by, bid })
            }
            _ => Self::Domain(Named(issued)),
        }
    }

    /// The inverse of [`Self::of_domain`]; `None` for the commands of the three oldest domains.
    #[must_use]
    pub fn into_domain(self) -> Option<domains::Issued> {
        match self {
            Self::Domain(Named(issued)) => Some(issued),
            Self::LotBid(CompactBid { by, bid }) => Some(domains::Issued {
                by,
                command: bid.into(),
            }),
            _ => None,
        }
    }

    /// The domain and the variant, such as `Auction.PlaceBid`.
    pub(super) fn name(&self) -> String {
        let encoded = match self {
            Self::Domain(Named(issued)) => to_bytes(&issued.command),
            Self::LotBid(_) => return "Saleroom.Bid".to_owned(),
            Self::Buyer(request) => {
                let wanted = to_bytes(&request.wanted).unwrap_or_default();
                return format!("Buyer.{}", variant_path(&wanted));
            }
            _ => to_bytes(self),
        };
        variant_path(&encoded.unwrap_or_default())
    }

    /// The user for whom the command could begin an obligation. A new domain's commands count until they are listed here.
    pub(super) fn obliged_user(&self) -> Option<crate::UserId> {
        use domains::Command::{Acts, Erasure, Handle, Person, Reputation, Units};

        match self {
            Self::Auction(auction::Command::PlaceBid { bidder, .. }) => Some(*bidder),
            Self::LotBid(compact) => Some(compact.by.user),
            Self::Domain(Named(issued)) => match issued.command {
                // The erasure itself needs the first five.
                Acts(_) | Erasure(_) | Handle(_) | Person(_) | Reputation(_) | Units(_) => None,
                _ => Some(issued.by.user),
            },
            // A hold binds nobody before its checkout.
            Self::Auction(_) | Self::BoxOffice(_) | Self::WaitingRoom(_) => None,
            Self::Prepare(_) | Self::Buyer(_) => None,
        }
    }

    pub(super) fn adds_data(&self) -> bool {
        use auction::Command as A;
        use box_office::Command as B;
        use waiting_room::Command as W;

        match self {
            Self::Auction(command) => match command {
                A::CreateItem { .. } | A::CreateAuction { .. } | A::PlaceBid { .. } => true,
                A::Start { .. } | A::Close { .. } | A::Cancel { .. } | A::WithdrawBid { .. } => {
                    false
                }
            },
            // Admission is decided at the hold, so seats that are already held can still be paid for.
            Self::BoxOffice(command) => match command {
                B::CreateEvent { .. }
                | B::CreateDraft { .. }
                | B::HoldSeats { .. }
                | B::HoldBestAvailable { .. }
                | B::Hold { .. } => true,
                B::Confirm { .. } | B::Release { .. } | B::ConfirmPaid { .. } => false,
            },
            Self::WaitingRoom(command) => match command {
                W::Create { .. } | W::Join { .. } => true,
                W::Leave { .. }
                | W::Open { .. }
                | W::Pause { .. }
                | W::Resume { .. }
                | W::SetRate { .. } => false,
            },
            Self::Domain(Named(issued)) => issued.command.adds_data(),
            Self::Prepare(_) => false,
            Self::LotBid(_) | Self::Buyer(_) => true,
        }
    }
}

/// A domain's reply to a command, which may be a rejection.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "one variant a domain")]
pub enum Reply {
    Auction(Result<auction::Reply, auction::Rejection>),
    BoxOffice(Result<box_office::Reply, box_office::Rejection>),
    WaitingRoom(Result<waiting_room::Reply, waiting_room::Rejection>),
    Domain(Named<Result<domains::Done, domains::Rejection>>),
    /// The command's entity is archived.
    Away(ArchiveRef),
    /// The reply to [`Command::Prepare`].
    Preparing,
    /// The reply to an accepted [`Command::LotBid`].
    LotBid(CompactBidReply),
}

impl Reply {
    /// A rejection that commands of all domains can get.
    pub(super) fn rejected(rejection: impl Into<domains::Rejection>) -> Self {
        Self::Domain(Named(Err(rejection.into())))
    }

    /// The result of a [`Command::of_domain`], in either form; `None` for any other reply.
    #[must_use]
    pub fn into_domain(self) -> Option<Result<domains::Done, domains::Rejection>> {
        match self {
            Self::Domain(Named(result)) => Some(result),
            Self::LotBid(CompactBidReply(taken)) => {
                Some(Ok(domains::Done::Saleroom(saleroom::Done::Bid(taken))))
            }
            _ => None,
        }
    }
}

/// A query to one of the domains.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "one variant a domain")]
pub enum Query {
    Auction(auction::Query),
    BoxOffice(box_office::Query),
    WaitingRoom(waiting_room::Query),
    Domain(Named<domains::DomainQuery>),
    /// Waits until the replica has done the work of the event's [`Command::Prepare`]. Since feature level 17.
    Prepared(EventId),
}

/// A domain's response to a query.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "one variant a domain")]
pub enum Answer {
    Auction(auction::Answer),
    BoxOffice(box_office::Answer),
    WaitingRoom(waiting_room::Answer),
    Domain(Named<domains::Answer>),
    /// The query's entity is archived.
    Away(ArchiveRef),
    /// The response to [`Query::Prepared`].
    Prepared,
}
