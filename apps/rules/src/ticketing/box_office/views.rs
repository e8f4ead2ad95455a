//! Views of an event for its page, for lists and for its organiser.

use std::collections::BTreeMap;

use grid_core::Slot;

use super::index::{Counters, EventIndex};
use super::messages::{NewEvent, SeatUse};
use super::seat::Occupancy;
use super::space::BoxOfficeDomain;
use super::state::Event;
use crate::ids::{Actor, EventId, UserId};
use crate::money::Money;
use crate::ticketing::show::model::{Right, Rights};
use crate::ticketing::show::schedule::Opening;
use crate::ticketing::show::settings::ShowSettings;
use crate::ticketing::show::views::{
    GroupFigures, PhasePrices, SectionFigures, Show, ShowCard, ShowLine, ShowTerms,
};

impl BoxOfficeDomain {
    pub(crate) fn host_of(&self, event_id: EventId) -> Option<UserId> {
        self.event(event_id).map(|(event, _)| event.head.host)
    }

    pub(crate) fn set_host(&mut self, event_id: EventId, host: UserId) {
        if let Some(writer) = self.writer(event_id) {
            writer.event.head.host = host;
        }
    }

    /// The caller's rights in an event; `None` if there is no such event.
    pub(crate) fn rights(&self, event_id: EventId, by: Actor) -> Option<Rights> {
        let (event, _) = self.event(event_id)?;
        (!event.settings().is_deleted).then(|| event.rights(by))
    }

    pub(crate) fn has_right(&self, event_id: EventId, by: Actor, right: Right) -> bool {
        self.rights(event_id, by)
            .is_some_and(|rights| rights.contains(&right))
    }

    /// An event's visibility rule: a draft exists only for callers with rights in it.
    pub(crate) fn is_visible(&self, event_id: EventId, by: Actor) -> bool {
        self.event(event_id)
            .is_some_and(|(event, _)| !event.settings().is_draft || !event.rights(by).is_empty())
    }

    pub(crate) fn show(&self, event_id: EventId) -> Option<Show> {
        let (event, index) = self.event(event_id)?;
        let (terms, settings) = (&event.terms, event.settings());
        let prices: Vec<_> = index
            .layout
            .price_list
            .iter()
            .map(|price| event.money(*price))
            .collect();
        Some(Show {
            event_id,
            version: settings.version,
            hall_version: settings.hall_version,
            name: terms.name.clone(),
            artist: terms.artist.clone(),
            venue: terms.venue.clone(),
            starts_at: terms.starts_at.into(),
            on_sale_at: terms.on_sale_at.into(),
            off_sale_at: event.off_sale_at().map(Into::into),
            max_seats_per_buyer: terms.max_seats_per_buyer,
            hold_seconds: terms.hold_ms / 1_000,
            about: settings.about.clone(),
            phases: event.phase_prices(&prices),
            prices,
            groups: settings.groups.clone(),
            takes_codes: !settings.codes.is_empty(),
            billing: settings.billing.clone(),
            fee: settings.share.fee,
            draft: settings.is_draft,
            opens_by_hand: settings.opening == Opening::Awaited,
            closed_by_hand: settings.closed_at.is_some(),
        })
    }

    /// The event's summary for lists; `None` if the event has no extras.
    pub(crate) fn card(&self, event_id: EventId) -> Option<ShowCard> {
        let (event, index) = self.event(event_id)?;
        event.head.extras.as_ref().map(|_| event.card(index))
    }

    /// The events that pass a filter, with the fields that the caller may see.
    pub(crate) fn lines(
        &self,
        by: Actor,
        fits: impl Fn(&NewEvent, &ShowSettings, &Rights) -> bool,
    ) -> Vec<ShowLine> {
        let line = |(event_id, event): (&EventId, &Event)| {
            let (terms, may) = (&event.terms, event.rights(by));
            let index = self
                .indexes
                .get(event_id)
                .filter(|_| fits(terms, event.settings(), &may))?;
            let counters = Counters::sum(&index.parts);
            Some(ShowLine {
                event_id: *event_id,
                name: terms.name.clone(),
                artist: terms.artist.clone(),
                venue: terms.venue.clone(),
                starts_at: terms.starts_at.into(),
                on_sale_at: terms.on_sale_at.into(),
                time_zone: None,
                cancelled: false,
                card: event.card(index),
                available: counters.free,
                held: counters.held,
                sold: counters.sold,
                takings: may
                    .contains(&Right::Figures)
                    .then(|| event.money(counters.takings())),
                may,
            })
        };
        let events = self.slots.iter().flat_map(|(_, slot)| slot);
        events
            .filter_map(|(event_id, event)| line((event_id, event)))
            .collect()
    }

