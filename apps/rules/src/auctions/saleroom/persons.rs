//! One person has one paddle, under all their user IDs. Other accounts that resemble them are only flagged to the staff.

use uuid::Uuid;

use super::checks::require;
use super::messages::{
    Correction, CorrectionKind, PartInSale, Rejection, SharedDetail, SimilarAccount,
};
use super::space::SaleroomDomain;
use super::state::Sale;
use crate::feature_level::LEVEL_PERSONS;
use crate::ids::UserId;
use crate::messages::Context;
use crate::payments::billing::comparable;

/// The most flags of one paddle. Those that concern the sale or a marked user are kept first.
const SIMILAR_MAX: usize = 10;
/// The work of comparing one consignor's details, in steps.
const COMPARISON_STEPS: u64 = 5;

/// An email address without case, a `+tag`, and Gmail's dots. The gateway's rule for accounts cannot serve here: it follows a
/// library's Unicode tables, and replicas of different builds must agree.
fn mailbox(address: &str) -> String {
    let address = crate::fold(address);
    let (local, domain) = address.rsplit_once('@').unwrap_or((&address, ""));
    let name = local.split_once('+').map_or(local, |(name, _)| name);
    match domain.trim_end_matches('.') {
        "gmail.com" | "googlemail.com" => format!("{}@gmail.com", name.replace('.', "")),
        domain => format!("{name}@{domain}"),
    }
}

impl SaleroomDomain {
    /// Changes the `erased_by` of a user's paddles from one value to another.
    pub(crate) fn mark_erased(&mut self, user: UserId, (from, to): (Option<Uuid>, Option<Uuid>)) {
        let paddle_in = |sale: &Sale| {
            let paddle = *sale.paddles.get(&user)?;
            (sale.bidder(paddle).erased_by == from).then_some((sale.sale_id, paddle))
        };
        let paddles: Vec<_> = self.sales_from(Uuid::nil()).filter_map(paddle_in).collect();
        for (sale_id, paddle) in paddles {
            self.change(sale_id, |sale| sale.bidder_mut(paddle).erased_by = to);
        }
    }
}

impl Sale {
    /// Staff must not bid or buy for somebody who can no longer be reached.
    pub(super) fn check_not_erased(&self, paddle: u32) -> Result<(), Rejection> {
        let rule = "its holder has been erased, and would have to register again";
        require(
            self.find_bidder(paddle)?.erased_by.is_none(),
            "paddle",
            rule,
        )
    }

    /// Checks that a person may register.
    pub(super) fn check_person(&self, user: UserId, other_ids: &[UserId]) -> Result<(), Rejection> {
        let mut all = other_ids.iter().chain([&user]);
        if all.clone().any(|id| self.is_run_by(*id)) {
            return Err(Rejection::OwnLot {});
        }
        if self.paddles.contains_key(&user) {
            return Ok(());
        }
        if all.any(|id| self.staff_history.contains(id)) {
            return Err(Rejection::WasStaff {});
        }
        // A second paddle would double the limit, and escape an unpaid invoice.
        match other_ids.iter().find_map(|id| self.paddles.get(id)) {
            Some(paddle) => Err(Rejection::Forbidden(format!(
                "you have paddle {paddle} under another login: use that login for this sale"
            ))),
            None => Ok(()),
        }
    }

    /// Stores who a bidder is, and logs the flags that are new. A flag stays when the bidder changes their details.
    pub(super) fn record_person(
        &mut self,
        context: Context,
        (paddle, by): (u32, UserId),
        other_ids: Vec<UserId>,
        (accounts, address): (Vec<SimilarAccount>, Option<String>),
    ) {
        if context.feature_level() < LEVEL_PERSONS {
            return;
        }
        context.spend(self.consignors.len() as u64 * COMPARISON_STEPS);
        self.bidder_mut(paddle).erased_by = None;
        let mut similar = self.bidder(paddle).similar.clone();
        let mut new = self.parties_like(paddle, address.as_deref());
        new.extend(accounts.into_iter().map(|one| self.with_part(one)));
        let identity = |it: &SimilarAccount| it.user.ok_or((it.part, it.number));
        new.retain(|one| {
            let is_new = similar.iter().all(|known| identity(known) != identity(one));
            similar.extend(is_new.then_some(*one));
            is_new
        });
        similar.sort_by_key(|it| {
            let runs_sale = matches!(it.part, Some(PartInSale::Staff | PartInSale::Seller));
            (!runs_sale, it.faults == 0, it.part.is_none())
        });
        similar.truncate(SIMILAR_MAX);
        new.retain(|one| similar.contains(one));
        self.replace_person(paddle, other_ids, similar);
        if !new.is_empty() {
            let entry = self.log_entry(context, by, (CorrectionKind::SimilarAccount, Some(paddle)));
            let (paddle, similar) = (Some(paddle), new);
            self.append_to_log(
                context,
                Correction {
                    paddle,
                    similar,
                    ..entry
                },
            );
        }
    }

    /// The issuer and the consignors who have a paddle's billing details or mailbox. They need no account, so no gateway knows them.
    fn parties_like(&self, paddle: u32, address: Option<&str>) -> Vec<SimilarAccount> {
        let bidder = self.bidder(paddle);
        let Some(own) = bidder.billing.as_ref().map(|it| it.comparable()) else {
            return Vec::new();
        };
        let own_mailbox = address.or(bidder.contact.mail.as_deref()).map(mailbox);
        let flag = |user, part, number, shares| SimilarAccount {
            user,
            shares,
            part: Some(part),
            number,
            faults: 0,
        };
        let is_issuer = self.terms.issuer.comparable() == own;
        let consignors = (1..).zip(&self.consignors).filter_map(|(number, it)| {
            let details = it.details.name.as_ref().zip(it.details.address.as_ref());
            let has_billing =
                details.is_some_and(|(name, address)| comparable(name, address) == own);
            let has_mailbox =
                own_mailbox.is_some() && it.details.mail.as_deref().map(mailbox) == own_mailbox;
            let shares = has_billing
                .then_some(SharedDetail::Billing)
                .or(has_mailbox.then_some(SharedDetail::Mailbox));
            shares
                .filter(|_| it.user != Some(bidder.user))
                .map(|shares| flag(it.user, PartInSale::Seller, Some(number), shares))
        });
        let issuer = is_issuer.then(|| flag(None, PartInSale::Staff, None, SharedDetail::Billing));
        issuer
            .into_iter()
            .chain(consignors)
            .take(SIMILAR_MAX)
            .collect()
    }

    fn with_part(&self, similar: SimilarAccount) -> SimilarAccount {
        let Some(user) = similar.user else {
            return similar;
        };
        let consignor = self.consignor_by_code(&user.to_string());
        let (part, number) = if self.is_run_by(user) || self.staff_history.contains(&user) {
            (Some(PartInSale::Staff), None)
        } else if consignor.is_some() || self.sellers.contains_key(&user) {
            (Some(PartInSale::Seller), consignor)
        } else {
            let paddle = self.paddles.get(&user).copied();
            (paddle.map(|_| PartInSale::Bidder), paddle)
        };
        SimilarAccount {
            part,
            number,
            ..similar
        }
    }

    /// A paddle's flags, with the parts that the others have now.
    pub(super) fn similar_to(&self, paddle: u32) -> Vec<SimilarAccount> {
        let stored = self.bidder(paddle).similar.iter();
        stored.map(|one| self.with_part(*one)).collect()
    }
}
