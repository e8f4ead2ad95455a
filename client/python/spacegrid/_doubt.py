"""Whether an attempt of a command may have been applied."""

from ._errors import Error, OutcomeUnknown, Rejected

# These rejections may come without a record under the idempotency key, so they say nothing about other attempts.
INCONCLUSIVE = (
    "bad_request",
    "entity_suspended",
    "forbidden",
    "index_needed",
    "internal",
    "membership_refused",
    "memory_full",
    "message_too_large",
    "not_found",
    "overloaded",
    "quota_exceeded",
    "rate_limited",
    "slow_down",
    "unauthenticated",
    "unavailable",
    "waiting_room_required",
    "wrong_gateway",
)


class Doubt:
    def __init__(self) -> None:
        self._is_raised = False

    def unanswered(self, was_sent: bool) -> None:
        self._is_raised |= was_sent

    def observe(self, error: Rejected) -> None:
        """Only a rejection that is recorded under the key ends the doubt: an earlier attempt may still arrive."""
        if error.detail.get("outcome") == "unknown":
            self._is_raised = True
        elif error.code not in INCONCLUSIVE or (error.code, error.detail.get("reason")) == ("not_found", "entry"):
            self._is_raised = False

    def resolve(self, last_error: Error, key: str | None) -> Error:
        """The error for the caller. `key` is None if the request changes nothing."""
        if not self._is_raised or key is None:
            return last_error
        unknown = OutcomeUnknown(str(last_error), key)
        unknown.__cause__ = last_error
        return unknown
