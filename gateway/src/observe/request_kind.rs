//! Kinds of requests, as they are counted.

/// Kinds of requests, the label `type`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RequestKind {
    Subscribe,
    Unsubscribe,
    Ping,
    Authenticate,
    /// Several commands at once; each is counted by itself as well.
    Batch,
    Unreadable,
    HttpRead,
    HttpWrite,
    /// Of operators and their tools, over HTTP.
    HttpOperator,
    /// A message that is a call, by its place in their table.
    Call(usize),
}

impl RequestKind {
    /// Those that are no calls, with their names.
    const OWN: [(Self, &'static str); 9] = [
        (Self::Subscribe, "subscribe"),
        (Self::Unsubscribe, "unsubscribe"),
        (Self::Ping, "ping"),
        (Self::Authenticate, "authenticate"),
        (Self::Batch, "batch"),
        (Self::Unreadable, "unreadable"),
        (Self::HttpRead, "http_read"),
        (Self::HttpWrite, "http_write"),
        (Self::HttpOperator, "http_operator"),
    ];

    /// Every kind with its name, where calls have these names.
    pub(crate) fn all(calls: impl Iterator<Item = &'static str>) -> Vec<(Self, &'static str)> {
        let calls = calls
            .enumerate()
            .map(|(number, name)| (Self::Call(number), name));
        Self::OWN.into_iter().chain(calls).collect()
    }

    /// Where it stands among [`Self::all`].
    pub(crate) fn number(self) -> usize {
        match self {
            Self::Call(number) => Self::OWN.len() + number,
            own => Self::OWN
                .iter()
                .take_while(|(kind, _)| *kind != own)
                .count(),
        }
    }
}
