//! A ring's notices and pace, and the hashes of its recordings.

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};

use super::checks::{self, CODE_BYTES_MAX, LINE_BYTES_MAX, require};
use super::messages::{
    Announce, Announcement, Change, LateBid, Recording, Rejection, RingChanged, RingNotices,
    SetStream,
};
use super::state::Sale;
use crate::common::validation::NOTE_BYTES_MAX;
use crate::ids::{Actor, UserId};
use crate::messages::Context;

/// A longer time from one lot to the next is a break, and does not count towards the pace.
const LOT_MS_MAX: u64 = 300_000;
/// The pace is a moving average over about this many lots.
const PACE_LOTS: u64 = 5;

/// The state of a ring that outlasts its current lot.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Webcast {
    pub(super) notices: RingNotices,
    /// The sender of the latest action.
    pub(super) clerk: Option<UserId>,
    pub(super) pace_ms: Option<u64>,
    last_opened_at: Option<Timestamp>,
}

impl Webcast {
    pub(super) fn count_opening(&mut self, now: Timestamp) {
        let before = self.last_opened_at.replace(now);
        let took = before.map(|before| now.as_millis().saturating_sub(before.as_millis()));
        if let Some(took) = took.filter(|took| *took <= LOT_MS_MAX) {
            let pace = self.pace_ms.unwrap_or(took);
            self.pace_ms = Some((pace * (PACE_LOTS - 1) + took) / PACE_LOTS);
        }
    }
}

fn is_https_address(url: &str) -> bool {
    let is_plain = |rest: &str| {
        let host = rest.split(['/', '?', '#']).next().unwrap_or_default();
        !host.is_empty()
            && !host.contains('@')
            && !rest.contains(|it: char| it.is_whitespace() || it.is_control() || it == '\\')
    };
    url.strip_prefix("https://").is_some_and(is_plain)
}

impl Sale {
    pub(super) fn webcast_mut(&mut self, ring: u32) -> &mut Webcast {
        self.webcasts.entry(ring).or_default()
    }

    /// Notifies the subscribers, unless the notices stay the same.
    fn change_notices(
        &mut self,
        context: Context,
        ring: u32,
        change: impl FnOnce(&mut RingNotices),
    ) -> Box<RingNotices> {
        let sale_id = self.sale_id;
        let notices = &mut self.webcast_mut(ring).notices;
        let before = notices.clone();
        change(notices);
        if *notices != before {
            let notices = notices.clone();
            context.emit(Change::Ring(Box::new(RingChanged {
                sale_id,
                ring,
                notices,
            })));
        }
        Box::new(notices.clone())
    }

    pub(super) fn announce(
        &mut self,
        context: Context,
        request: Announce,
    ) -> Result<Box<RingNotices>, Rejection> {
        checks::ring(request.ring)?;
        checks::text("text", request.text.as_ref(), LINE_BYTES_MAX)?;
        let at = context.now().into();
        let message = request.text.map(|text| Announcement { text, at });
        Ok(self.change_notices(context, request.ring, |notices| notices.message = message))
    }

    pub(super) fn set_stream(
        &mut self,
        context: Context,
        request: SetStream,
    ) -> Result<Box<RingNotices>, Rejection> {
        checks::ring(request.ring)?;
        let url = request.url.map(|url| url.trim().to_owned());
        checks::text("url", url.as_ref(), NOTE_BYTES_MAX)?;
        let rule = "an address that begins with https://, without spaces or a password";
        require(url.as_deref().is_none_or(is_https_address), "url", rule)?;
        Ok(self.change_notices(context, request.ring, |notices| notices.stream_url = url))
    }

    /// Keeps only the first bid after a hammer, so that late bidders cannot flood the subscribers.
    pub(super) fn show_late_bid(&mut self, context: Context, ring: u32, late: LateBid) {
        self.change_notices(context, ring, |notices| {
            notices.late_bid.get_or_insert(late);
        });
    }

    pub(super) fn clear_late_bid(&mut self, context: Context, ring: u32) {
        self.change_notices(context, ring, |notices| notices.late_bid = None);
    }

    /// The sale does not keep the hash: the audit trail does. Named staff may not send it, because they could be a party to a dispute.
    pub(super) fn log_recording(
        &self,
        context: Context,
        by: Actor,
        recording: Recording,
    ) -> Result<Recording, Rejection> {
        if !by.is_manager {
            return Err(Rejection::Forbidden("only managers may".to_owned()));
        }
        checks::ring(recording.ring)?;
        checks::text("file", Some(&recording.file), CODE_BYTES_MAX)?;
        let is_name = |it: u8| it.is_ascii_alphanumeric() || b"-_.".contains(&it);
        let is_plain = recording.file.bytes().all(is_name) && !recording.file.starts_with('.');
        require(
            is_plain,
            "file",
            "a name of letters, digits, '-', '_' and '.'",
        )?;
        let is_digit = |it: u8| matches!(it, b'0'..=b'9' | b'a'..=b'f');
        let is_hash = recording.sha256.len() == 64 && recording.sha256.bytes().all(is_digit);
        require(is_hash, "sha256", "64 lower-case hexadecimal digits")?;
        require(
            recording.started_at.0 <= recording.ended_at.0,
            "ended_at",
            "not before started_at",
        )?;
        context.emit(Change::Recorded(Box::new(recording.clone())));
        Ok(recording)
    }
}
