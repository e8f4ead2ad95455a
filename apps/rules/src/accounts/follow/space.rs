//! The space of followers, and the schedule of their notifications.

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::messages::{
    Follow, Followed, HOLD_REMINDER_MS, LOT_REMINDER_MS, OUTBID_PAUSE_MS, Rejection,
};
use crate::accounts::person::messages::{Mail, MailKind, Notice};
use crate::auctions::auction::{self, AuctionDomain, BidderStatus, Status};
use crate::common::named::is_default;
use crate::common::timed::{DeadlineMap, HasDeadline, Key, timed_domain};
use crate::feature_level::LEVEL_BUDGETS;
use crate::ids::{Actor, AuctionId, EventId, HoldId, UserId};
use crate::messages::{Context, write};
use crate::ticketing::on_sale::OnSales;
use crate::ticketing::order::OrderDomain;

/// The period over which the notifications of one lot's followers are spread, in ms.
const JITTER_MS: u64 = 4_000;
/// The retry delay of a notification when the queue of cross-partition messages is full, in ms.
const RETRY_DELAY_MS: u64 = 1_000;
/// How long a hold's reminder waits for an entry, in ms. Every hold has one, and most find the hold paid.
const REMINDER_SLACK_MS: u64 = 1_000;
/// The batch size for scheduling followers after an auction is ended by hand.
const WAKE_BATCH_SIZE: usize = 1_000;
/// The cost of scheduling one follower, in steps of the work budget.
const WAKING_STEPS: u64 = 200;

/// Keyed by auction and user ID, or by event and hold ID.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Follower {
    due: Timestamp,
    /// The buyer of a followed hold.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    buyer: Option<UserId>,
    #[serde(default, skip_serializing_if = "is_default")]
    knows_end_is_near: bool,
    /// Whether an outbid notification is pending.
    #[serde(default, skip_serializing_if = "is_default")]
    is_outbid: bool,
    /// The earliest time of the next outbid notification.
    #[serde(default, skip_serializing_if = "is_default")]
    quiet_until: Timestamp,
    /// Whether the followers from this one on are still to be woken, after the auction was ended by hand.
    #[serde(default, skip_serializing_if = "is_default")]
    wakes_rest: bool,
}

impl HasDeadline for Follower {
    fn due(&self) -> Option<Timestamp> {
        Some(self.due)
    }
}

impl Follower {
    fn at(due: Timestamp) -> Self {
        Self {
            due,
            buyer: None,
            knows_end_is_near: false,
            is_outbid: false,
            quiet_until: Timestamp::ZERO,
            wakes_rest: false,
        }
    }

    /// The notification that is due about an unfinished lot, if any. Records it as sent, and schedules the next check.
    fn next_notification(
        &mut self,
        lot: &BidderStatus,
        user: UserId,
        now: Timestamp,
    ) -> Option<MailKind> {
        let end = lot.end_time + jitter_ms(user);
        self.is_outbid &= lot.is_outbid;
        let mut notification = None;
        if self.is_outbid && self.quiet_until <= now {
            (self.is_outbid, self.quiet_until) = (false, now + OUTBID_PAUSE_MS);
            notification = Some(MailKind::Outbid);
        } else if !self.knows_end_is_near && end - LOT_REMINDER_MS <= now {
            self.knows_end_is_near = true;
            notification = Some(MailKind::LotEnding);
        }
        let soon = (!self.knows_end_is_near).then(|| end - LOT_REMINDER_MS);
        let outbid = self.is_outbid.then_some(self.quiet_until);
        let first = soon.into_iter().chain(outbid).fold(end, Timestamp::min);
        self.due = first.max(now + 1);
        notification
    }
}

fn jitter_ms(user: UserId) -> u64 {
    user.0.as_u64_pair().1 % JITTER_MS
}

fn is_over(lot: &BidderStatus) -> bool {
    matches!(lot.status, Status::Ended | Status::Cancelled)
}

/// All followers of a partition.
#[derive(Debug, Default)]
pub struct FollowDomain {
    followers: DeadlineMap<Follower>,
}

timed_domain!(FollowDomain.followers);

impl FollowDomain {
    /// When the earliest deadline needs a tick.
    pub(crate) fn next_tick(&self) -> Option<Timestamp> {
        let (_, follower) = self.followers.first_due()?;
        Some(follower.due + follower.buyer.map_or(0, |_| REMINDER_SLACK_MS))
    }

    /// Starts or stops following.
    ///
    /// # Errors
    /// A rejection, which changes nothing.
    pub(crate) fn apply(
        &mut self,
        context: Context,
        Actor { user, .. }: Actor,
        request: Follow,
        auctions: &mut AuctionDomain,
        sales: &mut OnSales,
        orders: &mut OrderDomain,
    ) -> Result<Followed, Rejection> {
        let now = context.now();
        let (key, follower) = match (request.auction_id, request.event_id, request.hold_id) {
            (Some(auction_id), None, None) => {
                let lot = auctions.bidder_status(auction_id, user);
                let lot = lot.filter(|lot| !is_over(lot));
                let lot = lot.ok_or(Rejection::NotFound {})?;
                let mut follower = Follower::at(now);
                // Skips the reminder if the lot is already about to end.
                follower.next_notification(&lot, user, now);
                ((auction_id.0, user.0), follower)
            }
            (None, Some(event_id), Some(hold_id)) => {
                let end = orders.payment_deadline(sales, (event_id, hold_id), user, now);
                let end = end.ok_or(Rejection::NotFound {})?;
                let follower = Follower {
                    buyer: Some(user),
                    ..Follower::at(end - HOLD_REMINDER_MS)
                };
                ((event_id.0, hold_id.0), follower)
            }
            _ => return Err(Rejection::Unclear {}),
        };
        if request.stop {
            self.followers.remove(key);
        } else if self.followers.get(key).is_none() && now < follower.due {
            self.followers.put(key, follower);
        }
        Ok(Followed {})
    }

