//! Classifies requests for metrics.

/// The value of the metric label `type`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequestKind {
    Subscribe,
    Unsubscribe,
    Ping,
    Authenticate,
    /// A batch of commands. Each command is also counted separately.
    Batch,
    Unreadable,
    HttpRead,
    HttpWrite,
    /// An HTTP request from an operator or an operator's tool.
    HttpOperator,
    /// A call sent as a message, by its index in the call table.
    Call(usize),
}

impl RequestKind {
    /// The kinds other than calls, with their labels.
    const BUILT_IN: [(Self, &'static str); 9] = [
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

    /// Every kind with its label, given the names of the calls.
    pub fn all(calls: impl Iterator<Item = &'static str>) -> Vec<(Self, &'static str)> {
        let calls = calls
            .enumerate()
            .map(|(number, name)| (Self::Call(number), name));
        Self::BUILT_IN.into_iter().chain(calls).collect()
    }

    /// The kind's index in [`Self::all`].
    pub fn number(self) -> usize {
        match self {
            Self::Call(number) => Self::BUILT_IN.len() + number,
            built_in => Self::BUILT_IN
                .iter()
                .take_while(|(kind, _)| *kind != built_in)
                .count(),
        }
    }
}
