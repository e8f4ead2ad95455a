"""A client of Spacegrid for asyncio. `spacegrid.blocking` has the same API without `await`. Durations are seconds."""

from ._client import Client, Entity
from ._entries import Batch, Changes, Counts, Entry, Page, Removed, Written
from ._errors import (
    BadRequest,
    Closed,
    Error,
    Forbidden,
    LeaseLost,
    NotFound,
    OutcomeUnknown,
    Rejected,
    Unauthenticated,
    Unavailable,
    UnitRejected,
    VersionConflict,
)
from ._lease import Lease
from ._space import Space
from ._streams import LiveCopy, Subscription, Watch

__all__ = [
    "BadRequest",
    "Batch",
    "Changes",
    "Client",
    "Closed",
    "Counts",
    "Entity",
    "Entry",
    "Error",
    "Forbidden",
    "Lease",
    "LeaseLost",
    "LiveCopy",
    "NotFound",
    "OutcomeUnknown",
    "Page",
    "Rejected",
    "Removed",
    "Space",
    "Subscription",
    "Unauthenticated",
    "Unavailable",
    "UnitRejected",
    "VersionConflict",
    "Watch",
    "Written",
]
