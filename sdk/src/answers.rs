//! Requests to other entities and to outside HTTP services, and their answers.
//!
//! A handler never waits. It makes the request with a [`Note`] and returns; the entity runs other calls; then the reply handler
//! that is declared for the note's type gets the note and the [`Answer`].

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::context::{Context, encode};
use crate::error::Error;
use crate::host::Outgoing;

/// The outcome of a request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Answer<T> {
    /// The receiver's output.
    Ok(T),
    /// The receiver has declined.
    Rejected(Error),
    /// The request has had no effect, and never will. The text gives the reason.
    NotDone(String),
    /// The time is up, and the request may have had its effect. Do not undo or repeat it: the reply handler runs again when the
    /// grid learns the outcome.
    Unknown(String),
}

#[derive(Deserialize)]
pub(crate) struct ReplyInput<C, O> {
    pub(crate) context: C,
    pub(crate) answer: Answer<O>,
    pub(crate) late: bool,
}

/// A type that is declared as the input of a `request`.
#[diagnostic::on_unimplemented(note = "declare it in `unit!` as `request NAME({Self}) -> Output;`")]
pub trait Request: Serialize {
    /// The entity type that answers it.
    const ENTITY: &'static str;
    /// The name of its handler.
    const NAME: &'static str;
    /// The handler's output.
    type Output;
}

/// A type that is declared as the input of a `service`.
#[diagnostic::on_unimplemented(note = "declare it in `unit!` as `service NAME({Self}) -> Output;`")]
pub trait Service: Serialize {
    /// The declared name, to which the operator assigns a URL.
    const NAME: &'static str;
    /// The body of a successful response.
    type Output;
}

/// The data that a `reply` handler gets back with the answer, such as the key of an order. The receiver does not see it.
#[diagnostic::on_unimplemented(note = "declare it in `unit!` as `reply NAME({Self}, Output);`")]
pub trait Note: Serialize {
    /// The name of the reply handler.
    const NAME: &'static str;
    /// The output that the handler expects.
    type Output;
}

impl Context<'_> {
    /// Sends a request to an entity of this unit, which runs it at most once.
    pub fn request<R: Request, N: Note<Output = R::Output>>(
        &mut self,
        id: &str,
        input: &R,
        note: &N,
        timeout: Duration,
    ) {
        self.has_written = true;
        let (input, note) = (encode(input), encode(note));
        self.host().request(
            R::ENTITY,
            id,
            &outgoing::<N>(R::NAME, &input, &note, timeout),
        );
    }

    /// Posts `input` as JSON to the service's URL. It is sent at least once, always with the same `Idempotency-Key`.
    pub fn call_service<S: Service, N: Note<Output = S::Output>>(
        &mut self,
        input: &S,
        note: &N,
        timeout: Duration,
    ) {
        self.call_service_at("POST", "", input, note, timeout);
    }

    /// Like [`Self::call_service`], with an HTTP method, and a path that is appended to the service's URL.
    pub fn call_service_at<S: Service, N: Note<Output = S::Output>>(
        &mut self,
        method: &str,
        path: &str,
        input: &S,
        note: &N,
        timeout: Duration,
    ) {
        self.has_written = true;
        let (input, note) = (encode(input), encode(note));
        self.host().call_service(
            method,
            path,
            &outgoing::<N>(S::NAME, &input, &note, timeout),
        );
    }

    /// In a reply handler, whether this answer follows an [`Answer::Unknown`] for the same request.
    #[must_use]
    pub fn is_late(&self) -> bool {
        self.call.is_late.get()
    }
}

fn outgoing<'a, N: Note>(
    name: &'a str,
    input: &'a [u8],
    context: &'a [u8],
    timeout: Duration,
) -> Outgoing<'a> {
    let timeout_ms = u64::try_from(timeout.as_millis()).unwrap_or(u64::MAX);
    Outgoing {
        name,
        input,
        reply: N::NAME,
        context,
        timeout_ms,
    }
}
