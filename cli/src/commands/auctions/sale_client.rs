//! The gateway requests with which the import and the demo create a sale with lots.

use processing_unit::auctions::saleroom::{LOTS_AT_A_TIME_MAX, NewLot};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use uuid::Uuid;

use crate::api::Api;
use crate::failure::Failure;

/// The lots of one command as JSON, in bytes; a gateway takes 256 KiB.
const LOTS_BYTES_MAX: usize = 200 << 10;

/// The result of a picture's upload.
pub(crate) enum UploadOutcome {
    /// With its id.
    New(String),
    /// The grid already had it.
    Known(String),
    /// With the reason.
    Unfit(String),
}

/// Uploads a picture, unless the grid has it.
pub(crate) async fn send_picture(api: &Api, file: &[u8]) -> anyhow::Result<UploadOutcome> {
    let id = pictures::written(pictures::id_of(file));
    if api.has(&format!("/v1/pictures/{id}/small")).await? {
        return Ok(UploadOutcome::Known(id));
    }
    let Err(error) = api.send::<Value>("/v1/pictures", file).await else {
        return Ok(UploadOutcome::New(id));
    };
    match error.downcast_ref() {
        Some(Failure::Refused { code, message })
            if matches!(code.as_str(), "bad_request" | "message_too_large") =>
        {
            Ok(UploadOutcome::Unfit(message.clone()))
        }
        _ => Err(error),
    }
}

/// Makes a draft.
pub(crate) async fn create(api: &Api, terms: &Value) -> anyhow::Result<Uuid> {
    #[derive(Deserialize)]
    struct CreatedSale {
        sale_id: Uuid,
    }
    let created: CreatedSale = api
        .post("/v1/saleroom/create", &json!({"terms": terms}), None)
        .await?;
    Ok(created.sale_id)
}

/// Splits entries into batches that each fit into one command.
pub(crate) fn batches<T: Serialize>(mut entries: &[T]) -> anyhow::Result<Vec<&[T]>> {
    let mut batches = Vec::new();
    while !entries.is_empty() {
        let (mut count, mut bytes) = (0, 0);
        for entry in entries.iter().take(LOTS_AT_A_TIME_MAX) {
            bytes += serde_json::to_vec(entry)?.len();
            count += usize::from(count == 0 || bytes <= LOTS_BYTES_MAX);
        }
        let (batch, rest) = entries.split_at(count);
        batches.push(batch);
        entries = rest;
    }
    Ok(batches)
}

/// Adds or replaces lots.
pub(crate) async fn set_lots(api: &Api, sale_id: Uuid, lots: &[NewLot]) -> anyhow::Result<()> {
    for batch in batches(lots)? {
        let body = json!({"sale_id": sale_id, "lots": batch});
        let set = api
            .post::<Value>("/v1/saleroom/set-lots", &body, None)
            .await;
        set.map_err(|error| {
            naming_the_entry(error, "lot", |place| Some(&batch.get(place)?.label))
        })?;
    }
    Ok(())
}

/// Replaces the position in a rejection, such as `lots[3]`, with the entry's name, which the user knows from their table.
pub(crate) fn naming_the_entry<'a>(
    mut error: anyhow::Error,
    kind: &str,
    name_at: impl Fn(usize) -> Option<&'a String>,
) -> anyhow::Error {
    if let Some(Failure::Refused { message, .. }) = error.downcast_mut()
        && let Some((place, why)) = message
            .strip_prefix(&format!("{kind}s["))
            .and_then(|rest| rest.split_once("]."))
        && let Some(name) = place.parse().ok().and_then(name_at)
    {
        *message = format!("{kind} {name}, {why}");
    }
    error
}

/// Publishes a draft.
pub(crate) async fn publish(api: &Api, sale_id: Uuid) -> anyhow::Result<()> {
    let body = json!({"sale_id": sale_id});
    api.post::<Value>("/v1/saleroom/publish", &body, None)
        .await
        .map(drop)
}