    /// The terms of those events of a slot that have a record.
    pub(crate) fn terms_in(&self, slot: Slot) -> impl Iterator<Item = ShowTerms> {
        let events = self.slots.get(slot).into_iter().flatten();
        let edited = events.filter(|(_, event)| {
            event.settings().version > 0 || event.settings().has_initial_record
        });
        edited.map(|(event_id, event)| event.settings().terms(*event_id))
    }

    /// Whether any seat is held, or was ever sold.
    pub(crate) fn has_buyers(&self, event_id: EventId) -> bool {
        let event = self.event(event_id);
        event.is_some_and(|(event, _)| event.holds.len() > 0 || !event.sales.is_empty())
    }

    /// Seat counts and revenue per section, and sales per discount group. Scans every seat.
    pub(crate) fn seat_figures(
        &self,
        event_id: EventId,
    ) -> Option<(Vec<SectionFigures>, Vec<GroupFigures>)> {
        let (event, index) = self.event(event_id)?;
        let layout = &index.layout;
        let mut groups: BTreeMap<u16, (u32, i64)> = BTreeMap::new();
        let mut sections = Vec::new();
        for (number, section) in (0..).zip(&layout.sections) {
            let mut held_back = 0;
            for seat in section
                .parts
                .iter()
                .flat_map(|part| layout.parts[*part as usize].seats.clone())
            {
                match event.occupancy(seat) {
                    Some(Occupancy::OffSale) => {
                        held_back += u32::from(layout.use_of(seat) == SeatUse::HeldBack)
                    }
                    Some(Occupancy::Sold(_)) => {
                        let agreed = event.agreed_price(layout, seat);
                        let (tickets, takings) = groups.entry(agreed.group).or_default();
                        (*tickets, *takings) = (*tickets + 1, takings.saturating_add(agreed.price));
                    }
                    _ => {}
                }
            }
            let counters = index.section(number);
            sections.push(SectionFigures {
                name: event
                    .terms
                    .sections
                    .get(*section.parts.first()? as usize)?
                    .name
                    .clone(),
                available: counters.free,
                held: counters.held,
                sold: counters.sold,
                held_back,
                taken_out: counters.off_sale - held_back,
                takings: event.money(counters.takings()),
            });
        }
        let groups = groups
            .into_iter()
            .map(|(group, (tickets, takings))| GroupFigures {
                group: event.settings().name_of(group),
                tickets,
                takings: event.money(takings),
            });
        Some((sections, groups.collect()))
    }
}

impl Event {
    fn rights(&self, by: Actor) -> Rights {
        if self.settings().is_deleted {
            return Rights::new();
        }
        let is_host = by.user == self.head.host;
        if by.is_manager || (is_host && !by.lacks_host_role) {
            return Right::ALL.into();
        }
        // A host must not keep rights by naming themselves as staff before they lose the role.
        if is_host || by.lacks_second_factor {
            return Rights::new();
        }
        let member = self
            .settings()
            .staff
            .iter()
            .find(|member| member.user == by.user);
        member.map(|member| member.may.clone()).unwrap_or_default()
    }

    fn phase_prices(&self, listed: &[Money]) -> Vec<PhasePrices> {
        let phases = self.settings().phases.iter();
        phases
            .map(|phase| PhasePrices {
                name: phase.name.clone(),
                until: phase.until,
                prices: listed.iter().map(|price| phase.off.from(*price)).collect(),
            })
            .collect()
    }

    fn card(&self, index: &EventIndex) -> ShowCard {
        let (settings, prices) = (self.settings(), &index.layout.price_list);
        ShowCard {
            version: settings.version,
            hall_version: settings.hall_version,
            picture: settings.about.pictures.first().cloned(),
            doors_at: settings.about.doors_at,
            least_age: settings.about.least_age,
            artist_id: settings.about.artist_id,
            series_id: settings.about.series_id,
            off_sale_at: self.off_sale_at().map(Into::into),
            price_from: prices.first().map(|price| self.money(*price)),
            price_to: prices.last().map(|price| self.money(*price)),
            phases: self.phase_prices(
                &[prices.first(), prices.last()]
                    .into_iter()
                    .flatten()
                    .map(|price| self.money(*price))
                    .collect::<Vec<_>>(),
            ),
            not_for_sale: Counters::sum(&index.parts).off_sale,
            draft: settings.is_draft,
            opens_by_hand: settings.opening == Opening::Awaited,
            closed_by_hand: settings.closed_at.is_some(),
            has_presale: settings.codes.iter().any(|code| code.early),
        }
    }
}
