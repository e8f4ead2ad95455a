//! An event's editable settings. Unlike its terms and seats, they are encoded with field names.

use std::collections::{BTreeMap, VecDeque};

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};

pub(crate) use super::invoice_documents::IssuedInvoice;
use super::model::{
    AboutEvent, ActivityEntry, ActivityKind, EventBilling, EventStaff, OperatorShare, PriceCode,
    PriceGroup, PricePhase,
};
use super::schedule::Opening;
use super::shared_codes::SharedCode;
use super::views::ShowTerms;
use crate::common::named::is_default;
use crate::ids::EventId;
use crate::moment::Moment;
use crate::ticketing::box_office::messages::{LATECOMERS_MS, NewEvent};

/// How many recent activity entries are kept. SQL has the change events of all.
const ACTIVITY_ENTRIES_MAX: usize = 200;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ShowSettings {
    /// Counts the edits.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) version: u32,
    /// Counts the edits of the hall.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) hall_version: u32,
    /// The planned end of the on-sale. Before feature level 19, closing it by hand overwrote this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) off_sale_at: Option<Moment>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) about: AboutEvent,
    /// In the order of their ends.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) phases: Vec<PricePhase>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) groups: Vec<PriceGroup>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) codes: Vec<PriceCode>,
    /// The names of all current and deleted groups and codes, because sold seats refer to them by number.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) names: Vec<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) billing: EventBilling,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) share: OperatorShare,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) staff: Vec<EventStaff>,
    /// The activity log, oldest first.
    #[serde(rename = "deeds")]
    #[serde(default, skip_serializing_if = "VecDeque::is_empty")]
    pub(crate) activity: VecDeque<ActivityEntry>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) is_draft: bool,
    /// Whether the event got its record before any edit: a draft does since feature level 26, so that SQL knows its status.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) has_initial_record: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) opening: Opening,
    /// When the on-sale was closed by hand. It stays closed until it is opened or gets a new end.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) closed_at: Option<Moment>,
    /// By the code's number in `names`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) shared_codes: BTreeMap<u16, SharedCode>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) guests_per_address: Option<u32>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) confirmed_buyers: bool,
    /// Since feature level 37, as is `is_deleted`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) pay_minutes: u8,
    /// Implies `is_draft`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) is_deleted: bool,
}

impl ShowSettings {
    /// The number by which seats refer to a group or a code, from 1; 0 for an unknown name.
    pub(crate) fn number_of(&self, name: &str) -> u16 {
        let place = self.names.iter().position(|known| known == name);
        place.map_or(0, |place| place as u16 + 1)
    }

    pub(crate) fn name(&self, number: u16) -> Option<&str> {
        Some(self.names.get(usize::from(number.checked_sub(1)?))?)
    }

    pub(crate) fn name_of(&self, number: u16) -> Option<String> {
        self.name(number).map(str::to_owned)
    }

    /// The code with this number, unless it was deleted.
    pub(crate) fn code_of(&self, number: u16) -> Option<&PriceCode> {
        let name = self.name(number)?;
        self.codes.iter().find(|code| code.code == name)
    }

    /// Whether a seat may have been held at a price other than its list price.
    pub(crate) fn has_reductions(&self) -> bool {
        !self.phases.is_empty() || !self.names.is_empty()
    }

    /// The end of the on-sale that the organiser chose, by setting a time or by closing it.
    pub(crate) fn explicit_end(&self) -> Option<Moment> {
        self.off_sale_at.into_iter().chain(self.closed_at).min()
    }

    /// When the on-sale ends: as the organiser chose, or by default some time after the event starts.
    pub(crate) fn on_sale_end(&self, starts_at: Timestamp) -> Timestamp {
        self.explicit_end()
            .map_or(starts_at + LATECOMERS_MS, |at| at.0)
    }

    /// Recognises states that are stored as times. Before feature level 19, opening and closing by hand only set a time, which the
    /// activity log identifies. Released clients still ask for an opening by hand with a start at which nothing could be sold.
    pub(crate) fn infer_legacy_states(&mut self, terms: &NewEvent) {
        let was_logged = |kind, at: Moment| {
            let mut entries = self.activity.iter();
            entries.any(|entry| entry.kind == kind && entry.at == at)
        };
        if self.closed_at.is_none() {
            self.closed_at = self
                .off_sale_at
                .take_if(|at| was_logged(ActivityKind::SaleClosed, *at));
        }
        let on_sale_at = Moment(terms.on_sale_at);
        if self.opening != Opening::Scheduled {
            return;
        }
        if was_logged(ActivityKind::SaleOpened, on_sale_at) {
            self.opening = Opening::Opened;
        } else if Opening::placeholder(terms.starts_at) <= terms.on_sale_at
            && self.off_sale_at.is_none_or(|end| end <= on_sale_at)
        {
            self.opening = Opening::Awaited;
        }
    }

    pub(crate) fn log_activity(&mut self, activity: ActivityEntry) {
        if self.activity.len() >= ACTIVITY_ENTRIES_MAX {
            self.activity.pop_front();
        }
        self.activity.push_back(activity);
    }

    /// A move before feature level 19: of the deadlines, only the end of an on-sale that has not ended follows the start.
    pub(crate) fn follow_move(&mut self, (from, to): (Timestamp, Timestamp), now: Timestamp) {
        self.about.follow_start(from, to);
        if let Some(at) = self.off_sale_at.as_mut().filter(|at| now < at.0) {
            *at = at.shifted(from, to);
        }
        self.version += 1;
    }

    /// The settings that may appear in change events, which excludes codes.
    pub(crate) fn terms(&self, event_id: EventId) -> ShowTerms {
        ShowTerms {
            event_id,
            version: self.version,
            off_sale_at: self.explicit_end(),
            about: self.about.clone(),
            phases: self.phases.clone(),
            groups: self.groups.clone(),
            billing: self.billing.clone(),
            share: self.share,
            staff: self.staff.clone(),
            draft: self.is_draft,
            opens_by_hand: self.opening == Opening::Awaited,
            closed_by_hand: self.closed_at.is_some(),
            guests_per_address: self.guests_per_address,
            confirmed_buyers: self.confirmed_buyers,
            pay_minutes: self.pay_minutes,
            deleted: self.is_deleted,
        }
    }
}
