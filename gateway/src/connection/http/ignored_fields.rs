//! Lists a request's ignored fields in its response: `"ignored":["colour"]`.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::body::{Body, HttpBody as _, to_bytes};
use axum::response::Response;
use parking_lot::Mutex;
use processing_unit::units::{RawJson, RawJsonRef};

/// The ignored fields of one request, recorded when its body is parsed and added to its response.
#[derive(Clone, Debug, Default)]
pub(crate) struct IgnoredFields(Arc<Mutex<Vec<String>>>);

impl IgnoredFields {
    pub(super) fn note(&self, fields: Vec<String>) {
        if !fields.is_empty() {
            *self.0.lock() = fields;
        }
    }

    /// Adds the fields to a successful response, which is a JSON object. Errors and streams are left unchanged.
    pub(super) async fn add_to(self, response: Response) -> Response {
        let fields = std::mem::take(&mut *self.0.lock());
        if fields.is_empty()
            || !response.status().is_success()
            || response.body().size_hint().exact().is_none()
        {
            return response;
        }
        let (head, body) = response.into_parts();
        // The body is in memory already.
        let Ok(bytes) = to_bytes(body, usize::MAX).await else {
            tracing::error!("a response cannot be read");
            return Response::from_parts(head, Body::empty());
        };
        let body = with_ignored(&bytes, &fields).map_or_else(|_| bytes.into(), Body::from);
        Response::from_parts(head, body)
    }
}

/// Keeps the values as text, so that a unit's numbers are not rounded. A unit's own field `ignored` stays.
fn with_ignored(object: &[u8], fields: &[String]) -> serde_json::Result<Vec<u8>> {
    let ignored = RawJson::of(fields)?;
    let mut answer: BTreeMap<String, RawJsonRef<'_>> = serde_json::from_slice(object)?;
    answer
        .entry("ignored".to_owned())
        .or_insert(ignored.borrowed());
    serde_json::to_vec(&answer)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_large_response_keeps_its_content() {
        let (ignored, value) = (IgnoredFields::default(), "x".repeat(2 << 20));
        ignored.note(vec!["colour".to_owned()]);
        let response = ignored
            .add_to(Response::new(format!(r#"{{"value":"{value}"}}"#).into()))
            .await;
        let body = to_bytes(response.into_body(), usize::MAX)
            .await
            .expect("a body");
        assert!(body == format!(r#"{{"ignored":["colour"],"value":"{value}"}}"#));
    }
}
