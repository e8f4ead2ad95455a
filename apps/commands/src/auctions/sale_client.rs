//! The gateway requests with which the import and the demo create a sale with lots.

use app_rules::auctions::saleroom::{LOTS_AT_A_TIME_MAX, NewLot};
use cli_shared::api::Api;
use cli_shared::failure::Failure;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use uuid::Uuid;

use crate::client::submit;

/// The largest JSON size of one batch, in bytes. A gateway accepts requests of up to 256 KiB.
const LOTS_BYTES_MAX: usize = 200 << 10;

/// The result of a picture's upload.
pub(crate) enum UploadOutcome {
    /// The new picture's ID.
    New(String),
    /// The ID of a picture that the grid already had.
    AlreadyStored(String),
    /// Why the gateway rejected the file.
    Rejected(String),
}

pub(crate) async fn has_picture(api: &Api, id: &str) -> anyhow::Result<bool> {
    api.has(&format!("/v1/pictures/{id}/small")).await
}

/// Uploads a picture, unless the grid has it.
pub(crate) async fn send_picture(api: &Api, file: &[u8]) -> anyhow::Result<UploadOutcome> {
    let id = pictures::format_id(pictures::id_of(file));
    if has_picture(api, &id).await? {
        return Ok(UploadOutcome::AlreadyStored(id));
    }
    let Err(error) = api.send::<Value>("/v1/pictures", file).await else {
        return Ok(UploadOutcome::New(id));
    };
    match error.downcast_ref() {
        Some(Failure::Refused { code, message })
            if matches!(code.as_str(), "bad_request" | "message_too_large") =>
        {
            Ok(UploadOutcome::Rejected(message.clone()))
        }
        _ => Err(error),
    }
}

/// Creates a draft sale.
pub(crate) async fn create(api: &Api, terms: &Value, is_dedicated: bool) -> anyhow::Result<Uuid> {
    #[derive(Deserialize)]
    struct CreatedSale {
        sale_id: Uuid,
    }
    let mut body = json!({"terms": terms});
    // Gateways of earlier releases reject the field.
    if is_dedicated {
        body["dedicated"] = true.into();
    }
    let created: CreatedSale = api.post("/v1/saleroom/create", &body, None).await?;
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

/// Posts `body` once for each batch of `entries`, which goes into the field named by the plural of `kind`. Returns the responses.
pub(crate) async fn post_in_batches<T: Serialize, R: DeserializeOwned>(
    api: &Api,
    (path, mut body): (&str, Value),
    (kind, entries): (&str, &[T]),
    name_of: fn(&T) -> &String,
) -> anyhow::Result<Vec<R>> {
    let mut responses = Vec::new();
    for batch in batches(entries)? {
        body[format!("{kind}s")] = json!(batch);
        let response = api.post(path, &body, None).await;
        let name_at = |index: usize| batch.get(index).map(name_of);
        responses.push(response.map_err(|error| with_entry_name(error, kind, name_at))?);
    }
    Ok(responses)
}

/// Adds or replaces lots.
pub(crate) async fn set_lots(api: &Api, sale_id: Uuid, lots: &[NewLot]) -> anyhow::Result<()> {
    let request = ("/v1/saleroom/set-lots", json!({"sale_id": sale_id}));
    let set = post_in_batches::<_, Value>(api, request, ("lot", lots), |lot| &lot.label);
    set.await.map(drop)
}

/// Replaces the position in a rejection, such as `lots[3]`, with the entry's name, which the user knows from their table.
fn with_entry_name<'a>(
    mut error: anyhow::Error,
    kind: &str,
    name_at: impl Fn(usize) -> Option<&'a String>,
) -> anyhow::Error {
    if let Some(Failure::Refused { message, .. }) = error.downcast_mut()
        && let Some((index, why)) = message
            .strip_prefix(&format!("{kind}s["))
            .and_then(|rest| rest.split_once("]."))
        && let Some(name) = index.parse().ok().and_then(name_at)
    {
        *message = format!("{kind} {name}, {why}");
    }
    error
}

/// Publishes a draft.
pub(crate) async fn publish(api: &Api, sale_id: Uuid) -> anyhow::Result<()> {
    let body = json!({"sale_id": sale_id});
    submit(api, "/v1/saleroom/publish", &body).await
}
