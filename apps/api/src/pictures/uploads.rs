//! Reads an uploaded picture and processes it off the threads that serve requests.

use std::sync::Arc;
use std::time::Duration;

use app_rules::archive::pump_api::PictureId;
use axum::body::{Body, HttpBody};
use gateway::body_budget::{BodyBudget, Tier};
use gateway::{ErrorCode, Failure};
use http_body_util::BodyExt;
use pictures::{FILE_BYTES_MAX, PictureError, Prepared};
use tokio::sync::Semaphore;
use tokio::time::timeout;

/// The maximum number of concurrent uploads. Further ones are rejected with `overloaded`.
const FILES_MAX: usize = 8;
/// The maximum number of pictures that are decoded concurrently.
const DECODERS_MAX: usize = 1;
/// The retry delay for a rejected upload.
const RETRY_AFTER_MS: u64 = 1_000;
/// How long a file may take to arrive: 25 MB at 2 Mbit/s.
const ARRIVAL_WAIT: Duration = Duration::from_secs(100);
/// The memory that decoding the largest picture takes.
const DECODING_BYTES: usize = 600 << 20;

/// Limits concurrent uploads and decoding.
#[derive(Debug)]
pub(crate) struct PictureUploads {
    files: Semaphore,
    decoders: Arc<Semaphore>,
}

impl Default for PictureUploads {
    fn default() -> Self {
        Self {
            files: Semaphore::new(FILES_MAX),
            decoders: Arc::new(Semaphore::new(DECODERS_MAX)),
        }
    }
}

fn busy() -> Failure {
    let text = "many pictures are being prepared: send this one again in a moment";
    Failure::retry_after(ErrorCode::Overloaded, text, RETRY_AFTER_MS)
}

fn to_failure(unfit: &PictureError) -> Failure {
    let code = match unfit {
        PictureError::TooLong | PictureError::TooManyPixels(..) => ErrorCode::MessageTooLarge,
        _ => ErrorCode::BadRequest,
    };
    Failure::new(code, unfit.to_string())
}

async fn read(mut body: Body, length: usize) -> Result<Vec<u8>, Failure> {
    let mut file = Vec::with_capacity(length);
    while let Some(frame) = body.frame().await {
        let frame = frame.map_err(|_| Failure::bad_request("the file could not be read"))?;
        let part = frame.into_data().unwrap_or_default();
        if file.len() + part.len() > FILE_BYTES_MAX {
            return Err(to_failure(&PictureError::TooLong));
        }
        file.extend_from_slice(&part);
    }
    Ok(file)
}

impl PictureUploads {
    /// Reads and prepares the picture in a request's body.
    pub(super) async fn receive(
        &self,
        budget: &BodyBudget,
        body: Body,
    ) -> Result<(PictureId, Prepared), Failure> {
        let length = body.size_hint().exact().unwrap_or(FILE_BYTES_MAX as u64);
        if length > FILE_BYTES_MAX as u64 {
            return Err(to_failure(&PictureError::TooLong));
        }
        let _place = self.files.try_acquire().map_err(|_| busy())?;
        let received = budget.reserve_receive(Tier::Staff, length as usize).await?;
        let file = timeout(ARRIVAL_WAIT, read(body, length as usize)).await;
        let file = file.map_err(|_| Failure::bad_request("the file did not arrive in time"))??;
        let permit = Arc::clone(&self.decoders).acquire_owned().await;
        let permit = permit.map_err(|_| busy())?;
        let decoding = budget.reserve_decode(DECODING_BYTES).await?;
        let prepared = tokio::task::spawn_blocking(move || {
            // Decoding continues if the client disconnects, so this task holds the permits.
            let _held = (permit, received, decoding);
            pictures::prepare(&file).map(|prepared| (pictures::id_of(&file), prepared))
        });
        let panicked = |_| Err(PictureError::Damaged("its decoder failed".to_owned()));
        let prepared = prepared.await.unwrap_or_else(panicked);
        prepared.map_err(|unfit| to_failure(&unfit))
    }
}
