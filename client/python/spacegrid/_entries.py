"""The values that the operations of a space take and return."""

import copy
from dataclasses import dataclass, field
from datetime import datetime
from decimal import Decimal
from typing import Any, Generic, Literal, Self, TypeAlias, TypeVar

from ._wire import Duration, Message, delay_ms, milliseconds, present

T = TypeVar("T")
Kind: TypeAlias = Literal["result", "dead"]
State: TypeAlias = Literal["waiting", "delayed", "leased", "dead", "result"]


@dataclass(slots=True)
class Entry(Generic[T]):
    """A key's `version` only grows, also across deletions. `deliveries` counts the takes under a lease.

    `failures` counts a job's failed attempts, and `error` is the last one's.
    `kind` is `result`, `dead`, `lock` or None.
    """

    key: str
    value: T
    version: int
    expires_at: datetime | None = None
    leased_until: datetime | None = None
    deliveries: int = 0
    failures: int = 0
    error: str | None = None
    kind: str | None = None
    _is_tentative: bool = field(default=False, repr=False, compare=False)


@dataclass(frozen=True, slots=True)
class Counts:
    """`entries` is the sum of the others."""

    entries: int
    waiting: int
    delayed: int
    leased: int
    dead: int
    results: int


@dataclass(frozen=True, slots=True)
class Written:
    """The result of a write or patch. After an increment, `value` is the new number."""

    version: int
    created: bool
    expires_at: datetime | None
    value: Any = None


@dataclass(slots=True)
class Page(Generic[T]):
    """A page may be short or empty: pass `next` as `after` until it is None."""

    items: list[Entry[T]]
    next: str | None
    is_partial: bool


@dataclass(frozen=True, slots=True)
class Removed:
    """`reason` is `deleted`, `expired`, `evicted`, `taken`, `acknowledged` or `unmatched`. The key may be unknown."""

    key: str
    reason: str


@dataclass(slots=True)
class Changes(Generic[T]):
    """On `reset`, empty your copy. Then apply `changes` in order. The copy is complete if `synced` is true."""

    reset: bool
    changes: list[Entry[T] | Removed]
    synced: bool


class Batch:
    """Collects operations for `Space.batch`. The methods are like those of `Space`, and can be chained."""

    def __init__(self) -> None:
        self.operations: list[Message] = []

    def write(
        self,
        key: str,
        value: object,
        *,
        ttl: Duration | None = None,
        if_version: int | None = None,
        delay: Duration = 0,
        kind: Kind | None = None,
    ) -> Self:
        return self._add(
            "write",
            key,
            value=value,
            **present(ttl_ms=milliseconds(ttl), if_version=if_version, delay_ms=delay_ms(delay), kind=kind),
        )

    def patch(self, key: str, patch: object, *, ttl: Duration | None = None, if_version: int | None = None) -> Self:
        return self._add("patch", key, patch=patch, **present(ttl_ms=milliseconds(ttl), if_version=if_version))

    def increment(
        self, key: str, by: float | Decimal = 1, *, field: str | None = None, ttl: Duration | None = None
    ) -> Self:
        return self._add("increment", key, **present(by=by, field=field, ttl_ms=milliseconds(ttl)))

    def touch(self, key: str, *, ttl: Duration | None = None) -> Self:
        return self._add("touch", key, **present(ttl_ms=milliseconds(ttl)))

    def retry(self, key: str) -> Self:
        """Returns a dead job to its queue."""
        return self._add("retry", key)

    def delete(self, key: str, *, if_version: int | None = None) -> Self:
        return self._add("delete", key, **present(if_version=if_version))

    def check(self, key: str, if_version: int) -> Self:
        """Fails the batch unless the entry has this version; 0 means absent."""
        return self._add("check", key, if_version=if_version)

    def ack(self, entry: Entry[Any]) -> Self:
        return self._add("ack", entry.key, version=entry.version)

    def renew(self, entry: Entry[Any], lease: Duration | None = None) -> Self:
        return self._add("renew", entry.key, **present(version=entry.version, lease_ms=milliseconds(lease)))

    def release(self, entry: Entry[Any], *, delay: Duration = 0) -> Self:
        return self._add("release", entry.key, **present(version=entry.version, delay_ms=delay_ms(delay)))

    def _add(self, op: str, key: str, **fields: object) -> Self:
        # The caller may change and reuse a value before the batch is sent.
        self.operations.append({"op": op, "key": key, **copy.deepcopy(fields)})
        return self


def parse_time(text: str | None) -> datetime | None:
    return datetime.fromisoformat(text) if text else None


def parse_entry(data: Message) -> Entry[Any]:
    expires_at, leased_until = parse_time(data.get("expires_at")), parse_time(data.get("leased_until"))
    entry = Entry(data["key"], data["value"], data["version"], expires_at, leased_until, data.get("deliveries", 0))
    entry.failures, entry.error, entry.kind = data.get("failures", 0), data.get("error"), data.get("kind")
    entry._is_tentative = "tentative" in data
    return entry


def parse_result(data: Message) -> Written | bool | None:
    """Of one operation in a batch."""
    if "created" in data:
        return parse_written(data)
    return next((bool(data[name]) for name in ("deleted", "touched", "retried") if name in data), None)


def parse_written(data: Message) -> Written:
    return Written(data["version"], data["created"], parse_time(data.get("expires_at")), data.get("value"))
