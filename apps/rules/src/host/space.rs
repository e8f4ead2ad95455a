//! Applies a change of host to the domain that has the entity.

use grid_core::{CodecError, Slot, SlotMap};
use uuid::Uuid;

use super::messages::{HostChanged, HostSet, HostedKind, Rejection, SetHost};
use crate::auctions::auction::AuctionDomain;
use crate::auctions::saleroom::SaleroomDomain;
use crate::common::slots::{Entities, SlotsView};
use crate::domain::Domain;
use crate::ids::{Actor, AuctionId, EventId};
use crate::messages::Context;
use crate::ticketing::on_sale::OnSales;
use crate::ticketing::show::{ShowDomain, set_event_host};

/// Transfers entities between hosts. It has no state.
#[derive(Debug, Default)]
pub struct HostDomain;

impl HostDomain {
    #[expect(
        clippy::unused_self,
        clippy::too_many_arguments,
        reason = "the table of domains fixes the signature"
    )]
    pub(crate) fn set(
        &self,
        context: Context,
        by: Actor,
        SetHost { kind, id, host }: SetHost,
        auctions: &mut AuctionDomain,
        sales: &mut OnSales,
        saleroom: &mut SaleroomDomain,
        shows: &mut ShowDomain,
    ) -> Result<HostSet, Rejection> {
        if !by.is_manager {
            return Err(Rejection::Forbidden {});
        }
        if host.0.is_nil() {
            return Err(Rejection::NoHost {});
        }
        let mut item_id = None;
        let previous_host = match kind {
            HostedKind::Event => set_event_host(context, sales, by.user, EventId(id), host)?,
            HostedKind::Auction => {
                let (previous_host, item) = auctions.set_host(context, AuctionId(id), host)?;
                item_id = Some(item);
                previous_host
            }
            HostedKind::Sale => saleroom.set_host(context, by.user, id, host)?,
            HostedKind::Artist => shows.set_artist_owner(context, id, host)?,
        };
        if previous_host != host {
            context.emit(HostChanged {
                kind,
                id,
                host,
                previous_host,
                item_id,
                by: by.user,
            });
        }
        Ok(HostSet {
            host,
            previous_host,
        })
    }
}

impl Domain for HostDomain {
    fn view(&self) -> Box<dyn SlotsView> {
        Box::new(SlotMap::<Entities<Uuid, u64>>::default())
    }

    fn restore_slot<'a>(&mut self, _: Slot, bytes: &'a [u8]) -> Result<&'a [u8], CodecError> {
        Ok(bytes)
    }

    fn bytes_of(&self, _: Slot, _: Uuid) -> u64 {
        0
    }
}
