//! Answers queries from the current state.

use grid_core::{Part, Slot};
use uuid::Uuid;

use super::index::AuctionIndex;
use super::messages::{
    Answer, AuctionView, BidView, ItemChoice, ItemView, NewAuction, OwnBidView, Query, Status,
};
use super::space::AuctionDomain;
use super::state::{Auction, Bid, Item};
use crate::common::part::read_part;
use crate::common::signatures::SearchTerm;
use crate::ids::{AuctionId, ItemId, UserId};

#[derive(Clone, Copy)]
struct ListFilter<'a> {
    status: Option<Status>,
    category: Option<&'a str>,
    /// A part of the title.
    text: Option<&'a str>,
}

impl AuctionDomain {
    /// Answers a query, or a part of it: see [`grid_core::Space::query_part`].
    #[must_use]
    pub fn query(&self, query: &Query, before: Option<Part<Answer>>) -> Part<Answer> {
        Part::whole(match query {
            Query::Item { item_id } => {
                Answer::Item(self.item(*item_id).map(|item| self.item_view(item)))
            }
            Query::Auction { auction_id } => {
                let auction = self.auction(*auction_id);
                Answer::Auction(auction.map(|auction| Box::new(auction.to_view())))
            }
            Query::Auctions {
                status,
                category,
                text,
                after,
                limit,
            } => {
                let filter = ListFilter {
                    status: *status,
                    category: category.as_deref(),
                    text: text.as_deref(),
                };
                return self.auctions(filter, *after, *limit, before);
            }
            Query::Bids {
                auction_id,
                before,
                limit,
            } => {
                let auction = self.auction(*auction_id);
                Answer::Bids(auction.map(|auction| auction.bid_history(*before, *limit)))
            }
            Query::BidsOf { bidder, limit } => Answer::BidsOf(self.bids_of(*bidder, *limit)),
            Query::Totals => Answer::Totals {
                auctions: self.index.listed.len() as u64,
                bids: self.index.bids,
            },
            Query::Items { after, limit } => Answer::Items(self.items(*after, *limit)),
        })
    }

    fn item_view(&self, item: &Item) -> ItemView {
        let item_id = item.item.item_id;
        ItemView {
            owner: item.owner,
            item: item.item.clone(),
            active_auction: self.index.unfinished.get(&item_id).copied(),
        }
    }

    fn items(&self, after: Option<ItemId>, limit: usize) -> Vec<ItemView> {
        let position = |item_id: ItemId| (Slot::of(item_id.0), item_id);
        let cursor = after.map(position);
        self.slots
            .iter()
            .filter(|(slot, _)| cursor.is_none_or(|(last, _)| *slot >= last))
            .flat_map(|(_, state)| &state.items)
            .filter(|(item_id, _)| cursor.is_none_or(|cursor| position(**item_id) > cursor))
            .take(limit)
            .map(|(_, item)| self.item_view(item))
            .collect()
    }

    fn auctions(
        &self,
        filter: ListFilter<'_>,
        after: Option<AuctionId>,
        limit: usize,
        before: Option<Part<Answer>>,
    ) -> Part<Answer> {
        let (mut rows, after) = match before {
            Some(Part {
                answer: Answer::Auctions(rows),
                looked_upto: Some(last),
            }) => (rows, Some(AuctionId(Uuid::from_u128(last)))),
            _ => (Vec::new(), after),
        };
        let status = filter.status.map(AuctionIndex::mark_of);
        let mut marks: Vec<SearchTerm> = status.into_iter().collect();
        marks.extend(filter.category.map(SearchTerm::word));
        marks.extend(filter.text.into_iter().flat_map(SearchTerm::of_part));
        let text = filter.text.map(str::to_lowercase);
        let matches = |auction: &&Auction| {
            let terms = &auction.terms;
            filter.status.is_none_or(|status| auction.status == status)
                && filter.category.is_none_or(|name| terms.category == name)
                && text
                    .as_ref()
                    .is_none_or(|text| terms.title.to_lowercase().contains(text))
        };
        let ids = self.index.listed.search(&marks, after);
        let last = read_part(ids, limit, &mut rows, |auction_id, rows| {
            let auction = self.auction(auction_id).filter(matches);
            rows.extend(auction.map(Auction::to_view));
        });
        Part {
            answer: Answer::Auctions(rows),
            looked_upto: last.map(|auction_id| auction_id.0.as_u128()),
        }
    }

    fn bids_of(&self, bidder: UserId, limit: usize) -> Vec<OwnBidView> {
        let newest = self.index.by_bidder.newest(bidder, limit);
        newest
            .filter_map(|(auction_id, position)| {
                let auction = self.auction(auction_id)?;
                Some(OwnBidView {
                    auction_id,
                    currency: auction.terms.currency,
                    status: auction.status,
                    leads: auction.leader == Some(position),
                    bid: auction
                        .bid_view(position as usize, auction.bids.get(position as usize)?)?,
                })
            })
            .collect()
    }
}

impl Auction {
    /// Omits the item's texts and pictures, which clients get by the item's ID.
    fn to_view(&self) -> AuctionView {
        let terms = &self.terms;
        let terms = NewAuction {
            auction_id: terms.auction_id,
            item: ItemChoice::Existing(self.item_id)
                .estimated(terms.item.estimate())
                .detailed(terms.item.details().cloned()),
            title: terms.title.clone(),
            category: terms.category.clone(),
            currency: terms.currency,
            starting_price: terms.starting_price,
            reserve_price: terms.reserve_price,
            increments: terms.increments.clone(),
            start_time: self.start_time,
            end_time: terms.end_time,
            soft_close: terms.soft_close,
            withdrawal: terms.withdrawal,
        };
        let leader = self.leading_bid();
        AuctionView {
            host: self.host,
            item_id: self.item_id,
            status: self.status,
            end_time: self.end_time,
            extensions: self.extensions,
            current_price: self.current_price(),
            minimum_next: self.minimum_next(),
            bids: self.active_bids,
            leader_alias: leader.map(|bid| bid.alias),
            leader: leader.and_then(|bid| self.bidder(bid.alias)),
            reserve_met: terms.reserve_price.map(|_| self.reserve_met()),
            outcome: self.outcome,
            terms,
        }
    }

    fn bid_history(&self, before: Option<u64>, limit: usize) -> Vec<BidView> {
        let count = self.bids.len() as u64;
        // A bid's number is its position plus one, so the positions below `before - 1` are unseen.
        let unseen = before.map_or(count, |before| before.saturating_sub(1).min(count));
        (0..unseen as usize)
            .rev()
            .take(limit)
            .filter_map(|position| self.bid_view(position, self.bids.get(position)?))
            .collect()
    }

    fn bid_view(&self, position: usize, bid: &Bid) -> Option<BidView> {
        Some(BidView {
            number: position as u64 + 1,
            bid_id: bid.bid_id,
            bidder: self.bidder(bid.alias)?,
            alias: bid.alias,
            amount: bid.amount,
            at: bid.at,
            withdrawn: bid.withdrawn,
        })
    }
}
