//! Selects the change events of a sale that a dispute about one lot needs.
//!
//! A proof reveals its whole change event. So the sale's terms, invoices, settlements and most corrections are left out: they name
//! commissions, buyers and other lots.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use app_rules::auctions::saleroom::{
    Change, CorrectionKind, LivePhase, LotEvent, LotState, LotStep, NewLot, PaddleKind, Recording,
    TreeHash, label_key,
};
use cli_shared::failure::Failure;
use data_pump::history::HistoryError;
use data_pump::pump::ChangePosition;
use grid_core::Timestamp;
use uuid::Uuid;

use crate::replay::of_sale;

/// The clip includes this much time before a lot is opened and after it is closed, in ms.
const MARGIN_MS: u64 = 10_000;

/// A time during which the lot was its ring's current lot.
#[derive(Clone, Copy, Debug)]
pub(super) struct Span {
    pub(super) ring: u32,
    pub(super) from: Timestamp,
    /// For a lot that is still open, the time of the sale's latest change.
    pub(super) to: Timestamp,
    pub(super) ends_with_hammer: bool,
}

impl Span {
    fn is_near(&self, ring: u32, from: Timestamp, to: Timestamp) -> bool {
        self.ring == ring && from <= self.to + MARGIN_MS && self.from <= to + MARGIN_MS
    }
}

#[derive(Debug)]
pub(super) struct Selection {
    sale_id: Uuid,
    lot: u32,
    /// The latest catalogue entry.
    pub(super) about: NewLot,
    /// The changes to prove, in log order.
    pub(super) places: Vec<ChangePosition>,
    pub(super) spans: Vec<Span>,
    /// The logged segments of the clip, in log order.
    pub(super) segments: Vec<Recording>,
    /// Whether the lot's sale has receipts and seals.
    pub(super) has_receipts: bool,
    /// `None` without a seal.
    pub(super) sealed: Option<SealedBids>,
}

/// The commitments of a lot's latest seal. Its root covers them, so they need no proofs.
#[derive(Debug)]
pub(super) struct SealedBids {
    /// Fewer than `size` if the database has lost some.
    pub(super) commitments: Vec<TreeHash>,
    pub(super) size: u64,
}

struct LoggedChange {
    place: ChangePosition,
    at: Timestamp,
    change: Change,
}

/// Reads the sale's changes that `is_wanted` accepts, and the time of its latest change.
async fn read_sale(
    url: &str,
    sale_id: Uuid,
    is_wanted: impl Fn(&Change) -> bool,
) -> Result<(Vec<LoggedChange>, Timestamp), Failure> {
    let unreadable =
        |error: HistoryError| Failure::Database(format!("the history cannot be read: {error}"));
    let history = app_sql::history::open(url, sale_id).await;
    let history = history.map_err(unreadable)?.ok_or_else(|| {
        not_found(&format!(
            "the database has no sale {sale_id}; the pump may not have written it yet"
        ))
    })?;
    let partition = history.extent().partition.0;
    let (mut wanted, mut latest) = (Vec::new(), Timestamp::default());
    let reading = history.read(app_sql::decode_change, |stored| {
        latest = stored.at;
        if let Some(change) = of_sale(&stored.change).filter(|change| is_wanted(change)) {
            wanted.push(LoggedChange {
                place: ChangePosition {
                    partition,
                    log_index: stored.index,
                    seq: stored.seq,
                },
                at: stored.at,
                change: change.clone(),
            });
        }
        ControlFlow::Continue(())
    });
    reading.await.map_err(unreadable)?;
    Ok((wanted, latest))
}

fn not_found(message: &str) -> Failure {
    Failure::refused("not_found", message)
}

fn no_lot(name: &str) -> Failure {
    not_found(&format!(
        "this database has no history of the sale's lot {name}: check the number. The history ends after \
         pump.retention_changes_days, and a database that was empty at a restore lacks it: name the old one with --database-url"
    ))
}

/// The number of the lot that was listed last under a label.
pub(super) async fn find_lot_by_label(
    url: &str,
    sale_id: Uuid,
    label: &str,
) -> Result<u32, Failure> {
    let key = label_key(label);
    let lot_of = |change: &Change| match change {
        Change::Listed(listed) if label_key(&listed.about.label) == key => Some(listed.lot),
        _ => None,
    };
    let (listed, _) = read_sale(url, sale_id, |change| lot_of(change).is_some()).await?;
    let lot = listed.last().and_then(|logged| lot_of(&logged.change));
    lot.ok_or_else(|| no_lot(label))
}

fn steps(history: &[LoggedChange]) -> impl Iterator<Item = (Timestamp, &LotStep)> {
    history.iter().filter_map(|logged| match &logged.change {
        Change::Step(step) => Some((logged.at, step)),
        _ => None,
    })
}

