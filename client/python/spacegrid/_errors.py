"""Errors, grouped by what the caller can conclude from them."""

from typing import Any


class Error(Exception):
    """The base of this package's errors."""


class Closed(Error):
    """The client or the watch was closed."""


class Unavailable(Error):
    """The grid could not be reached, or stayed overloaded. The call changed nothing."""


class OutcomeUnknown(Error):
    """The command may have run. Repeat it with this `idempotency_key` within ten minutes."""

    def __init__(self, cause: str, idempotency_key: str) -> None:
        # All arguments go to the base class, so that an error can be pickled across processes.
        super().__init__(cause, idempotency_key)
        self.idempotency_key = idempotency_key

    def __str__(self) -> str:
        return f"the command may have run: repeat it with this error's idempotency_key ({self.args[0]})"


class Rejected(Error):
    """The call was rejected. `code` and `detail` are for programs; the common codes have subclasses."""

    def __init__(self, code: str, message: str, detail: dict[str, Any] | None = None) -> None:
        super().__init__(code, message, detail)
        self.code = code
        self.message = message
        self.detail = detail or {}

    def __str__(self) -> str:
        return f"{self.code}: {self.message}"


class BadRequest(Rejected):
    """A field is malformed or out of range."""


class Unauthenticated(Rejected):
    """The token or user ID is missing, invalid or expired."""


class Forbidden(Rejected):
    """The user lacks a role."""


class NotFound(Rejected):
    """The space, unit or entity does not exist, or the entry to patch."""


class VersionConflict(Rejected):
    """`if_version` did not match. `detail["version"]` is the current version, or 0 for an absent entry."""


class LeaseLost(Rejected):
    """The lease has lapsed, or the entry was deleted. Another taker may have it."""


class UnitRejected(Rejected):
    """A unit's handler rejected the call. `detail["reason"]` is its own code."""


CLASSES: dict[str, type[Rejected]] = {
    "bad_request": BadRequest,
    "unauthenticated": Unauthenticated,
    "forbidden": Forbidden,
    "not_found": NotFound,
    "version_conflict": VersionConflict,
    "lease_lost": LeaseLost,
    "unit_rejected": UnitRejected,
}


def rejection(code: str, message: str, detail: dict[str, Any] | None = None) -> Rejected:
    return CLASSES.get(code, Rejected)(code, message, detail)
