//! The space of artists, and of halls that are being cleared.

use grid_core::{CodecError, Slot, SlowAnswer, Timestamp};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::edits::{
    check_right, check_version, edit_event, edit_hall, event_not_found, preview_hall,
};
use super::messages::{
    Answer, Artist, ArtistsQuery, Change, Command, Displaced, Done, EditHall, KeepArtist,
    LIST_ROWS_MAX, Query, QueryKind, Rejection, Right, Schedule,
};
use super::{answers, checks, code_commands, invoices};
use crate::common::deadlines::scheduled_by;
use crate::common::slots::SlotsView;
use crate::common::timed::{DeadlineMap, HasDeadline, Key};
use crate::domain::Domain;
use crate::domain::records::RecordPage;
use crate::host::messages as host;
use crate::ids::{Actor, EventId, UserId};
use crate::messages::{Context, Record};
use crate::ticketing::box_office::SeatIndex;
use crate::ticketing::on_sale::OnSales;
use crate::ticketing::order::{BATCH_PAUSE_MS, OrderDomain};

#[derive(Clone, Debug, Serialize, Deserialize)]
enum StoredEntity {
    Artist(Box<Artist>),
    Clearing(Clearing),
}

/// A batched pass over the seats that were taken out of a hall.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct Clearing {
    at: Timestamp,
    next_seat: SeatIndex,
    buyers: Displaced,
}

impl StoredEntity {
    fn artist(&self) -> Option<&Artist> {
        match self {
            Self::Artist(artist) => Some(artist),
            Self::Clearing(_) => None,
        }
    }
}

impl HasDeadline for StoredEntity {
    fn due(&self) -> Option<Timestamp> {
        match self {
            Self::Artist(_) => None,
            Self::Clearing(clearing) => Some(clearing.at),
        }
    }
}

const fn artist_key(artist_id: Uuid) -> Key {
    (artist_id, Uuid::nil())
}

const fn clearing_key(event_id: EventId) -> Key {
    (event_id.0, Uuid::max())
}

/// Artists, and the progress of clearing seats that were taken out of halls.
#[derive(Debug, Default)]
pub struct ShowDomain {
    entities: DeadlineMap<StoredEntity>,
}

scheduled_by!(ShowDomain.entities.due);

impl ShowDomain {
    /// Applies a command. A rejection changes nothing.
    pub(crate) fn apply(
        &mut self,
        context: Context,
        by: Actor,
        command: Command,
        sales: &mut OnSales,
        orders: &mut OrderDomain,
    ) -> Result<Done, Rejection> {
        Ok(match command {
            Command::Edit(edit) => {
                let before = orders.terms_before_edit(&sales.box_office, &edit)?;
                let show = edit_event(context, sales, by, *edit)?;
                orders.keep_terms(context, &sales.box_office, before);
                Done::Show(Box::new(show))
            }
            Command::EditHall(edit) => {
                let EditHall {
                    event_id,
                    buyers,
                    dry_run,
                    ..
                } = edit;
                let is_blocked = self
                    .clearing(event_id)
                    .is_some_and(|clearing| clearing.buyers != buyers);
                let effect = edit_hall(context, (sales, orders), (by, is_blocked), &edit)?;
                if effect.people > 0 && !dry_run {
                    let clearing = Clearing {
                        at: context.now(),
                        next_seat: 0,
                        buyers,
                    };
                    self.entities
                        .put(clearing_key(event_id), StoredEntity::Clearing(clearing));
                }
                Done::Hall(effect)
            }
            Command::CopyCodes(copy) => Done::Show(Box::new(code_commands::copy_codes(
                context, sales, by, copy,
            )?)),
            Command::TransferCodeSeats(transfer) => Done::CodeSeats(
                code_commands::transfer_code_seats(context, sales, by, &transfer)?,
            ),
            Command::Delete(request) => Done::Deleted(super::deletion::delete_event(
                context,
                (sales, orders),
                by,
                request,
            )?),
            Command::KeepArtist(request) => Done::Artist(self.save_artist(context, by, request)?),
            Command::Invoice(request) => Done::Invoice(Box::new(invoices::issue(
                context,
                (&mut sales.box_office, orders),
                by,
                request,
            )?)),
        })
    }

