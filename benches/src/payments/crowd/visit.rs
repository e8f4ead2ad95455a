//! A visit: the requests that each action of a buyer causes. The files are in `benches/visits/`.

use std::collections::BTreeMap;

use anyhow::{Context as _, bail, ensure};
use bytes::Bytes;
use hyper::Request;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use uuid::Uuid;

use crate::harness::http_pool::HttpPool;

pub(crate) const PAGES: &str = include_str!("../../../visits/pages.txt");
pub(crate) const AT_ONCE: &str = include_str!("../../../visits/at-once.txt");
/// Stands for the topic of an event's seats, which has no name in the protocol.
pub(super) const SEATS_TOPIC: &str = "seats";

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Action {
    WaitingPage,
    TakePlace,
    RequestCode,
    ConfirmMail,
    Poll,
    FindPlace,
    Open,
    SeeRoom,
    LogIn,
    Join,
    Rejoin,
    SlowMap,
    FastMap,
    Hold,
    HoldOne,
    Basket,
    Details,
    CheckOut,
    ReadQueue,
    Edit,
    Return,
    Unconfirmed,
    Tickets,
    Background,
}

#[derive(Clone, Debug, Deserialize, Serialize)]
pub(super) enum Step {
    /// Concurrent requests.
    Get(Vec<String>),
    /// A path and a JSON body.
    Post(String, String),
    Send {
        /// A JSON object without its braces.
        fields: String,
        /// Set for a subscription.
        topic: Option<String>,
    },
    Reconnect,
    Leave,
    AwaitWebhook,
}

impl Step {
    fn parse(line: &str) -> anyhow::Result<Self> {
        Ok(match line.split_once(' ').unwrap_or((line, "")) {
            ("GET", paths) => Self::Get(paths.split(' ').map(str::to_owned).collect()),
            ("POST", rest) => {
                let (path, body) = rest.split_once(' ').unwrap_or((rest, "{}"));
                Self::Post(path.to_owned(), body.to_owned())
            }
            ("SEND", text) => {
                let message: Value = serde_json::from_str(text)?;
                let topic = message["topic"].as_str().unwrap_or(SEATS_TOPIC);
                let fields = text
                    .strip_prefix('{')
                    .and_then(|rest| rest.strip_suffix('}'));
                Self::Send {
                    fields: fields
                        .context("a message must be a JSON object")?
                        .to_owned(),
                    topic: (message["type"] == "subscribe").then(|| topic.to_owned()),
                }
            }
            ("RECONNECT", "") => Self::Reconnect,
            ("LEAVE", "") => Self::Leave,
            ("AWAIT_WEBHOOK", "") => Self::AwaitWebhook,
            _ => bail!("a step is GET, POST, SEND, AWAIT_WEBHOOK, RECONNECT or LEAVE"),
        })
    }
}

#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct Visit {
    pub(super) steps: Vec<(Action, Step)>,
}

impl Visit {
    pub(crate) fn parse(text: &str, event_id: Uuid) -> anyhow::Result<Self> {
        let text = text.replace("$event", &event_id.to_string());
        let mut steps = Vec::new();
        let mut action: Option<Action> = None;
        for (index, line) in text.lines().map(str::trim).enumerate() {
            let place = || format!("line {} of the visit", index + 1);
            if let Some(name) = line.strip_prefix('[') {
                let name = json!(name.trim_end_matches(']'));
                action = Some(serde_json::from_value(name).with_context(place)?);
            } else if !line.is_empty() && !line.starts_with('#') {
                let action = action.context("a visit must begin with an action, such as [open]")?;
                steps.push((action, Step::parse(line).with_context(place)?));
            }
        }
        Ok(Self { steps })
    }

    /// Older builds have the queue only in the shop.
    pub(super) fn has_waiting_page(&self) -> bool {
        let mut actions = self.steps.iter().map(|(action, _)| *action);
        actions.any(|action| action == Action::WaitingPage)
    }

    /// Leaves out the waiting page and its scripts, which an event without a room lacks.
    pub(crate) fn without_room(mut self) -> Self {
        self.steps.retain(|step| {
            !matches!(
                step,
                (Action::WaitingPage, _) | (Action::RequestCode, Step::Get(_))
            )
        });
        self
    }

    /// Completes each `?v=` with the content hash that an earlier page or script names, so that buyers need not read them.
    pub(crate) async fn resolve_files(&mut self, gateways: &[String]) -> anyhow::Result<()> {
        let pool = HttpPool::new(gateways)?;
        let mut sources = String::new();
        for (_, step) in &mut self.steps {
            let Step::Get(paths) = step else { continue };
            for path in paths {
                if path.starts_with("/v1/") {
                    continue;
                }
                if path.contains("?v=") {
                    let (_, rest) = sources.split_once(path.as_str()).with_context(|| {
                        format!("no page names {path}: give the --visit of the grid's build")
                    })?;
                    path.push_str(split_word(rest).0);
                }
                let request = Request::get(path.as_str());
                let (status, body) = Box::pin(pool.request(0, request, Bytes::new())).await?;
                ensure!(status == 200, "GET {path} has the status {status}");
                sources.push_str(&String::from_utf8_lossy(&body));
            }
        }
        Ok(())
    }
}

fn split_word(text: &str) -> (&str, &str) {
    let end = text.find(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_');
    text.split_at(end.unwrap_or(text.len()))
}

/// Replaces each `$name`. Without a waiting room there is no pass, and its field is left out.
pub(super) fn fill(
    template: &str,
    values: &BTreeMap<&'static str, String>,
) -> anyhow::Result<String> {
    let template = match values.contains_key("pass") {
        true => template.to_owned(),
        false => template.replace(r#","pass":"$pass""#, ""),
    };
    let mut parts = template.split('$');
    let mut text = parts.next().unwrap_or_default().to_owned();
    for (name, rest) in parts.map(split_word) {
        let value = values
            .get(name)
            .with_context(|| format!("no response has set ${name}"))?;
        text.push_str(value);
        text.push_str(rest);
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_visits_parse_and_a_misspelt_one_does_not() {
        for text in [PAGES, AT_ONCE, include_str!("../../../visits/0fade53.txt")] {
            Visit::parse(text, Uuid::nil()).unwrap();
        }
        for text in ["[opn]", "GET /", "[open]\nPUT /", "[open]\nSEND 1"] {
            assert!(Visit::parse(text, Uuid::nil()).is_err(), "{text}");
        }
    }

    #[test]
    fn a_buyer_without_a_room_still_requests_a_code() {
        let visit = Visit::parse(PAGES, Uuid::nil()).unwrap().without_room();
        assert!(!visit.has_waiting_page());
        let mut steps = visit.steps.iter();
        assert!(steps.any(|step| matches!(step, (Action::RequestCode, Step::Post(..)))));
    }

    #[test]
    fn only_the_pass_may_be_missing() {
        let values = BTreeMap::from([("hold_id", "7".to_owned())]);
        let filled = fill(r#""hold":"$hold_id","pass":"$pass""#, &values);
        assert_eq!(filled.unwrap(), r#""hold":"7""#);
        assert!(fill("$order_id", &values).is_err());
    }
}
