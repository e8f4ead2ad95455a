//! The stable error codes, the same over HTTP and WebSocket.

/// Replaces `rate_limited` when a quota is used up. Client libraries treat it like a domain's code, and do not retry.
pub const QUOTA_EXCEEDED: &str = "quota_exceeded";

/// A machine-readable error code.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorCode {
    BadRequest,
    Unauthenticated,
    Forbidden,
    NotFound,
    IdempotencyConflict,
    MembershipRefused,
    WrongGateway,
    RateLimited,
    Overloaded,
    Unavailable,
    MessageTooLarge,
    Internal,
    MemoryFull,
    /// A rejection by a declared domain, which has its own codes.
    Refused,
    /// A code that has its own HTTP status and metrics.
    Application(&'static CodeSpec),
}

/// A code's position among all codes, its name on the wire, and its HTTP status.
pub type CodeSpec = (usize, &'static str, u16);

impl ErrorCode {
    /// The gateway's own codes, by position. Those of the application follow.
    pub const PLATFORM: [Self; 14] = [
        Self::BadRequest,
        Self::Unauthenticated,
        Self::Forbidden,
        Self::NotFound,
        Self::IdempotencyConflict,
        Self::MembershipRefused,
        Self::WrongGateway,
        Self::RateLimited,
        Self::Overloaded,
        Self::Unavailable,
        Self::MessageTooLarge,
        Self::Internal,
        Self::MemoryFull,
        Self::Refused,
    ];

    pub const fn spec(self) -> CodeSpec {
        match self {
            Self::BadRequest => (0, "bad_request", 400),
            Self::Unauthenticated => (1, "unauthenticated", 401),
            Self::Forbidden => (2, "forbidden", 403),
            Self::NotFound => (3, "not_found", 404),
            Self::IdempotencyConflict => (4, "idempotency_conflict", 409),
            Self::MembershipRefused => (5, "membership_refused", 409),
            Self::WrongGateway => (6, "wrong_gateway", 421),
            Self::RateLimited => (7, "rate_limited", 429),
            Self::Overloaded => (8, "overloaded", 503),
            Self::Unavailable => (9, "unavailable", 503),
            Self::MessageTooLarge => (10, "message_too_large", 413),
            Self::Internal => (11, "internal", 500),
            Self::MemoryFull => (12, "memory_full", 507),
            Self::Refused => (13, "refused", 409),
            Self::Application(spec) => *spec,
        }
    }

    /// The code's name on the wire.
    pub const fn as_str(self) -> &'static str {
        self.spec().1
    }

    pub const fn http_status(self) -> u16 {
        self.spec().2
    }

    /// Whether the code is a service failure, as opposed to a normal rejection of the request.
    pub(crate) const fn is_server_error(self) -> bool {
        matches!(
            self,
            Self::Overloaded | Self::Unavailable | Self::Internal | Self::MemoryFull
        )
    }
}
