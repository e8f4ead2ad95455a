//! Creates, checks and reads a JetStream stream. The client's own types lack `allow_atomic`, so this module has its own.

use async_nats::jetstream::ErrorCode;
use async_nats::jetstream::context::Context;
use async_nats::jetstream::message::StreamMessage;
use async_nats::jetstream::response::Response;
use async_nats::jetstream::stream::{
    self, Config, RawMessageError, RawMessageErrorKind, RetentionPolicy,
};
use async_recursion::async_recursion;
use serde::Deserialize;
use serde_json::json;

use super::error::ExportError;

/// The parts of a stream's configuration that the exporter depends on.
#[derive(Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
pub(super) struct StreamConfig {
    pub(super) name: String,
    subjects: Vec<String>,
    retention: RetentionPolicy,
    no_ack: bool,
    pub(super) num_replicas: usize,
    pub(super) allow_atomic: bool,
    /// 0 for no limit.
    #[serde(rename = "max_age")]
    pub(super) max_age_ns: u64,
}

/// Retention and purges raise `first_seq`, and never lower `last_seq`. Both are 0 in a new stream.
#[derive(Debug, Deserialize)]
pub(super) struct StreamState {
    pub(super) first_seq: u64,
    pub(super) last_seq: u64,
}

#[derive(Debug, Deserialize)]
pub(super) struct StreamInfo {
    pub(super) config: StreamConfig,
    pub(super) state: StreamState,
}

/// `None` if the stream does not exist.
#[async_recursion]
pub(super) async fn find(
    jetstream: &Context,
    name: &str,
) -> Result<Option<StreamInfo>, ExportError> {
    let response = jetstream.request(format!("STREAM.INFO.{name}"), &()).await;
    let response: Response<StreamInfo> = response.map_err(ExportError::unavailable)?;
    match response {
        Response::Ok(info) => Ok(Some(info)),
        Response::Err { error } if error.error_code() == ErrorCode::STREAM_NOT_FOUND => Ok(None),
        Response::Err { error } => Err(ExportError::unavailable(error)),
    }
}

pub(super) struct Stream {
    jetstream: Context,
    messages: stream::Stream<()>,
    /// As it was when the stream was opened.
    pub(super) config: StreamConfig,
}

impl Stream {
    /// Creates the stream if it is missing. An existing stream is checked, and never changed.
    #[async_recursion]
    pub(super) async fn open(
        jetstream: &Context,
        wanted: &Config,
        allow_atomic: bool,
    ) -> Result<Self, ExportError> {
        let name = wanted.name.as_str();
        let unusable = |reason: String| ExportError::Stream {
            name: name.to_owned(),
            reason,
        };
        let response: Response<StreamInfo> = match find(jetstream, name).await? {
            Some(info) => Response::Ok(info),
            None => {
                let mut request = json!(wanted);
                if allow_atomic {
                    request["allow_atomic"] = true.into();
                }
                let response = jetstream
                    .request(format!("STREAM.CREATE.{name}"), &request)
                    .await;
                response.map_err(ExportError::unavailable)?
            }
        };
        let config = match response {
            Response::Ok(info) => info.config,
            Response::Err { error } => {
                let replicas = wanted.num_replicas;
                return Err(unusable(format!(
                    "{error}; create it yourself, or set export.replicas if the broker cannot place {replicas}"
                )));
            }
        };
        if let Some(missing) = wanted
            .subjects
            .iter()
            .find(|subject| !config.subjects.contains(subject))
        {
            return Err(unusable(format!("add `{missing}` to its subjects")));
        }
        if config.retention != RetentionPolicy::Limits || config.no_ack {
            let reason = "create it with the retention policy `limits`, and with acknowledgements";
            return Err(unusable(reason.to_owned()));
        }
        let messages = jetstream.get_stream_no_info(name).await;
        Ok(Self {
            jetstream: jetstream.clone(),
            messages: messages.map_err(ExportError::unavailable)?,
            config,
        })
    }

    /// Fails if the stream has to be opened again.
    pub(super) async fn state(&self) -> Result<StreamState, ExportError> {
        let info = find(&self.jetstream, &self.config.name).await?;
        let unchanged = info.filter(|info| info.config == self.config);
        unchanged
            .map(|info| info.state)
            .ok_or(ExportError::Reconfigured)
    }

    /// The last message on a subject, which may have wildcards.
    #[async_recursion]
    pub(super) async fn last_message(
        &self,
        subject: &str,
    ) -> Result<Option<StreamMessage>, ExportError> {
        optional(self.messages.get_last_raw_message_by_subject(subject).await)
    }

    #[async_recursion]
    pub(super) async fn message(
        &self,
        sequence: u64,
    ) -> Result<Option<StreamMessage>, ExportError> {
        optional(self.messages.get_raw_message(sequence).await)
    }
}

fn optional(
    read: Result<StreamMessage, RawMessageError>,
) -> Result<Option<StreamMessage>, ExportError> {
    match read {
        Ok(message) => Ok(Some(message)),
        Err(error) if error.kind() == RawMessageErrorKind::NoMessageFound => Ok(None),
        Err(error) => Err(ExportError::unavailable(error)),
    }
}