fn spans(history: &[LoggedChange], latest: Timestamp) -> Vec<Span> {
    let (mut spans, mut open) = (Vec::new(), None::<Span>);
    for (at, step) in steps(history) {
        let is_closed = |phase| matches!(phase, LivePhase::Waiting | LivePhase::Closed);
        match step.now.live.filter(|live| !is_closed(live.phase)) {
            Some(live) => {
                open.get_or_insert(Span {
                    ring: live.ring,
                    from: at,
                    to: latest,
                    ends_with_hammer: false,
                });
            }
            None => spans.extend(open.take().map(|span| Span {
                to: at,
                ends_with_hammer: step.event == LotEvent::Ended,
                ..span
            })),
        }
    }
    spans.extend(open);
    spans
}

fn sealed_bids(history: &[LoggedChange]) -> Option<SealedBids> {
    let (mut commitments, mut latest) = (Vec::new(), None);
    for logged in history {
        match &logged.change {
            Change::Committed(batch) if batch.first <= commitments.len() as u64 => {
                commitments.truncate(batch.first as usize);
                commitments.extend(&batch.commitments);
            }
            Change::Sealed(seal) => latest = Some(seal.size),
            _ => {}
        }
    }
    // Later commitments belong to a reopened lot.
    let size = latest?;
    commitments.truncate(size as usize);
    Some(SealedBids { commitments, size })
}

impl Selection {
    /// `paddles` are those whose registrations the operator has chosen to reveal.
    pub(super) async fn read(
        url: &str,
        (sale_id, lot): (Uuid, u32),
        paddles: &[u32],
    ) -> Result<Self, Failure> {
        let is_candidate = |change: &Change| match change {
            Change::Listed(listed) => listed.lot == lot,
            Change::Opened(status) => status.now.lot == lot,
            Change::Step(step) => step.now.lot == lot,
            Change::Clerk(acted) => acted.lot == Some(lot),
            Change::LiveBid(bid) => bid.lot == lot,
            Change::Committed(batch) => batch.lot == lot,
            Change::Sealed(seal) => seal.lot == lot,
            Change::Paddle(it) => it.kind == PaddleKind::Room || paddles.contains(&it.paddle),
            Change::Ring(ring) => ring.notices.late_bid.is_none_or(|late| late.lot == lot),
            Change::Recorded(_) => true,
            Change::Corrected(entry) => match entry.kind {
                CorrectionKind::PaddleNumber | CorrectionKind::EarlyInvoice => true,
                _ => entry.lot() == Some(lot) && entry.paddle.is_some(),
            },
            _ => false,
        };
        let (mut history, latest) = read_sale(url, sale_id, is_candidate).await?;
        let (spans, sealed) = (spans(&history, latest), sealed_bids(&history));
        let is_near = |ring, from, to| spans.iter().any(|span| span.is_near(ring, from, to));
        let bidders: BTreeSet<u32> = steps(&history).filter_map(|(_, it)| it.paddle).collect();
        let sold = steps(&history).filter(|(_, it)| it.now.state == LotState::Sold);
        let buyers: BTreeSet<u32> = sold.filter_map(|(_, it)| it.now.leader).collect();
        history.retain(|LoggedChange { at, change, .. }| match change {
            Change::Corrected(entry) if entry.lot().is_none() => entry.paddle.is_some_and(|it| {
                buyers.contains(&it)
                    || (entry.kind == CorrectionKind::PaddleNumber && bidders.contains(&it))
            }),
            Change::Paddle(it) => paddles.contains(&it.paddle) || bidders.contains(&it.paddle),
            Change::Ring(ring) => {
                let message = ring.notices.message.as_ref();
                message.is_some_and(|message| message.at.0 == *at) && is_near(ring.ring, *at, *at)
            }
            Change::Recorded(it) => is_near(it.ring, it.started_at.0, it.ended_at.0),
            Change::Committed(_) => false,
            _ => true,
        });
        let places = history.iter().map(|logged| logged.place).collect();
        let (mut entry, mut segments, mut unknown) = (None, Vec::new(), paddles.to_vec());
        for logged in history {
            match logged.change {
                Change::Listed(listed) => entry = Some(listed),
                Change::Recorded(segment) => segments.push(*segment),
                Change::Paddle(known) => unknown.retain(|paddle| *paddle != known.paddle),
                _ => {}
            }
        }
        let entry = entry.ok_or_else(|| no_lot(&lot.to_string()))?;
        if let Some(paddle) = unknown.first() {
            return Err(not_found(&format!("the sale has no paddle {paddle}")));
        }
        Ok(Self {
            sale_id,
            lot,
            has_receipts: entry.has_receipts,
            about: entry.about,
            sealed,
            places,
            spans,
            segments,
        })
    }

    pub(super) fn subject(&self) -> String {
        let NewLot { label, title, .. } = &self.about;
        format!(
            "lot {label}, {title} (number {} of sale {})",
            self.lot, self.sale_id
        )
    }
}
