//! Answers about what is archived, one at a time. The packs that were asked for last stay unpacked.

use std::collections::VecDeque;
use std::sync::Arc;

use grid_core::{Timestamp, codec};
use processing_unit::ended::{Away, Kind};
use processing_unit::inquiry::{Finding, Listing};
use processing_unit::{Named, Query, Unpacked, UserId};
use serde::de::DeserializeOwned;

use super::super::partition_writer::wall_clock_ms;
use super::super::shared::Shared;
use super::returning::{bring_back, fetch};
use super::sealing::{self, Part};
use super::{Trouble, tables};

/// So many stay unpacked, ...
const UNPACKED_MAX: usize = 16;
/// ... and of more than one no more than these bytes of packs, which take about five times the room then.
const UNPACKED_BYTES_MAX: usize = 8 << 20;

struct Known {
    pack: Away,
    bytes: usize,
    unpacked: Unpacked,
}

/// See the module.
pub(super) struct Reader {
    shared: Arc<Shared>,
    /// The one that was asked for last comes first.
    known: VecDeque<Known>,
}

impl Reader {
    pub(super) const fn new(shared: Arc<Shared>) -> Self {
        let known = VecDeque::new();
        Self { shared, known }
    }

    /// Gives the memory of all that are unpacked back.
    pub(super) fn forget(&mut self) {
        self.known.clear();
    }

    async fn take(&mut self, pack: Away) -> Result<Known, Trouble> {
        let place = self.known.iter().position(|known| known.pack == pack);
        if let Some(known) = place.and_then(|place| self.known.remove(place)) {
            return Ok(known);
        }
        let packed = fetch(&self.shared, pack).await?;
        let bytes = packed.len();
        let unpacking = tokio::task::spawn_blocking(move || Unpacked::new(pack.entity, &packed));
        match unpacking.await {
            Ok(Ok(unpacked)) => Ok(Known {
                pack,
                bytes,
                unpacked,
            }),
            _ => Err(Trouble::Other("a pack is of a newer build")),
        }
    }

    fn keep(&mut self, known: Known) {
        let mut bytes = known.bytes;
        let fitting = self.known.iter().take_while(|older| {
            bytes += older.bytes;
            bytes <= UNPACKED_BYTES_MAX
        });
        let fitting = fitting.count();
        self.known.truncate(fitting.min(UNPACKED_MAX - 1));
        self.known.push_front(known);
    }

    /// What the grid would have answered.
    pub(super) async fn ask(&mut self, pack: Away, query: &Query) -> Result<Finding, Trouble> {
        let known = self.take(pack).await?;
        let answer = known.unpacked.query(query);
        self.keep(known);
        Ok(Finding::Answer(Box::new(answer)))
    }

    /// Brings a pack back for a command, unless that would only be refused.
    pub(super) async fn try_out(&mut self, pack: Away, command: &[u8]) -> Result<Finding, Trouble> {
        let command = codec::decode(command);
        let command = command.map_err(|_| Trouble::Other("a command is of a newer build"))?;
        let known = self.take(pack).await?;
        let (rules, now) = (self.shared.client.rules(), wall_clock_ms());
        match known
            .unpacked
            .refusal(command, rules, Timestamp::from_millis(now))
        {
            Some((reply, unpacked)) => {
                self.keep(Known { unpacked, ..known });
                Ok(Finding::Refusal(Box::new(reply)))
            }
            None => bring_back(&self.shared, pack).await.map(|()| Finding::Back),
        }
    }

    pub(super) async fn list(&self, listing: &Listing) -> Result<Finding, Trouble> {
        let rows = tables::listed(&self.shared, listing).await?;
        self.read(&rows, Part::Listed).map(Finding::Listed)
    }

    pub(super) async fn holdings(
        &self,
        person: UserId,
        kind: Kind,
        limit: u32,
    ) -> Result<Finding, Trouble> {
        let rows = tables::holdings(&self.shared, (person, kind), limit).await?;
        self.read(&rows, Part::Of(person)).map(Finding::Holdings)
    }

    fn read<T: DeserializeOwned>(
        &self,
        rows: &[tables::Sealed],
        part: Part,
    ) -> Result<Vec<Named<T>>, Trouble> {
        let read = |(pack, sealed): &tables::Sealed| {
            let value = sealing::read(&self.shared.seal, (*pack, part), sealed);
            value.ok_or(Trouble::Lost(pack.entity))
        };
        rows.iter().map(read).collect()
    }
}
