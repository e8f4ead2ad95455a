//! Applies an import's commands to a processing unit in this process, so that the grid's own rules find every rejection before
//! the grid is changed.

use app_rules::auctions::auction::Actor;
use app_rules::auctions::saleroom::{
    Command, Create, NewLot, PublishSale, SaleTerms, SetLots, SetSale,
};
use app_rules::{LEVEL_CONSIGNMENT, Money, Unit, UserId, domains};
use grid_core::{ApplyContext, PartitionId, Space as _, Timestamp};
use uuid::Uuid;

const SALE: Uuid = Uuid::from_u128(1);
const HOST: UserId = UserId(Uuid::from_u128(2));

/// A private unit with one sale.
pub(super) struct DryRunUnit {
    unit: Unit,
    feature_level: u16,
    now: Timestamp,
}

/// The reason for rejecting what the grid's feature level lacks.
pub(super) fn needs_upgrade(what: &str) -> String {
    format!(
        "{what} need a newer feature level: run `grid upgrade finish` first, or import without them"
    )
}

fn unit_command(command: Command, feature_level: u16) -> app_rules::Command {
    let (by, command) = (Actor::new(HOST, true), domains::Command::Saleroom(command));
    app_rules::Command::of_domain(domains::Issued { by, command }, feature_level)
}

/// Checks that a grid without `edit_lots` accepts a lot.
pub(super) fn check_level(lot: &NewLot) -> Result<(), String> {
    let (sale_id, lots, level) = (SALE, vec![lot.clone()], LEVEL_CONSIGNMENT - 1);
    match Unit::is_known(
        level,
        &unit_command(Command::SetLots(SetLots { sale_id, lots }), level),
    ) {
        true => Ok(()),
        false => Err(needs_upgrade(
            "consignors, live lots, a lot's own premium, fee or separate taxes, and rates with three decimals",
        )),
    }
}

impl DryRunUnit {
    /// Creates a draft.
    pub(super) fn create(
        terms: &SaleTerms,
        has_lot_edits: bool,
        now: Timestamp,
    ) -> Result<Self, String> {
        let mut rehearsal = Self {
            unit: Unit::default(),
            feature_level: if has_lot_edits {
                Unit::RULES
            } else {
                LEVEL_CONSIGNMENT - 1
            },
            now,
        };
        rehearsal.apply(Command::Create(Create {
            sale_id: SALE,
            terms: Box::new(terms.clone()),
            seed: [0; 32],
            receipts: None,
        }))?;
        Ok(rehearsal)
    }

    /// Checks a change to the terms of an existing sale.
    pub(super) fn change_terms(
        (before, after): (&SaleTerms, &SaleTerms),
        is_draft: bool,
        has_lot_edits: bool,
    ) -> Result<(), String> {
        // The sale's first end may have passed, so its copy is published at time 0.
        let mut rehearsal = Self::create(before, has_lot_edits, Timestamp::from_millis(0))?;
        let start = Money {
            minor: 1,
            currency: before.currency,
        };
        rehearsal.add(&[NewLot::new("1".to_owned(), "Lot".to_owned(), start)])?;
        if !is_draft {
            rehearsal.apply(Command::Publish(PublishSale { sale_id: SALE }))?;
        }
        let (sale_id, terms) = (SALE, Box::new(after.clone()));
        rehearsal.apply(Command::SetSale(SetSale { sale_id, terms }))
    }

    pub(super) fn add(&mut self, lots: &[NewLot]) -> Result<(), String> {
        let (sale_id, lots) = (SALE, lots.to_vec());
        self.apply(Command::SetLots(SetLots { sale_id, lots }))
    }

    fn apply(&mut self, command: Command) -> Result<(), String> {
        let (level, mut changes) = (self.feature_level, Vec::new());
        let command = unit_command(command, level);
        if !Unit::is_known(level, &command) {
            return Err(needs_upgrade(
                "fees, commission tiers and minimums, separate taxes, bank accounts, and rates with three decimals",
            ));
        }
        let mut context = ApplyContext::new(level, self.now, PartitionId(0), 1, 0, &mut changes);
        match self.unit.apply(&mut context, command).into_domain() {
            Some(Err(rejection)) => Err(rejection.to_string()),
            _ => Ok(()),
        }
    }
}
