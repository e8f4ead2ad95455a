//! The replies of spaces on the wire.

use processing_unit::units::Json;
use processing_unit::units::spaces::{Attempt, Edit, Entry, Written};
use schemars::JsonSchema;
use serde::Serialize;
use serde_json::Value;

use crate::calls::CallResponse;
use crate::convert::time;

/// The size of an entry's JSON without its key, value and error.
pub(super) const ENTRY_OVERHEAD_BYTES: usize = 224;

/// An entry of a space.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct SpaceEntry {
    key: String,
    /// Any JSON.
    #[schemars(with = "Value")]
    pub(super) value: Json,
    /// Rises with each write, take and release; after a restore, only if the clock is past the last write. It is below 2^53.
    pub(super) version: u64,
    /// From this time on, the entry is absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) expires_at: Option<String>,
    /// Until this time, it is leased or delayed, and cannot be taken.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) leased_until: Option<String>,
    /// How often it was leased since it was written as a new job.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) deliveries: Option<u32>,
    /// The job's failed attempts.
    #[serde(skip_serializing_if = "Option::is_none")]
    failures: Option<u32>,
    /// The error of the last one.
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<String>,
    /// `result`, `dead`, or `lock` for a lock without a value. Absent for all other entries.
    #[serde(skip_serializing_if = "Option::is_none")]
    kind: Option<&'static str>,
    /// True until its taker renews the lease, which starts the attempt.
    #[serde(skip_serializing_if = "Option::is_none")]
    tentative: Option<bool>,
}

impl From<Entry> for SpaceEntry {
    fn from(entry: Entry) -> Self {
        Self {
            key: entry.key,
            value: entry.value,
            version: entry.version,
            expires_at: entry.expires_at.map(time),
            leased_until: entry.leased_until.map(time),
            deliveries: (entry.deliveries > 0).then_some(entry.deliveries),
            failures: (entry.marks.failures > 0).then_some(entry.marks.failures),
            error: entry.error,
            kind: entry.marks.kind.name(),
            tentative: (entry.marks.attempt == Attempt::Tentative).then_some(true),
        }
    }
}

/// The result of a read or a take.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct SpaceFound {
    /// Null if there is none.
    pub(super) entry: Option<SpaceEntry>,
}

/// Copies the value into the reply once. Serde would parse it again, and grow its buffer twice.
pub(super) struct ReadReply(pub(super) SpaceFound);

impl CallResponse for ReadReply {
    type Schema = SpaceFound;

    fn view(&self) -> &impl Serialize {
        &self.0
    }

    fn direct_json(&self) -> Option<Vec<u8>> {
        let mut json = Vec::with_capacity(self.0.json_bytes());
        self.0.write_json(&mut json).ok().map(|()| json)
    }
}

impl SpaceFound {
    /// At least the length of the JSON, unless the entry's key or error needs many escapes.
    pub(super) fn json_bytes(&self) -> usize {
        let texts = self.entry.as_ref().map_or(0, |entry| {
            let error = entry.error.as_ref().map_or(0, String::len);
            entry.key.len() + entry.value.as_str().len() + error
        });
        ENTRY_OVERHEAD_BYTES + texts
    }

