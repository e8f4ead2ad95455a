//! Turns change events into CloudEvents 1.0, in the structured mode of the NATS binding.
//!
//! Users choose entity IDs, so these appear only in the JSON body. NATS subjects and headers have only validated names and numbers.

use std::fmt;

use bytes::Bytes;
use grid_core::{Cursor, Timestamp};
use processing_unit::units::spaces::EntryChange;
use processing_unit::units::{self, Audience, Json};
use processing_unit::{AnyChange, Moment};
use serde::Serialize;
use uuid::Uuid;

use super::error::ExportError;
use super::selection::Selection;
use super::status::Gap;
use crate::application::SqlApplication;

/// The event that informs consumers of lost events. It needs no selection.
const GAP_TYPE: &str = "export.gap";

/// The `id` of a CloudEvent and its `Nats-Msg-Id`: `grid:partition:index:seq`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct EventId {
    pub(super) grid_id: Uuid,
    pub(super) cursor: Cursor,
}

impl EventId {
    pub(super) fn parse(text: &str) -> Option<Self> {
        let (grid_id, cursor) = text.split_once(':')?;
        Some(Self {
            grid_id: grid_id.parse().ok()?,
            cursor: cursor.parse().ok()?,
        })
    }
}

impl fmt::Display for EventId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let cursor = self.cursor;
        let (partition, index, seq) = (cursor.partition.0, cursor.index, cursor.seq);
        write!(f, "{}:{partition}:{index}:{seq}", self.grid_id)
    }
}

/// An encoded event.
#[derive(Debug)]
pub(super) struct Message {
    pub(super) id: EventId,
    pub(super) at: Timestamp,
    /// `prefix.partition.type`.
    pub(super) subject: String,
    pub(super) body: Bytes,
}

#[derive(Serialize)]
struct CloudEvent<'a, D> {
    specversion: &'static str,
    id: String,
    source: String,
    r#type: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    subject: Option<&'a str>,
    time: Moment,
    #[serde(skip_serializing_if = "Option::is_none")]
    partitionkey: Option<Uuid>,
    sequence: String,
    datacontenttype: &'static str,
    data: D,
}

/// The data of a space's event. A removed entry has only its key and version.
#[derive(Serialize)]
struct EntryData<'a> {
    key: &'a str,
    version: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    value: Option<&'a Json>,
    #[serde(skip_serializing_if = "Option::is_none")]
    expires_at: Option<Moment>,
    #[serde(skip_serializing_if = "Option::is_none")]
    leased_until: Option<Moment>,
    #[serde(skip_serializing_if = "Option::is_none")]
    deliveries: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    failures: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    kind: Option<&'static str>,
}

/// Selects and encodes the events of one grid.
#[derive(Debug)]
pub(super) struct Encoder {
    pub(super) application: &'static dyn SqlApplication,
    pub(super) grid_id: Uuid,
    pub(super) subject_prefix: String,
    pub(super) selection: Selection,
    /// Older events are skipped.
    pub(super) since_ms: u64,
}

/// CloudEvents forbids Unicode's noncharacters in attributes. An ID has no control characters, which are forbidden too.
fn is_noncharacter(character: char) -> bool {
    let code = u32::from(character);
    (0xFDD0..=0xFDEF).contains(&code) || code & 0xFFFE == 0xFFFE
}

impl Encoder {
    /// `None` if the change is not exportable, or not selected.
    pub(super) fn encode(
        &self,
        position: (Cursor, Timestamp),
        change: &dyn AnyChange,
    ) -> Result<Option<Message>, ExportError> {
        if position.1.as_millis() < self.since_ms {
            return Ok(None);
        }
        if let Some(units::Change::Event(event)) = change.as_unit_change() {
            let of = &event.of;
            let name = format!("unit.{}.{}.{}", of.unit, of.entity, event.name);
            if event.audience != Audience::Exported || !self.selection.has(&name) {
                return Ok(None);
            }
            let entity_path = of.to_string().replace(is_noncharacter, "\u{FFFD}");
            let message = self.message(position, &name, Some((&entity_path, of.key)), &event.data);
            return message.map(Some);
        }
        if let Some(units::Change::Space(change)) = change.as_unit_change() {
            return self.encode_space_change(position, change).transpose();
        }
        let exportable = self.application.exportable(change);
        let selected = exportable.filter(|(name, ..)| self.selection.has(name));
        let message = selected.map(|(name, entity, data)| {
            self.message(position, name, Some((&entity.to_string(), entity)), data)
        });
        message.transpose()
    }

    fn encode_space_change(
        &self,
        position: (Cursor, Timestamp),
        change: &EntryChange,
    ) -> Option<Result<Message, ExportError>> {
        let EntryChange {
            space,
            reason,
            entry,
            ..
        } = change;
        let name = change
            .is_exported
            .then(|| format!("space.{space}.{}", reason.name()));
        let name = name.filter(|name| self.selection.has(name))?;
        let data = EntryData {
            key: &entry.key,
            version: entry.version,
            value: (!reason.removes()).then_some(&entry.value),
            expires_at: entry.expires_at.map(Moment),
            leased_until: entry.leased_until.map(Moment),
            deliveries: (entry.deliveries > 0).then_some(entry.deliveries),
            failures: (entry.marks.failures > 0).then_some(entry.marks.failures),
            error: entry.error.as_deref(),
            kind: entry.marks.kind.name(),
        };
        let subject = format!("{space}/{}", entry.key).replace(is_noncharacter, "\u{FFFD}");
        Some(self.message(position, &name, Some((&subject, change.id)), data))
    }

    /// The event that stands for a gap. Its `cursor` is the end of the gap's last entry, which no change event has.
    pub(super) fn gap(&self, cursor: Cursor, gap: Gap) -> Result<Message, ExportError> {
        let now = grid::time::now();
        self.message((cursor, now), GAP_TYPE, None, gap)
    }

    /// `entity` is the CloudEvent's `subject` and `partitionkey`.
    fn message(
        &self,
        (cursor, at): (Cursor, Timestamp),
        name: &str,
        entity: Option<(&str, Uuid)>,
        data: impl Serialize,
    ) -> Result<Message, ExportError> {
        let (grid_id, partition) = (self.grid_id, cursor.partition.0);
        let id = EventId { grid_id, cursor };
        let event = CloudEvent {
            specversion: "1.0",
            id: id.to_string(),
            source: format!("/spacegrid/{grid_id}/{partition}"),
            r#type: format!("spacegrid.{name}"),
            subject: entity.map(|(subject, _)| subject),
            time: Moment(at),
            partitionkey: entity.map(|(_, key)| key),
            sequence: format!("{:020}-{:010}", cursor.index, cursor.seq),
            datacontenttype: "application/json",
            data,
        };
        let body = serde_json::to_vec(&event)
            .map_err(|error| ExportError::Encoding(format!("{id}: {error}")))?;
        Ok(Message {
            id,
            at,
            subject: format!("{}.{partition}.{name}", self.subject_prefix),
            body: body.into(),
        })
    }
}