    /// Applies an auction's command, and schedules the notifications of the affected followers.
    pub(crate) fn watch(
        &mut self,
        context: Context,
        auctions: &mut AuctionDomain,
        command: auction::Command,
    ) -> Result<auction::Reply, auction::Rejection> {
        use auction::Command::{Cancel, Close, PlaceBid};

        let now = context.now();
        match command {
            _ if self.followers.due.is_empty() => auctions.apply(context, command),
            PlaceBid { auction_id, .. } => {
                let leader = auctions.leader(auction_id);
                let reply = auctions.apply(context, command)?;
                if let Some(leader) = leader {
                    self.mark_outbid((auction_id.0, leader.0), now);
                }
                Ok(reply)
            }
            Close { auction_id, .. } | Cancel { auction_id, .. } => {
                let reply = auctions.apply(context, command)?;
                self.wake(context, (auction_id.0, Uuid::nil()));
                Ok(reply)
            }
            command => auctions.apply(context, command),
        }
    }

    /// Schedules the notifications of an auction's followers from `first` on. The first one that does not fit into this batch
    /// continues with the rest.
    fn wake(&mut self, context: Context, first: Key) {
        let limit = match context.feature_level() >= LEVEL_BUDGETS {
            true => WAKE_BATCH_SIZE,
            false => usize::MAX,
        };
        let keys = self.followers.keys_from(first, limit.saturating_add(1));
        context.spend(keys.len() as u64 * WAKING_STEPS);
        for (index, key) in keys.into_iter().enumerate() {
            let follower = match index < limit {
                true => Follower::at(context.now() + jitter_ms(UserId(key.1))),
                false => Follower {
                    wakes_rest: true,
                    ..Follower::at(context.now())
                },
            };
            self.followers.put(key, follower);
        }
    }

    fn mark_outbid(&mut self, key: Key, now: Timestamp) {
        if let Some(mut follower) = self.followers.get(key).cloned() {
            follower.is_outbid = true;
            follower.due = follower.due.min(follower.quiet_until.max(now));
            self.followers.put(key, follower);
        }
    }

    /// Notifies the follower with the earliest deadline.
    pub(crate) fn fire_next(
        &mut self,
        context: Context,
        auctions: &mut AuctionDomain,
        sales: &mut OnSales,
        orders: &mut OrderDomain,
    ) {
        let Some((key, mut follower)) = self.followers.first_due() else {
            return;
        };
        if follower.wakes_rest {
            return self.wake(context, key);
        }
        let now = context.now();
        if !context.may_request() {
            follower.due = now + RETRY_DELAY_MS;
            return self.followers.put(key, follower);
        }
        self.followers.remove(key);
        let (user, mail) = match follower.buyer {
            Some(buyer) => (
                buyer,
                self.hold_mail((sales, orders), (key, follower), buyer, now),
            ),
            None => (UserId(key.1), self.lot_mail(auctions, (key, follower), now)),
        };
        if let Some(mail) = mail {
            write(context, (key.0, user.0), Notice::Tell(mail));
        }
    }

    fn lot_mail(
        &mut self,
        auctions: &AuctionDomain,
        (key, mut follower): (Key, Follower),
        now: Timestamp,
    ) -> Option<Mail> {
        let user = UserId(key.1);
        let lot = auctions.bidder_status(AuctionId(key.0), user)?;
        let kind = match is_over(&lot) {
            true if lot.has_won => MailKind::Won,
            true => lot.has_bid.then_some(MailKind::Lost)?,
            false => {
                let notification = follower.next_notification(&lot, user, now);
                self.followers.put(key, follower);
                notification?
            }
        };
        Some(Mail {
            about: Some(key.0),
            money: lot.price.filter(|_| lot.status != Status::Cancelled),
            title: Some(lot.title),
            ..Mail::of(kind)
        })
    }

    fn hold_mail(
        &mut self,
        (sales, orders): (&OnSales, &OrderDomain),
        (key, mut follower): (Key, Follower),
        buyer: UserId,
        now: Timestamp,
    ) -> Option<Mail> {
        let (event_id, hold_id) = (EventId(key.0), HoldId(key.1));
        let end = orders.payment_deadline(sales, (event_id, hold_id), buyer, now)?;
        // A check-out has extended the hold.
        follower.due = end - HOLD_REMINDER_MS;
        if now < follower.due {
            self.followers.put(key, follower);
            return None;
        }
        Some(Mail {
            event_id: Some(event_id),
            order_id: Some(hold_id),
            ..Mail::of(MailKind::HoldEnding)
        })
    }
}
