//! Notifies groups of bidders and sellers, one batch each time a timer fires.

use super::messages::{InvoiceState, LotState};
use super::state::{Recipients, Sale, Timer};
use crate::accounts::person::messages::{Mail, MailKind};
use crate::messages::{Context, Task, enqueue_job};

const BATCH_SIZE: usize = 64;

impl Sale {
    pub(super) fn broadcast(&mut self, context: Context, kind: MailKind, to: Recipients) {
        self.timers
            .insert((context.now(), Timer::Notify(kind, to, 0)));
    }

    /// The positions of a batch of recipients from `first` on, and one more if the group continues.
    fn positions(&self, to: Recipients, first: u32) -> Vec<u32> {
        let up_to = |count: usize| (first.max(1)..=count as u32).take(BATCH_SIZE + 1).collect();
        match to {
            Recipients::LiveBids(number)
                if !self.lot(number).is_silent() || !self.lot(number).is_unfinished() =>
            {
                let lot = self.lot(number);
                let is_bound = lot.is_unfinished() || lot.state == LotState::Sold;
                lot.leader().filter(|_| is_bound).into_iter().collect()
            }
            Recipients::LiveBids(number) | Recipients::Bids(number) => {
                let paddles = self.lot(number).offers.range(first..);
                paddles
                    .map(|(paddle, _)| *paddle)
                    .take(BATCH_SIZE + 1)
                    .collect()
            }
            Recipients::Paddles => self
                .paddles_from(first.max(1))
                .take(BATCH_SIZE + 1)
                .collect(),
            Recipients::Debtors => up_to(self.invoices.len()),
            Recipients::Sellers => up_to(self.sellers.len()),
            Recipients::Consignors => up_to(self.consignors.len()),
        }
    }

    pub(super) fn notify_batch(
        &mut self,
        context: Context,
        kind: MailKind,
        to: Recipients,
        first: u32,
    ) {
        let positions = self.positions(to, first);
        let mut sellers = self.sellers.keys().skip(first.saturating_sub(1) as usize);
        for &at in positions.iter().take(BATCH_SIZE) {
            let about_sale = self.notification(kind, None);
            match to {
                Recipients::LiveBids(number) | Recipients::Bids(number) => {
                    self.notify(
                        context,
                        self.bidder(at).user,
                        self.lot_notification(kind, number),
                    );
                    self.refresh_bidder_pages(context, at);
                }
                Recipients::Paddles => self.notify(context, self.bidder(at).user, about_sale),
                Recipients::Debtors
                    if self.stored_invoice(at).invoice.state == InvoiceState::Open =>
                {
                    self.notify_buyer(context, at, kind);
                }
                Recipients::Sellers => {
                    if let Some(seller) = sellers.next().filter(|seller| **seller != self.host) {
                        self.notify(context, *seller, about_sale);
                    }
                }
                // Consignors with an account are among the sellers.
                Recipients::Consignors
                    if self.consignor(at).lots > 0 && self.consignor(at).user.is_none() =>
                {
                    self.notify_consignor(context, at, about_sale);
                }
                Recipients::Debtors | Recipients::Consignors => {}
            }
        }
        // A millisecond later, so that notifications delay no lot's end.
        let next = positions
            .get(BATCH_SIZE)
            .map(|at| (context.now() + 1, Timer::Notify(kind, to, *at)));
        self.timers.extend(next);
    }

    /// Notifies a consignor's account, or else emails their address, which the job looks up when it runs.
    pub(super) fn notify_consignor(&self, context: Context, number: u32, mail: Mail) {
        let consignor = self.consignor(number);
        if let Some(user) = consignor.user {
            self.notify(context, user, mail);
        } else if consignor.details.mail.is_some() {
            let consignor = Some(number);
            enqueue_job(
                context,
                self.sale_id,
                &Task::Mail(Mail { consignor, ..mail }),
            );
        }
    }
}