    /// Appends the JSON that serde would write.
    pub(super) fn write_json(&self, json: &mut Vec<u8>) -> serde_json::Result<()> {
        fn append(
            json: &mut Vec<u8>,
            start: &str,
            field: Option<&impl Serialize>,
        ) -> serde_json::Result<()> {
            let Some(field) = field else { return Ok(()) };
            json.extend_from_slice(start.as_bytes());
            serde_json::to_writer(json, field)
        }

        let Some(entry) = &self.entry else {
            return serde_json::to_writer(json, self);
        };
        append(json, r#"{"entry":{"key":"#, Some(&entry.key))?;
        json.extend_from_slice(br#","value":"#);
        json.extend_from_slice(entry.value.as_str().as_bytes());
        append(json, r#","version":"#, Some(&entry.version))?;
        append(json, r#","expires_at":"#, entry.expires_at.as_ref())?;
        append(json, r#","leased_until":"#, entry.leased_until.as_ref())?;
        append(json, r#","deliveries":"#, entry.deliveries.as_ref())?;
        append(json, r#","failures":"#, entry.failures.as_ref())?;
        append(json, r#","error":"#, entry.error.as_ref())?;
        append(json, r#","kind":"#, entry.kind.as_ref())?;
        append(json, r#","tentative":"#, entry.tentative.as_ref())?;
        json.extend_from_slice(b"}}");
        Ok(())
    }
}

/// The result of a write, patch or increment.
#[derive(Serialize, JsonSchema)]
pub(super) struct SpaceWritten {
    pub(super) version: u64,
    /// Whether the entry was absent before.
    pub(super) created: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    expires_at: Option<String>,
    /// The sum of an increment.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<f64>")]
    value: Option<Json>,
}

impl From<Written> for SpaceWritten {
    fn from(written: Written) -> Self {
        Self {
            version: written.version,
            created: !written.existed,
            expires_at: written.expires_at.map(time),
            value: written.number,
        }
    }
}

/// The result of a delete or an acknowledgement.
#[derive(Serialize, JsonSchema)]
pub(super) struct SpaceDeleted {
    /// False if the entry was absent, or if an acknowledged entry stays because it contains new work.
    deleted: bool,
}

impl From<Written> for SpaceDeleted {
    fn from(written: Written) -> Self {
        Self {
            deleted: written.existed && written.version == 0,
        }
    }
}

/// The result of a touch.
#[derive(Serialize, JsonSchema)]
pub(super) struct SpaceTouched {
    /// False if the entry is absent.
    touched: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    expires_at: Option<String>,
}

impl From<Written> for SpaceTouched {
    fn from(written: Written) -> Self {
        Self {
            touched: written.existed,
            expires_at: written.expires_at.map(time),
        }
    }
}

/// The result of a renewal or a release.
#[derive(Serialize, JsonSchema)]
pub(super) struct SpaceLease {
    /// 0 after the release of a lock without a value.
    version: u64,
    /// After a release: the end of the delay, if there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    leased_until: Option<String>,
    /// The length of a renewed lease that is shorter than requested, because the entry expires. In a batch, 0 means that it has ended.
    #[serde(skip_serializing_if = "Option::is_none")]
    lease_ms: Option<u64>,
}

impl From<Written> for SpaceLease {
    fn from(written: Written) -> Self {
        Self {
            version: written.version,
            leased_until: written.leased_until.map(time),
            lease_ms: written.lease_ms,
        }
    }
}

/// The result of one of several operations. That of a check is empty.
#[derive(Serialize, JsonSchema)]
#[serde(untagged)]
pub(super) enum SpaceResult {
    Written(SpaceWritten),
    Deleted(SpaceDeleted),
    Lease(SpaceLease),
    Touched(SpaceTouched),
    Retried {
        /// False unless the entry was a dead job.
        retried: bool,
    },
    Checked {},
}

impl SpaceResult {
    /// The conversion for the result of this edit.
    pub(super) fn view_of(edit: &Edit) -> fn(Written) -> Self {
        match edit {
            Edit::Write { .. } | Edit::Patch { .. } | Edit::Increment { .. } => {
                |done| Self::Written(done.into())
            }
            Edit::Delete | Edit::Ack { .. } => |done| Self::Deleted(done.into()),
            Edit::Renew { .. } | Edit::Release { .. } | Edit::Fail { .. } => {
                |done| Self::Lease(done.into())
            }
            Edit::Touch { .. } => |done| Self::Touched(done.into()),
            Edit::Retry => |done| Self::Retried {
                retried: done.existed,
            },
            Edit::Check | Edit::Confirm { .. } => |_| Self::Checked {},
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_direct_json_of_a_read_equals_that_of_serde() {
        for deliveries in [None, Some(2)] {
            let entry = Some(SpaceEntry {
                key: "\"ü".to_owned(),
                value: Json::parse(b"[1.10]", 16).expect("JSON"),
                version: 7,
                expires_at: deliveries.map(|_| "later".to_owned()),
                leased_until: deliveries.map(|_| "soon".to_owned()),
                deliveries,
                failures: deliveries,
                error: deliveries.map(|_| "a\nb".to_owned()),
                kind: deliveries.map(|_| "dead"),
                tentative: deliveries.map(|_| true),
            });
            let reply = ReadReply(SpaceFound { entry });
            let expected = serde_json::to_vec(&reply.0).expect("JSON");
            assert_eq!(reply.direct_json(), Some(expected));
        }
    }
}
