//! Answers queries about archived entities, one at a time, with a small LRU cache of unpacked packs.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};

use app_rules::archive::ended::{ArchiveRef, Kind};
use app_rules::archive::pump_api::{
    ArchiveEntry, Listing, PumpResponse, SaleListing, SaleScope, UserRecords,
};
use app_rules::auctions::saleroom::{self, FindLots, FoundLots, QueryKind, Search, SearchCursor};
use app_rules::{Answer, ArchivedEntity, Named, Query, Unit, UserId, domains};
use grid_core::{Space as _, Timestamp};

use super::encryption::{self, Part};
use super::error::PackError;
use super::reload::{fetch, reload_entity};
use super::shared::Shared;
use super::{desks, tables};

/// The most packs in the cache.
const UNPACKED_MAX: usize = 16;
/// The most pack bytes in the cache, except that the newest pack always stays. Unpacked, they take about five times as much.
const UNPACKED_BYTES_MAX: usize = 8 << 20;
/// How long one list may keep the node's only reader busy.
const SEARCH_TIME_MAX: Duration = Duration::from_secs(5);
/// The most sales that one search for lots unpacks: the latest that have all its words.
const SALES_SEARCHED_MAX: u32 = 16;
/// A search for lots starts no further sale after this long. Its caller waits little longer.
const LOT_SEARCH_TIME_MAX: Duration = Duration::from_secs(1);
/// A user's list takes no further sale at this encoded size, since one answer must fit a frame.
const OWN_SALES_BYTES_MAX: usize = 8 << 20;

struct CachedPack {
    pack: ArchiveRef,
    bytes: usize,
    unpacked: ArchivedEntity,
}

/// Serves queries from archived packs, and caches the unpacked ones.
pub(super) struct Reader {
    shared: Arc<Shared>,
    /// Most recently used first.
    cache: VecDeque<CachedPack>,
}

impl Reader {
    pub(super) const fn new(shared: Arc<Shared>) -> Self {
        let cache = VecDeque::new();
        Self { shared, cache }
    }

    pub(super) fn clear_cache(&mut self) {
        self.cache.clear();
    }

    async fn take(&mut self, pack: ArchiveRef) -> Result<CachedPack, PackError> {
        let mut cached = self.take_cached_or_fetch(pack).await?;
        if let Some(desk_id) = cached.unpacked.desk_id() {
            cached
                .unpacked
                .configure(desks::excerpt(&self.shared, desk_id, None).await?);
        }
        Ok(cached)
    }

    async fn take_cached_or_fetch(&mut self, pack: ArchiveRef) -> Result<CachedPack, PackError> {
        let place = self.cache.iter().position(|cached| cached.pack == pack);
        if let Some(cached) = place.and_then(|place| self.cache.remove(place)) {
            return Ok(cached);
        }
        let packed = fetch(&self.shared, pack).await?;
        let bytes = packed.len();
        let unpacking =
            tokio::task::spawn_blocking(move || ArchivedEntity::new(pack.entity, &packed));
        match unpacking.await {
            Ok(Ok(unpacked)) => Ok(CachedPack {
                pack,
                bytes,
                unpacked,
            }),
            _ => Err(PackError::Other("a pack is of a newer build")),
        }
    }

    fn put_back(&mut self, cached: CachedPack) {
        let mut bytes = cached.bytes;
        let fitting = self.cache.iter().take_while(|older| {
            bytes += older.bytes;
            bytes <= UNPACKED_BYTES_MAX
        });
        let fitting = fitting.count();
        self.cache.truncate(fitting.min(UNPACKED_MAX - 1));
        self.cache.push_front(cached);
    }

    /// Answers a query as the grid would have.
    pub(super) async fn query(
        &mut self,
        pack: ArchiveRef,
        query: &Query,
    ) -> Result<PumpResponse, PackError> {
        if let Some(finding) = desks::answer_over_packs(&self.shared, query).await? {
            return Ok(finding);
        }
        let cached = self.take(pack).await?;
        let answer = cached.unpacked.query(query);
        self.put_back(cached);
        Ok(PumpResponse::Answer(Box::new(answer)))
    }

    /// Loads a pack back into the grid for a command, unless the command would be rejected.
    pub(super) async fn reload_for_command(
        &mut self,
        pack: ArchiveRef,
        command: &[u8],
    ) -> Result<PumpResponse, PackError> {
        let command = Unit::wire_codec().decode_command(command);
        let command = command.map_err(|_| PackError::Other("a command is of a newer build"))?;
        let cached = self.take(pack).await?;
        let (level, now) = (self.shared.client.feature_level(), grid::time::now_ms());
        match cached
            .unpacked
            .check_rejected(command, level, Timestamp::from_millis(now))
        {
            Some((reply, unpacked)) => {
                self.put_back(CachedPack { unpacked, ..cached });
                Ok(PumpResponse::Rejection(Box::new(reply)))
            }
            None => reload_entity(&self.shared, pack)
                .await
                .map(|()| PumpResponse::Reloaded),
        }
    }

