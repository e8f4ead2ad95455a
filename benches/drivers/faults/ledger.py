"""Every write with its answer, and what each watcher saw. Times are on the monotonic clock."""

import csv
from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass, field
from datetime import UTC, datetime
from enum import StrEnum, auto
from math import inf
from pathlib import Path
from time import monotonic, time
from typing import Any

# The kind of a write (entry, bid, hold or ticket), and its key, amount or seat. No two writes share an item.
Item = tuple[str, str]
EXAMPLES_MAX = 3
# After `resumed`, the missed events are still on their way.
REPLAY_S_MAX = 1


class Outcome(StrEnum):
    ACKNOWLEDGED = auto()
    REJECTED = auto()
    UNKNOWN = auto()


@dataclass
class Write:
    # A gateway's name, or a client's.
    source: str
    item: Item
    sent: float = field(default_factory=monotonic)
    answered: float = inf
    outcome: Outcome = Outcome.UNKNOWN
    error: str = "no answer yet"

    def finish(self, outcome: Outcome, error: str = "") -> None:
        self.answered, self.outcome, self.error = monotonic(), outcome, error

    def fail(self, code: str, message: str, detail: dict[str, Any] | None) -> None:
        """Any error that admits no doubt promises that the write is absent."""
        is_unknown = code == "internal" or (detail or {}).get("outcome") == "unknown"
        self.finish(Outcome.UNKNOWN if is_unknown else Outcome.REJECTED, f"{code}: {message}")

    @property
    def latency_s(self) -> float:
        return self.answered - self.sent

    @property
    def is_success(self) -> bool:
        """Concurrent bids overtake each other, so the auction's decision against one is a correct answer."""
        return self.outcome is Outcome.ACKNOWLEDGED or self.error.startswith("bid_too_low")


class View:
    """When a watcher first saw each item, and when it had reason to believe that it was up to date."""

    def __init__(self, source: str, topic: str, kinds: tuple[str, ...]) -> None:
        self.source, self.name, self._kinds = source, f"the {topic}'s watcher ({source})", kinds
        self.is_live = False
        self._seen: dict[Item, float] = {}
        self._live_spans: list[tuple[float, float]] = []

    def see(self, items: Iterable[Item]) -> None:
        now = monotonic()
        for item in items:
            self._seen.setdefault(item, now)

    def set_live(self, is_live: bool) -> None:
        if is_live and not self.is_live:
            self._live_spans.append((monotonic(), inf))
        elif self.is_live and not is_live:
            self._live_spans[-1] = (self._live_spans[-1][0], monotonic())
        self.is_live = is_live

    def _expected(self, writes: list[Write]) -> list[Write]:
        return [write for write in writes if write.outcome is Outcome.ACKNOWLEDGED and write.item[0] in self._kinds]

    def missed(self, writes: list[Write]) -> list[Write]:
        return [write for write in self._expected(writes) if write.item not in self._seen]

    def was_served(self, start: float, end: float) -> bool:
        return any(start <= moment <= end for moment in self._seen.values())

    def untold_lag_s(self, writes: list[Write], start: float, end: float) -> float:
        """The greatest age of an acknowledged write that the watcher lacked while it was live in this period."""
        worst = 0.0
        for write in self._expected(writes):
            for live_from, live_until in self._live_spans:
                lacked_until = min(self._seen.get(write.item, inf), live_until, end)
                if lacked_until > max(start, live_from + REPLAY_S_MAX):
                    worst = max(worst, lacked_until - write.answered)
        return worst


def describe(writes: list[Write]) -> str:
    """The most common answers, and one write to look up."""
    answers = Counter(f"{write.outcome} {write.error}".strip() for write in writes).most_common(EXAMPLES_MAX)
    first = writes[0]
    example = f"the first is {' '.join(first.item)} via {first.source} at {clock(first.sent)}, {first.latency_s:.1f} s"
    return "; ".join([*(f"{count} {answer}" for answer, count in answers), example])


def clock(moment: float) -> str:
    """The time of day, as in the nodes' logs."""
    return datetime.fromtimestamp(time() - monotonic() + moment, UTC).time().isoformat("milliseconds")


def save(writes: list[Write], path: Path) -> None:
    with path.open("w", newline="") as file:
        rows = csv.writer(file)
        rows.writerow(["sent", "source", "kind", "item", "seconds", "outcome", "error"])
        for one in writes:
            rows.writerow([clock(one.sent), one.source, *one.item, f"{one.latency_s:.3f}", one.outcome, one.error])
