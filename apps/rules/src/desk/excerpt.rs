//! Lets a pump answer a desk's queries from both memory and the archive.
//!
//! A pack holds only requests. Access to them depends on the desk's current staff, and lists and statistics span several packs and
//! the requests in memory. The desk supplies those parts in one read, so a concurrent eviction neither hides nor repeats a request.

use std::cmp::Reverse;

use grid_core::{CodecError, codec};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::blocks::block_of;
use super::figures::{REQUESTS_COUNTED_MAX, Sample, days_ago, figures, samples};
use super::queries::{Answer, FiguresQuery, RequestLine, RequestLines, RequestsQuery, StaffQuery};
use super::request::RequestStatus;
use super::request_list::{REQUESTS_LISTED_MAX, requests};
use super::state::{ArchivedBlock, Desk, DeskConfig};
use crate::archive::ended::messages::ArchiveRef;
use crate::common::named::Named;
use crate::ids::UserId;

/// A desk's current settings, and optionally an answer that still lacks its archived requests.
#[derive(Debug, Serialize, Deserialize)]
pub struct DeskExcerpt {
    pub(super) desk_id: Uuid,
    pub(super) config: DeskConfig,
    partial: Option<PartialAnswer>,
    /// The packs that the answer may need, each with its highest number, ascending.
    packs: Vec<(u32, ArchiveRef)>,
}

#[derive(Debug, Serialize, Deserialize)]
enum PartialAnswer {
    List {
        asked: RequestsQuery,
        caller: UserId,
        page: RequestLines,
    },
    Figures {
        asked: FiguresQuery,
        samples: Vec<Sample>,
    },
}

impl DeskExcerpt {
    pub(super) fn of(desk_id: Uuid, desk: &Desk, query: Option<&(StaffQuery, UserId)>) -> Self {
        let packs_between = |oldest: u32, newest: u32, counts: &dyn Fn(&ArchivedBlock) -> bool| {
            let blocks = desk.archived.range(block_of(oldest)..);
            let blocks = blocks.take_while(|(block, _)| **block <= block_of(newest));
            let blocks = blocks.filter(|(_, block)| block.last >= oldest && counts(block));
            blocks.map(|(_, block)| (block.last, block.pack)).collect()
        };
        let (packs, partial) = match query {
            Some(&(StaffQuery::Requests(query), caller)) => {
                let page = requests(desk, caller, query);
                let may_match = query.status.is_none_or(RequestStatus::is_over);
                let packs =
                    packs_between(page.next.unwrap_or(1), query.newest(desk), &|_| may_match);
                (
                    packs,
                    Some(PartialAnswer::List {
                        asked: query,
                        caller,
                        page,
                    }),
                )
            }
            Some(&(StaffQuery::Figures(query), _)) => {
                let oldest = desk
                    .filed_count()
                    .saturating_sub(REQUESTS_COUNTED_MAX as u32);
                let is_recent =
                    |block: &ArchivedBlock| days_ago(block.last_filed_at, query).is_some();
                let (packs, samples) = (
                    packs_between(oldest, desk.filed_count(), &is_recent),
                    samples(desk, query),
                );
                (
                    packs,
                    Some(PartialAnswer::Figures {
                        asked: query,
                        samples,
                    }),
                )
            }
            _ => (Vec::new(), None),
        };
        Self {
            desk_id,
            config: desk.config.clone(),
            partial,
            packs,
        }
    }

    /// Empty if encoding fails, which [`Self::decode`] then reports.
    pub(super) fn encode(self) -> Vec<u8> {
        codec::encode(&Named(self)).unwrap_or_default()
    }

    /// Decodes the content of [`Answer::Excerpt`].
    ///
    /// # Errors
    /// The desk does not exist, or the bytes come from a newer build.
    #[inline(never)]
    pub fn decode(bytes: &[u8]) -> Result<Self, CodecError> {
        codec::decode::<Named<Self>>(bytes).map(|named| named.0)
    }

    /// The next pack to pass to [`Self::add`], or `None` once the answer is complete.
    pub fn next_pack(&mut self) -> Option<ArchiveRef> {
        let (last, pack) = self.packs.pop()?;
        match &self.partial {
            Some(PartialAnswer::List { page, .. }) if page.next > Some(last) => None,
            _ => Some(pack),
        }
    }

    /// Merges the requests of a pack into the answer.
    pub fn add(&mut self, lines: Vec<RequestLine>) {
        match &mut self.partial {
            Some(PartialAnswer::List {
                asked: query,
                caller,
                page,
            }) => {
                let oldest = page.next.unwrap_or(1);
                let is_wanted = |line: &RequestLine| {
                    line.request.number >= oldest && query.matches(&line.request, *caller)
                };
                page.requests.extend(lines.into_iter().filter(is_wanted));
                page.requests
                    .sort_by_key(|line| Reverse(line.request.number));
                page.requests.truncate(REQUESTS_LISTED_MAX);
                if let Some(last) = page.requests.get(REQUESTS_LISTED_MAX - 1) {
                    page.next = Some(last.request.number).filter(|number| *number > 1);
                }
            }
            Some(PartialAnswer::Figures {
                asked: query,
                samples,
            }) => {
                samples.extend(
                    lines
                        .iter()
                        .filter_map(|line| Sample::of(&line.request, *query)),
                );
            }
            None => {}
        }
    }

    /// The list or the statistics, if the excerpt was made for one of them.
    #[must_use]
    pub fn into_answer(self) -> Option<Answer> {
        Some(match self.partial? {
            PartialAnswer::List { page, .. } => Answer::Requests(page),
            PartialAnswer::Figures {
                asked: query,
                mut samples,
            } => {
                samples.sort_by_key(|sample| Reverse(sample.number));
                Answer::Figures(figures(&self.config, query, &samples))
            }
        })
    }
}