    /// A page of archived entities. Candidates that SQL could not filter are filtered here, so a page may take several queries.
    pub(super) async fn list(&self, listing: &Listing) -> Result<PumpResponse, PackError> {
        let limit = listing.limit.clamp(1, tables::ROWS_MAX);
        let deadline = Instant::now() + SEARCH_TIME_MAX;
        let (mut page, mut after, mut batch) = (Vec::new(), listing.after, limit);
        while Instant::now() < deadline {
            let candidates = tables::listed(&self.shared, listing, (after, batch)).await?;
            for candidate in &candidates {
                let listed =
                    Named(self.decrypt(&candidate.listed, Part::Listed, ArchiveEntry::decode)?);
                if candidate.is_filtered || matches_filter(listing, &listed.0) {
                    page.push(listed);
                }
                if page.len() == limit as usize {
                    return Ok(PumpResponse::Page(page));
                }
                after = Some(candidate.listed.0.entity);
            }
            if candidates.len() < batch as usize {
                return Ok(PumpResponse::Page(page));
            }
            batch = tables::ROWS_MAX;
        }
        // The caller would mistake a short page for the end of the list.
        Err(PackError::Other("the search of the archive takes too long"))
    }

    pub(super) async fn sales(&self, listing: SaleListing) -> Result<PumpResponse, PackError> {
        let rows = tables::sales(&self.shared, listing, &[]).await?;
        let listed = rows.iter().map(|row| {
            self.decrypt(row, Part::Listed, ArchiveEntry::decode)
                .map(Named)
        });
        listed.collect::<Result<_, _>>().map(PumpResponse::Page)
    }

    /// Searches the lots of the latest matching sales. The result is marked as partial if more sales match.
    pub(super) async fn find_lots(
        &mut self,
        request: &FindLots,
    ) -> Result<PumpResponse, PackError> {
        let mut search =
            Search::new(request).map_err(|_| PackError::Other("a search exceeds its limits"))?;
        let deadline = Instant::now() + LOT_SEARCH_TIME_MAX;
        let listing = SaleListing {
            scope: SaleScope::Public,
            after: None,
            limit: SALES_SEARCHED_MAX + 1,
        };
        let sales = tables::sales(&self.shared, listing, &search.required_words()).await?;
        let mut is_partial = false;
        for (searched, (pack, _)) in (0..).zip(sales) {
            is_partial = searched == SALES_SEARCHED_MAX || Instant::now() > deadline;
            if is_partial {
                break;
            }
            let cached = self.take(pack).await?;
            let mut next = Some(SearchCursor::Sale(pack.entity, 0));
            while let Some(from @ SearchCursor::Sale(..)) = next.take() {
                let query = saleroom::Query::from(QueryKind::Find {
                    asked: Box::new(request.clone()),
                    from,
                });
                if let Answer::Domain(Named(domains::Answer::Saleroom(saleroom::Answer::Found(
                    part,
                    further,
                )))) = cached.unpacked.query(&Query::Domain(Named(query.into())))
                {
                    search.merge(part);
                    next = further;
                }
                tokio::task::yield_now().await;
            }
            self.put_back(cached);
        }
        Ok(PumpResponse::Lots(Named(FoundLots {
            is_partial,
            ..search.into_partial()
        })))
    }

    /// A user's first `limit` rows of each list. The rest is cut here, since one answer must fit a frame.
    pub(super) async fn holdings(
        &self,
        person: UserId,
        kind: Kind,
        limit: u32,
    ) -> Result<PumpResponse, PackError> {
        let rows = tables::holdings(&self.shared, (person, kind), limit).await?;
        let [mut tickets, mut orders, mut bids, mut requests] = [limit as usize; 4];
        let mut bytes = 0;
        let mut holdings = Vec::with_capacity(rows.len());
        for row in &rows {
            if kind == Kind::Sale && bytes >= OWN_SALES_BYTES_MAX {
                break;
            }
            let (mut holding, length) = self.decrypt(row, Part::Of(person), |bytes| {
                Ok((UserRecords::decode(bytes)?, bytes.len()))
            })?;
            bytes += length;
            // Gateways list an event's tickets in this order.
            holding.tickets.sort_by_key(|own| own.ticket.ticket_id);
            truncate(&mut holding.tickets, &mut tickets);
            truncate(&mut holding.orders, &mut orders);
            truncate(&mut holding.bids, &mut bids);
            truncate(&mut holding.requests, &mut requests);
            holdings.push(Named(holding));
        }
        Ok(PumpResponse::UserRecords(holdings))
    }

    fn decrypt<T>(
        &self,
        (pack, sealed): &tables::Sealed,
        part: Part,
        decode: fn(&[u8]) -> Result<T, grid_core::CodecError>,
    ) -> Result<T, PackError> {
        encryption::open(&self.shared.pump.seal, (*pack, part), sealed)
            .and_then(|bytes| decode(&bytes).ok())
            .ok_or(PackError::Lost(pack.entity))
    }
}

fn truncate<T>(items: &mut Vec<T>, room: &mut usize) {
    items.truncate(*room);
    *room -= items.len();
}

/// The same filter as for the entities in memory.
fn matches_filter(listing: &Listing, listed: &ArchiveEntry) -> bool {
    let normalise = match listed {
        ArchiveEntry::Event(..) => app_rules::fold,
        _ => str::to_lowercase,
    };
    let wanted = normalise(listing.text.as_deref().unwrap_or_default());
    let has_text = |text: &String| normalise(text).contains(&wanted);
    match listed {
        ArchiveEntry::Event(event, _) => [&event.name, &event.artist, &event.venue]
            .into_iter()
            .any(has_text),
        ArchiveEntry::Sale(_) | ArchiveEntry::Requests(_) => false,
        ArchiveEntry::Auction(auction) => {
            let category = listing.category.as_ref();
            has_text(&auction.terms.title)
                && category.is_none_or(|category| *category == auction.terms.category)
                && listing.status.is_none_or(|status| status == auction.status)
        }
    }
}
