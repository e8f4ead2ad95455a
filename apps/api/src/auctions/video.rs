//! Calls for the video of live sales. Video never passes through a gateway: clients get the media server's addresses with a
//! signed key, and the media server has that key checked here.

use app_api_core::CoreExt;
use app_api_core::calls::{basic_command_with, command, command_with, query_with};
use app_rules::auctions::auction::Actor;
use app_rules::auctions::saleroom::{RINGS_MAX, Recording, RingsQuery, SaleStage};
use app_rules::{Moment, UserId};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use gateway::calls::Permission::{PublicByDefault, Staff};
use gateway::calls::{Call, CallContext};
use gateway::convert::now;
use gateway::{ErrorCode, Failure};
use grid_core::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tickets::TicketSigner;
use uuid::Uuid;

use super::clips::Clip;
use super::live::rings_for;
use super::office::catalogue_page;

/// The first byte of a key. Ticket codes and waiting-room passes, which have the same signer, begin with others.
const KEY_VERSION: u8 = 0x76;
const SIGNED_BYTES: usize = 1 + 16 + 1 + 8 + 16 + 1;
const DAY_MS: u64 = 86_400_000;

pub(crate) fn calls() -> Vec<Call> {
    vec![
        query_with("video", "/v1/saleroom/video", PublicByDefault, addresses)
            .described_as("Get the addresses of a ring's video and recordings."),
        basic_command_with("video_key", "/v1/saleroom/video-key", publisher_key).described_as(
            "Get the addresses at which a ring's video is published. For the sale's staff.",
        ),
        command_with(
            "check_video_key",
            "/v1/saleroom/check-video-key",
            Staff,
            check_key,
        ),
        command::<Recording, Recording>("log_recording", "/v1/saleroom/log-recording", Staff),
    ]
}

const fn first_ring() -> u32 {
    1
}

/// The end of tomorrow. All viewers of one day thus get the same key, and a CDN can cache their segments.
fn key_expiry() -> Timestamp {
    Timestamp::from_millis((now().as_millis() / DAY_MS + 2) * DAY_MS)
}

/// A ring of a sale.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SaleRing {
    /// The ID of the sale.
    sale_id: Uuid,
    /// The ring's number, from 1.
    #[serde(default = "first_ring")]
    ring: u32,
}

impl SaleRing {
    /// The stream's name at the media server.
    fn path(self) -> String {
        format!("{}_{}", self.sale_id, self.ring)
    }

    /// Fails if the user may not see the sale.
    async fn is_staffed_by(self, context: CallContext<'_>, by: Actor) -> Result<bool, Failure> {
        if !(1..=RINGS_MAX).contains(&self.ring) {
            return Err(Failure::bad_request(format!("ring: from 1 to {RINGS_MAX}")));
        }
        let sale_id = self.sale_id;
        let rings = rings_for(context, by, RingsQuery { sale_id });
        Ok(rings.await?.is_staff)
    }

    async fn check_publisher(self, context: CallContext<'_>, by: Actor) -> Result<(), Failure> {
        match self.is_staffed_by(context, by).await? {
            true => Ok(()),
            false => Err(Failure::new(
                ErrorCode::Forbidden,
                "only the sale's staff may publish its video",
            )),
        }
    }
}

/// The content of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Grant {
    stream: SaleRing,
    expires_at: Timestamp,
    /// `None` in a viewer's key.
    publisher: Option<Actor>,
}

impl Grant {
    fn signed_bytes(self) -> Vec<u8> {
        let role = self.publisher.map_or(0, |by| 1 + u8::from(by.is_manager));
        let user = self.publisher.map_or(Uuid::nil(), |by| by.user.0);
        let ring = u8::try_from(self.stream.ring).unwrap_or(0);
        let expiry = self.expires_at.as_millis().to_be_bytes();
        [
            &[KEY_VERSION][..],
            self.stream.sale_id.as_bytes(),
            &[ring],
            &expiry,
            user.as_bytes(),
            &[role],
        ]
        .concat()
    }