    fn clearing(&self, event_id: EventId) -> Option<Clearing> {
        match self.entities.get(clearing_key(event_id))? {
            StoredEntity::Clearing(clearing) => Some(*clearing),
            StoredEntity::Artist(_) => None,
        }
    }

    fn artist(&self, artist_id: Uuid) -> Option<&Artist> {
        self.entities.get(artist_key(artist_id))?.artist()
    }

    fn save_artist(
        &mut self,
        context: Context,
        by: Actor,
        KeepArtist {
            artist_id,
            version,
            about,
        }: KeepArtist,
    ) -> Result<Box<Artist>, Rejection> {
        checks::artist(&about)?;
        let stored = self.artist(artist_id);
        if let Some(stored) = stored {
            if stored.owner != by.user && !by.is_manager {
                return Err(Rejection::Forbidden {});
            }
            if stored.about == about {
                return Ok(Box::new(stored.clone()));
            }
            check_version(version, stored.version)?;
        }
        let artist = Box::new(Artist {
            artist_id,
            owner: stored.map_or(by.user, |stored| stored.owner),
            version: stored.map_or(1, |stored| stored.version + 1),
            about,
        });
        self.entities
            .put(artist_key(artist_id), StoredEntity::Artist(artist.clone()));
        context.emit(Change::Artist(artist.clone()));
        Ok(artist)
    }

    /// Returns the previous owner.
    pub(crate) fn set_artist_owner(
        &mut self,
        context: Context,
        artist_id: Uuid,
        owner: UserId,
    ) -> Result<UserId, host::Rejection> {
        let stored = self.artist(artist_id).ok_or(host::Rejection::NotFound {})?;
        let previous = stored.owner;
        if previous != owner {
            let artist = Box::new(Artist {
                owner,
                version: stored.version + 1,
                ..stored.clone()
            });
            self.entities
                .put(artist_key(artist_id), StoredEntity::Artist(artist.clone()));
            context.emit(Change::Artist(artist));
        }
        Ok(previous)
    }

    /// Reseats or refunds the next holders.
    pub(crate) fn fire_next(
        &mut self,
        context: Context,
        sales: &mut OnSales,
        orders: &mut OrderDomain,
    ) {
        let Some((key, StoredEntity::Clearing(clearing))) = self.entities.first_due() else {
            return;
        };
        match orders.clear_seats(
            context,
            sales,
            (EventId(key.0), clearing.next_seat),
            clearing.buyers,
        ) {
            Some(next_seat) => {
                let at = context.now() + BATCH_PAUSE_MS;
                self.entities.put(
                    key,
                    StoredEntity::Clearing(Clearing {
                        at,
                        next_seat,
                        ..clearing
                    }),
                );
            }
            None => self.entities.remove(key),
        }
    }

    pub(crate) fn query(&self, query: &Query, sales: &OnSales, orders: &OrderDomain) -> Answer {
        self.answer(query, sales, orders)
            .unwrap_or_else(Answer::Refused)
    }

    /// See [`grid_core::Space::slow_answer`].
    pub(crate) fn slow_answer(
        query: &Query,
        sales: &OnSales,
        orders: &OrderDomain,
    ) -> Option<SlowAnswer<Answer>> {
        let (QueryKind::HallPreview { edit }, by) = query.parts() else {
            return None;
        };
        // A rejection is quick, and `query` gives it.
        let preview = preview_hall((&sales.box_office, orders), by, edit).ok()?;
        Some(Box::new(|| {
            preview().map_or_else(Answer::Refused, Answer::HallPreview)
        }))
    }

