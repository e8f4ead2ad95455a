//! The history of one entity of a deployed unit, or of a space's entry, as text or as its subscribers' messages.
//!
//! Only the unit's author knows which stored values are confidential, so without `--private` the output has only the data that
//! subscribers received. JSON is printed in canonical form, because the database does not keep the order of fields.

use std::io::Write;

use cli_shared::output::plain;
use data_pump::audit::canonical_json;
use grid_core::Cursor;
use processing_unit::units::spaces::EntryChange;
use processing_unit::units::{self, Address, Audience, Event, Json, Row};
use processing_unit::{AnyChange, Moment};
use serde_json::{Value, json};

use super::{Entry, Renderer};
use crate::common::time_format;

/// The output format of [`UnitHistory`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum UnitFormat {
    /// One line per write or event, without stored values, row keys and the data of private events.
    Text,
    /// The same lines with all data.
    PrivateText,
    /// One WebSocket message per event that subscribers received.
    Messages,
}

/// Writes the lines of an entity's history to `out`.
pub(crate) struct UnitHistory<W> {
    entity: Address,
    format: UnitFormat,
    out: W,
    lines: u64,
    /// The value of a space's entry so far, which stored changes of its lease leave out.
    value: Json,
}

fn canonical(json: &Json) -> String {
    canonical_json(json.as_str()).unwrap_or_else(|| json.as_str().to_owned())
}

fn change_as_json(logged: &Entry, change: &EntryChange, value: &Json) -> String {
    let entry = &change.entry;
    format!(
        r#"{{"reason":"{}","key":{},"version":{},"value":{},"expires_at":{},"leased_until":{},"timestamp":{}}}"#,
        change.reason.name(),
        json!(entry.key),
        entry.version,
        canonical(value),
        json!(entry.expires_at.map(Moment)),
        json!(entry.leased_until.map(Moment)),
        logged.at.as_millis()
    )
}

impl<W: Write> UnitHistory<W> {
    pub(crate) fn new(entity: Address, format: UnitFormat, out: W) -> Self {
        Self {
            entity,
            format,
            out,
            lines: 0,
            value: Json::null(),
        }
    }

    fn describe_row(&self, row: &Row) -> String {
        let is_private = self.format == UnitFormat::PrivateText;
        let subject = match row.key.split_once('/') {
            _ if row.key.is_empty() => "state".to_owned(),
            _ if is_private => format!("row {}", row.key),
            Some((collection, _)) => format!("row of {collection}"),
            None => "row".to_owned(),
        };
        match (row.is_deleted, is_private) {
            (true, _) => format!("deleted {subject}"),
            (false, false) => format!("stored  {subject}"),
            (false, true) => {
                let (version, value) = (row.state_version, canonical(&row.value));
                format!("stored  {subject} (state version {version})  {value}")
            }
        }
    }

    fn describe_change(&self, change: &EntryChange) -> String {
        let (reason, entry) = (change.reason, &change.entry);
        let mut parts = vec![format!("{:12}  version {}", reason.name(), entry.version)];
        for (label, time) in [
            ("expires", entry.expires_at),
            ("leased until", entry.leased_until),
        ] {
            parts.extend(time.map(|at| format!("{label} {}", time_format::full(at))));
        }
        if self.format == UnitFormat::PrivateText && !reason.removes() {
            parts.push(canonical(&self.value));
        }
        parts.join("  ")
    }

    fn describe_event(&self, event: &Event) -> String {
        let (name, data) = (&event.name, canonical(&event.data));
        match (event.audience, self.format) {
            (Audience::Private, UnitFormat::PrivateText) => {
                format!("event   {name} (private)  {data}")
            }
            (Audience::Private, _) => format!("event   {name} (private)"),
            _ => format!("event   {name}  {data}"),
        }
    }

    fn message(&self, entry: &Entry, seq: u32, event: &Event) -> String {
        let cursor = Cursor {
            partition: entry.partition,
            index: entry.index,
            seq,
        };
        format!(
            r#"{{"type":"unit_event","topic":"{}","topic_id":"{}","data":{{"entity":{},"name":{},"data":{}}},"cursor":"{cursor}","timestamp":{}}}"#,
            units::TOPIC,
            event.of.key,
            Value::from(self.entity.to_string()),
            Value::from(event.name.as_str()),
            canonical(&event.data),
            entry.at.as_millis()
        )
    }

    fn line(&self, entry: &Entry, seq: u32, change: &dyn AnyChange) -> Option<String> {
        let text = match (change.as_unit_change()?, self.format) {
            (units::Change::Event(event), UnitFormat::Messages) => {
                let was_sent = event.audience != Audience::Private;
                return was_sent.then(|| self.message(entry, seq, event));
            }
            (units::Change::Space(change), UnitFormat::Messages) => {
                return Some(change_as_json(entry, change, &self.value));
            }
            (_, UnitFormat::Messages)
            | (units::Change::Activated(_) | units::Change::Deployed(_), _) => return None,
            (units::Change::Stored(row), _) => self.describe_row(row),
            (units::Change::Space(change), _) => self.describe_change(change),
            (units::Change::Event(event), _) => self.describe_event(event),
        };
        Some(format!("{}  {}", time_format::full(entry.at), plain(&text)))
    }

    fn heading(&self) -> Option<String> {
        let hint = match self.format {
            UnitFormat::Text => "  (--private shows stored values and private events)",
            UnitFormat::PrivateText => "",
            UnitFormat::Messages => return None,
        };
        Some(format!("{}{hint}", plain(&self.entity.to_string())))
    }
}

impl<W: Write> Renderer for UnitHistory<W> {
    fn entry(&mut self, entry: &Entry, is_shown: bool) -> anyhow::Result<()> {
        for (seq, change) in &entry.changes {
            if let Some(units::Change::Space(change)) = change.as_unit_change()
                && !change.lacks_value()
            {
                self.value.clone_from(&change.entry.value);
            }
            if !is_shown {
                continue;
            }
            let Some(line) = self.line(entry, *seq, &**change) else {
                continue;
            };
            if self.lines == 0
                && let Some(heading) = self.heading()
            {
                writeln!(self.out, "{heading}")?;
            }
            writeln!(self.out, "{line}")?;
            self.lines += 1;
        }
        Ok(())
    }

    fn finish(&mut self) -> anyhow::Result<u64> {
        if self.lines == 0
            && let Some(heading) = self.heading()
        {
            writeln!(self.out, "{heading}\n(nothing happened)")?;
        }
        self.out.flush()?;
        Ok(self.lines)
    }
}
