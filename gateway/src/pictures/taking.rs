//! Reads a picture that is sent, and has it prepared beside the threads that serve bids.

use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, HttpBody};
use axum::extract::Request;
use axum::http::header;
use http_body_util::BodyExt;
use pictures::{FILE_BYTES_MAX, Prepared, Unfit};
use processing_unit::inquiry::PictureId;
use tokio::sync::Semaphore;
use tokio::time::timeout;

use crate::failure::Failure;
use crate::protocol::code::ErrorCode;

/// Files that arrive or wait at a time; the next is refused with `overloaded`.
const FILES_MAX: usize = 8;
/// Pictures that are unpacked at a time.
const UNPACKED_MAX: usize = 1;
/// When whoever was refused tries again, in ms.
const RETRY_AFTER_MS: u64 = 1_000;
/// How long a file may take to arrive: 25 MB at 2 Mbit/s.
const ARRIVAL_WAIT: Duration = Duration::from_secs(100);
/// How long the rest of a refused file is read and thrown away.
const REFUSED_READ_FOR: Duration = Duration::from_secs(10);

/// See the module.
#[derive(Debug)]
pub(crate) struct Taking {
    files: Semaphore,
    unpacking: Arc<Semaphore>,
}

impl Default for Taking {
    fn default() -> Self {
        Self {
            files: Semaphore::new(FILES_MAX),
            unpacking: Arc::new(Semaphore::new(UNPACKED_MAX)),
        }
    }
}

fn busy() -> Failure {
    let text = "many pictures are being prepared: send this one again in a moment";
    Failure::later(ErrorCode::Overloaded, text, RETRY_AFTER_MS)
}

fn refusal(unfit: &Unfit) -> Failure {
    let code = match unfit {
        Unfit::TooLong | Unfit::TooManyPixels(..) => ErrorCode::MessageTooLarge,
        _ => ErrorCode::BadRequest,
    };
    Failure::new(code, unfit.to_string())
}

async fn read(body: &mut Body) -> Result<Vec<u8>, Failure> {
    let mut file = Vec::new();
    while let Some(frame) = body.frame().await {
        let frame = frame.map_err(|_| Failure::bad_request("the file could not be read"))?;
        let part = frame.into_data().unwrap_or_default();
        if file.len() + part.len() > FILE_BYTES_MAX {
            return Err(refusal(&Unfit::TooLong));
        }
        file.extend_from_slice(&part);
    }
    Ok(file)
}

/// A connection that is closed with bytes unread is reset, and its client never sees why it was refused.
fn throw_away(mut body: Body) {
    tokio::spawn(timeout(REFUSED_READ_FOR, async move {
        while let Some(Ok(_)) = body.frame().await {}
    }));
}

impl Taking {
    /// The picture that a request's body is.
    pub(super) async fn take(&self, request: Request) -> Result<(PictureId, Prepared), Failure> {
        let waits_for_leave = request.headers().contains_key(header::EXPECT);
        let mut body = request.into_body();
        let place = match body.size_hint().lower() > FILE_BYTES_MAX as u64 {
            true => Err(refusal(&Unfit::TooLong)),
            false => self.files.try_acquire().map_err(|_| busy()),
        };
        let _place = match place {
            Ok(place) => place,
            Err(failure) => {
                if !waits_for_leave {
                    throw_away(body);
                }
                return Err(failure);
            }
        };
        let file = timeout(ARRIVAL_WAIT, read(&mut body)).await;
        let file = file.map_err(|_| Failure::bad_request("the file did not arrive in time"))?;
        let file = file.inspect_err(|_| throw_away(body))?;
        let turn = Arc::clone(&self.unpacking).acquire_owned().await;
        let turn = turn.map_err(|_| busy())?;
        let prepared = tokio::task::spawn_blocking(move || {
            // The work goes on when its client has gone.
            let _turn = turn;
            pictures::prepare(&file).map(|prepared| (pictures::id_of(&file), prepared))
        });
        let gave_up = |_| Err(Unfit::Damaged("its decoder gave up".to_owned()));
        let prepared = prepared.await.unwrap_or_else(gave_up);
        prepared.map_err(|unfit| refusal(&unfit))
    }
}