    fn answer(
        &self,
        query: &Query,
        sales: &OnSales,
        orders: &OrderDomain,
    ) -> Result<Answer, Rejection> {
        let (events, (kind, by)) = (&sales.box_office, query.parts());
        Ok(match kind {
            QueryKind::Show(request) => {
                Answer::Show(Box::new(answers::show(events, request.event_id, by)?))
            }
            QueryKind::Office(request) => answers::office(
                events,
                (request.event_id, by),
                self.clearing(request.event_id).is_some(),
            )?,
            QueryKind::Figures(request) => Answer::Figures(Box::new(answers::figures(
                (events, orders),
                request.event_id,
                by,
            )?)),
            QueryKind::Shows(request) => {
                Answer::Shows(answers::lines((events, orders), request, by))
            }
            QueryKind::Artist(request) => {
                let missing = || Rejection::NotFound {
                    what: "artist".to_owned(),
                };
                Answer::Artist(Box::new(
                    self.artist(request.artist_id).ok_or_else(missing)?.clone(),
                ))
            }
            QueryKind::HallPreview { edit } => {
                Answer::HallPreview(preview_hall((events, orders), by, edit)?()?)
            }
            QueryKind::Schedule { event_id } => {
                check_right(events, *event_id, by, Right::Edit)?;
                Answer::Schedule(Box::new(Schedule {
                    time_zone: orders.rules(*event_id).time_zone,
                    ..sales.schedule(*event_id).ok_or_else(event_not_found)?
                }))
            }
            QueryKind::CodeSeats { event_id, code } => {
                Answer::CodeSeats(events.code_seats(*event_id, code)?)
            }
            QueryKind::Artists(request) => Answer::Artists(self.artists(request)),
            QueryKind::Invoice(request) => Answer::Invoice(Box::new(invoices::current_invoice(
                (events, orders),
                (request.event_id, request.order_id),
                by,
            )?)),
            QueryKind::HoldPrices(request) => {
                // A query has no timestamp, so a hold is valid until a tick has expired it.
                let hold = events.open_hold(
                    request.event_id,
                    request.hold_id,
                    by.user,
                    Timestamp::ZERO,
                )?;
                Answer::HoldPrices(sales.hold_prices(hold))
            }
            QueryKind::Buyers { event_id } => {
                let is_permitted = events.has_right(*event_id, by, Right::Orders);
                Answer::Buyers(if is_permitted {
                    orders.people(*event_id)
                } else {
                    Vec::new()
                })
            }
            QueryKind::Orders {
                event_id,
                text,
                people,
                customers,
                before,
            } => {
                let sees_all = [Right::Orders, Right::Refunds]
                    .iter()
                    .any(|right| events.has_right(*event_id, by, *right));
                if !sees_all {
                    check_right(events, *event_id, by, Right::Counter)?;
                }
                Answer::Orders(
                    orders.find(*event_id, (text, people, customers), (sees_all, *before)),
                    events.has_right(*event_id, by, Right::Orders),
                )
            }
        })
    }

    fn artists(&self, request: &ArtistsQuery) -> Vec<Artist> {
        let part = crate::fold(request.q.as_deref().unwrap_or_default());
        let all = self.entities.all().filter_map(StoredEntity::artist);
        let named = all.map(|artist| (crate::fold(&artist.about.name), artist));
        let mut found: Vec<_> = named.filter(|(name, _)| name.contains(&part)).collect();
        found.sort_by(|(one, _), (other, _)| one.cmp(other));
        found
            .into_iter()
            .take(LIST_ROWS_MAX)
            .map(|(_, artist)| artist.clone())
            .collect()
    }

    pub(crate) fn records(&self, slot: Slot, page: &mut RecordPage<Record>) {
        for artist in self.entities.in_slot(slot).filter_map(StoredEntity::artist) {
            page.add(|| Record::Artist(artist.clone()));
        }
    }
}

impl Domain for ShowDomain {
    fn view(&self) -> Box<dyn SlotsView> {
        self.entities.view()
    }

    fn restore_slot<'a>(&mut self, slot: Slot, bytes: &'a [u8]) -> Result<&'a [u8], CodecError> {
        self.entities.restore_slot(slot, bytes)
    }

    fn bytes_of(&self, slot: Slot, entity: Uuid) -> u64 {
        self.entities.bytes_of(slot, entity)
    }
}
