//! Publishes a test picture in the showcase's live room, if FFmpeg and the media server are there.

use std::convert::Infallible;
use std::path::Path;
use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail};
use cli_shared::api::Api;
use serde::Deserialize;
use serde_json::json;
use uuid::Uuid;

use crate::video::PLACEHOLDER_PARAMETER;

/// The stream is recorded like any other, so its bit rate is low. WebRTC carries the baseline profile, which has no B-frames.
const ENCODING: &str = "-nostdin -loglevel error -re -f lavfi -i testsrc=size=640x360:rate=10 -c:v libx264 -preset ultrafast \
    -tune zerolatency -profile:v baseline -pix_fmt yuv420p -threads 1 -g 10 -b:v 100k -maxrate 100k -bufsize 100k -f flv";
/// The media server may still be starting.
const ATTEMPTS_MAX: u32 = 10;
const ATTEMPT_PAUSE: Duration = Duration::from_secs(2);
/// A stream that ends later than this was on air: a person's stream has replaced it, or the sale has ended.
const ON_AIR_AFTER: Duration = Duration::from_secs(5);

#[derive(Deserialize)]
struct PublisherKey {
    rtmp_server: String,
    rtmp_key: String,
}

/// Never returns. Dropping the future ends the stream.
pub(super) async fn run(api: &Api, ffmpeg: Option<&Path>, sale_id: Uuid) -> Infallible {
    if let Some(ffmpeg) = ffmpeg
        && let Err(error) = publish(api, ffmpeg, sale_id).await
    {
        tracing::warn!("the live room has no test video: {error:#}");
    }
    std::future::pending().await
}

async fn publish(api: &Api, ffmpeg: &Path, sale_id: Uuid) -> anyhow::Result<()> {
    let sale = json!({"sale_id": sale_id});
    let key: PublisherKey = api.post("/v1/saleroom/video-key", &sale, None).await?;
    let url = format!(
        "{}/{}&{PLACEHOLDER_PARAMETER}=1",
        key.rtmp_server, key.rtmp_key
    );
    let mut errors = String::new();
    for _ in 0..ATTEMPTS_MAX {
        let started = Instant::now();
        let mut command = tokio::process::Command::new(ffmpeg);
        command.args(ENCODING.split_whitespace()).arg(&url);
        // Ctrl-C must not end it before the showcase does, which would start it again.
        command.process_group(0).kill_on_drop(true);
        let output = command.stdin(Stdio::null()).output().await;
        let output = output.context("FFmpeg cannot be started")?;
        if started.elapsed() > ON_AIR_AFTER {
            return Ok(());
        }
        errors = String::from_utf8_lossy(&output.stderr).replace(&url, "the stream");
        tokio::time::sleep(ATTEMPT_PAUSE).await;
    }
    bail!("FFmpeg failed: {}", errors.trim())
}