    fn key(self, signer: &TicketSigner) -> String {
        let mut bytes = self.signed_bytes();
        bytes.extend_from_slice(&signer.sign(&bytes));
        URL_SAFE_NO_PAD.encode(bytes)
    }

    /// `None` unless this grid signed the key for this ring, and it has not expired.
    fn read(signer: &TicketSigner, key: &str, stream: SaleRing, now: Timestamp) -> Option<Self> {
        let bytes = URL_SAFE_NO_PAD.decode(key).ok()?;
        let (body, signature) = bytes.split_at_checked(SIGNED_BYTES)?;
        let (user, role) = (UserId(Uuid::from_slice(&body[26..42]).ok()?), body[42]);
        let grant = Self {
            stream,
            expires_at: Timestamp::from_millis(u64::from_be_bytes(body[18..26].try_into().ok()?)),
            publisher: (role > 0).then_some(Actor::new(user, role > 1)),
        };
        let is_valid = body == grant.signed_bytes()
            && now < grant.expires_at
            && signer.is_signed(body, signature);
        is_valid.then_some(grant)
    }
}

/// A ring's video.
#[derive(Debug, Serialize, JsonSchema)]
struct Video {
    /// Absent if the grid has no media server.
    #[serde(skip_serializing_if = "Option::is_none")]
    server: Option<VideoAddresses>,
}

/// The media server's addresses for one ring. Each has a key in its query, which is valid for at least a day.
#[derive(Debug, Serialize, JsonSchema)]
#[expect(clippy::struct_field_names, reason = "these are the names in JSON")]
struct VideoAddresses {
    /// For WebRTC. It answers 404 while no stream is published.
    whep_url: String,
    /// The HLS playlist.
    hls_url: String,
    /// A page that plays the HLS playlist, for browsers that cannot play it themselves.
    player_url: String,
    /// Lists the uninterrupted spans of the recording. Append `&start=` and `&end=`, in RFC 3339.
    recordings_url: String,
    /// Returns a part of one span. Append `&start=`, `&duration=` of at most 900 s, `&format=mp4`, and the number of the `&lot=`.
    /// The part must lie within 5 s of a time in which that lot was called.
    clip_url: String,
}

async fn addresses(context: CallContext<'_>, (): (), stream: SaleRing) -> Result<Video, Failure> {
    stream
        .is_staffed_by(context, context.by.caller.actor())
        .await?;
    let server = context.shared.settings.video.as_ref().map(|origins| {
        let grant = Grant {
            stream,
            expires_at: key_expiry(),
            publisher: None,
        };
        let (path, key) = (stream.path(), grant.key(&context.shared.core().signer));
        VideoAddresses {
            whep_url: format!("{}/{path}/whep?key={key}", origins.webrtc),
            hls_url: format!("{}/{path}/index.m3u8?key={key}", origins.hls),
            player_url: format!("{}/{path}/?key={key}", origins.hls),
            recordings_url: format!("{}/list?path={path}&key={key}", origins.playback),
            clip_url: format!("{}/get?path={path}&key={key}", origins.playback),
        }
    });
    Ok(Video { server })
}

/// The secret addresses for publishing a ring's video. A ring has one publisher at a time, until its sale ends.
#[derive(Debug, Serialize, JsonSchema)]
struct VideoKey {
    /// For WHIP.
    whip_url: String,
    /// The "server" of an RTMP encoder such as OBS.
    rtmp_server: String,
    /// Its "stream key".
    rtmp_key: String,
    /// No stream can be started with these addresses after this time. A running one continues.
    expires_at: Moment,
}

async fn publisher_key(
    context: CallContext<'_>,
    (): (),
    stream: SaleRing,
) -> Result<VideoKey, Failure> {
    let by = context.by.caller.actor();
    stream.check_publisher(context, by).await?;
    let Some(origins) = &context.shared.settings.video else {
        return Err(Failure::not_found(
            "there is no media server: the operator can set one up, or use set_stream",
        ));
    };
    let expires_at = key_expiry();
    let grant = Grant {
        stream,
        expires_at,
        publisher: Some(by),
    };
    let (path, key) = (stream.path(), grant.key(&context.shared.core().signer));
    Ok(VideoKey {
        whip_url: format!("{}/{path}/whip?key={key}", origins.webrtc),
        rtmp_server: origins.rtmp.clone(),
        rtmp_key: format!("{path}?key={key}"),
        expires_at: expires_at.into(),
    })
}

/// Check a key that a client has shown to the media server. `grid video` sends it, as a manager.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct CheckVideoKey {
    /// The ID of the sale.
    sale_id: Uuid,
    /// The ring's number, from 1.
    ring: u32,
    /// The key.
    key: String,
    /// Whether the client wants to publish, and not to watch.
    publish: bool,
    /// The part of the recording that the client wants to watch.
    #[serde(default)]
    clip: Option<Clip>,
}

/// A valid key. An invalid one gets `forbidden`.
#[derive(Debug, Serialize, JsonSchema)]
struct VideoKeyChecked {
    /// When the key expires.
    expires_at: Moment,
}

async fn check_key(
    context: CallContext<'_>,
    (): (),
    sent: CheckVideoKey,
) -> Result<VideoKeyChecked, Failure> {
    let stream = SaleRing {
        sale_id: sent.sale_id,
        ring: sent.ring,
    };
    let grant = Grant::read(&context.shared.core().signer, &sent.key, stream, now());
    let grant = grant.filter(|grant| grant.publisher.is_some() == sent.publish);
    let grant = grant.ok_or_else(|| {
        Failure::new(
            ErrorCode::Forbidden,
            "the key has expired, or is for another ring or purpose: get a new one",
        )
    })?;
    // A user who has left the staff cannot start a stream with an old key.
    if let Some(by) = grant.publisher {
        stream.check_publisher(context, by).await?;
        let sale = catalogue_page(context, stream.sale_id, 0, 1).await?.sale;
        if matches!(sale.stage, SaleStage::Ended | SaleStage::Cancelled) {
            let text = "the sale has ended, so its video cannot be published";
            return Err(Failure::new(ErrorCode::Forbidden, text));
        }
    }
    if let Some(clip) = sent.clip
        && !clip
            .is_public(context, (stream.sale_id, stream.ring))
            .await?
    {
        let text = "a clip must lie within the time in which one lot was called";
        return Err(Failure::new(ErrorCode::Forbidden, text));
    }
    Ok(VideoKeyChecked {
        expires_at: grant.expires_at.into(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_valid_only_unchanged_for_its_ring_and_until_it_expires() {
        let signer = TicketSigner::new(&[7; 32]);
        let stream = SaleRing {
            sale_id: Uuid::from_u128(1),
            ring: 2,
        };
        let read =
            |key: &str, stream, now| Grant::read(&signer, key, stream, Timestamp::from_millis(now));
        let user = UserId(Uuid::from_u128(3));
        for publisher in [
            None,
            Some(Actor::new(user, false)),
            Some(Actor::new(user, true)),
        ] {
            let grant = Grant {
                stream,
                expires_at: Timestamp::from_millis(1_000),
                publisher,
            };
            let key = grant.key(&signer);
            assert_eq!(read(&key, stream, 999), Some(grant));
            assert_eq!(read(&key, stream, 1_000), None);
            for ring in [1, 2 + 256] {
                assert_eq!(read(&key, SaleRing { ring, ..stream }, 1), None);
            }
            assert_eq!(
                read(&grant.key(&TicketSigner::new(&[8; 32])), stream, 1),
                None
            );
            let bytes = URL_SAFE_NO_PAD.decode(&key).expect("own text");
            for place in 0..=SIGNED_BYTES {
                let mut changed = bytes.clone();
                changed[place] ^= 1;
                for forged in [&changed[..], &bytes[..place]] {
                    assert_eq!(
                        read(&URL_SAFE_NO_PAD.encode(forged), stream, 1),
                        None,
                        "byte {place}"
                    );
                }
            }
        }
    }
}
