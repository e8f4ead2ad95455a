"""Judges the service that writers, watchers and our clients got during a window of time."""

import asyncio
from bisect import bisect
from dataclasses import dataclass, field
from time import monotonic

from .cluster import NODES, STANDALONE
from .gateway import Gateway
from .ledger import clock, describe
from .load import Load
from .waiting import POLL_S

SHARE_MIN = 0.99
READY_NODES_MIN = 2
# Of the planned requests. A failed hold has no confirmation, which alone removes a quarter.
OFFERED_SHARE_MIN = 0.6


@dataclass(frozen=True)
class Limits:
    writes_per_s: int
    # From the start of a fault to the start of the window.
    settle_s: float
    window_s: float
    latency_s: float
    lag_s: float
    # With more than one, the fault lasts until a window passes or has a safety violation.
    windows_max: int


FULL = Limits(writes_per_s=80, settle_s=10, window_s=15, latency_s=1, lag_s=5, windows_max=1)
# A busy machine can slow the requests of any one window.
SMOKE = Limits(writes_per_s=16, settle_s=6, window_s=5, latency_s=5, lag_s=5, windows_max=15)


class Probe:
    """Polls `/ready` like a load balancer, to which a late answer means no."""

    def __init__(self, gateway: Gateway, timeout_s: float) -> None:
        self.gateway, self._timeout_s = gateway, timeout_s
        # When each answer arrived, and why it was negative.
        self._answers: list[tuple[float, str | None]] = [(0, None)]

    async def run(self) -> None:
        while True:
            response = await self.gateway.request("GET", "/ready", timeout_s=self._timeout_s)
            self._answers.append((monotonic(), None if response.is_success else response.text))
            await asyncio.sleep(POLL_S)

    def was_ready(self, moment: float) -> bool:
        return self._answers[bisect(self._answers, moment, key=lambda answer: answer[0]) - 1][1] is None

    def first_failure(self, start: float, end: float) -> str | None:
        for moment, cause in self._answers:
            if start <= moment <= end and cause is not None:
                return f"{self.gateway.name} at {clock(moment)}: {cause}"
        return None


@dataclass(frozen=True)
class Window:
    # Gateways must stay ready, and our clients' calls must succeed, from this earlier time on.
    since: float
    start: float
    end: float


@dataclass
class Service:
    # At the worst gateway.
    share: float = 0
    stayed_ready: list[int] = field(default_factory=list)
    lag_s: float = 0
    client_failures: int = 0
    client_latency_s: float = 0
    problems: list[str] = field(default_factory=list)
    # Whether a problem is a safety violation, which no later window makes up for.
    is_unsafe: bool = False

    def judge_writers(self, load: Load, probes: dict[int, Probe], window: Window, limits: Limits) -> None:
        planned, shares = load.writes_per_s * (window.end - window.start) / len(probes), []
        for probe in probes.values():
            name = probe.gateway.name
            sent = [write for write in load.sent_between(window.start, window.end) if write.source == name]
            if len(sent) < OFFERED_SHARE_MIN * planned:
                self.problems.append(f"{name} got only {len(sent)} of {planned:.0f} requests: the machine is too busy")
            if counted := [write for write in sent if probe.was_ready(write.sent)]:
                bad = [write for write in counted if not write.is_success or write.latency_s > limits.latency_s]
                shares.append(1 - len(bad) / len(counted))
                if shares[-1] < SHARE_MIN:
                    fact = f"{len(bad)} of {len(counted)} requests failed or took over {limits.latency_s:g} s"
                    self.problems.append(f"{name} was ready, but {fact}: {describe(bad)}")
        self.share = min(shares, default=0)

    def judge_readiness(self, probes: dict[int, Probe], window: Window) -> None:
        failures = {process: probe.first_failure(window.since, window.end) for process, probe in probes.items()}
        self.stayed_ready = [process for process, failure in failures.items() if not failure]
        if failures[STANDALONE] or sum(node in self.stayed_ready for node in NODES) < READY_NODES_MIN:
            self.problems.append(f"too few gateways stayed ready: {'; '.join(filter(None, failures.values()))}")

    def judge_watchers(self, load: Load, unready: set[str], paused: str | None, window: Window, limits: Limits) -> None:
        for view in load.views:
            if view.source == paused:
                continue
            lag_s = view.untold_lag_s(load.writes, window.start, window.end)
            self.lag_s = max(self.lag_s, lag_s)
            if lag_s > limits.lag_s:
                self.is_unsafe = True
                self.problems.append(f"{view.name} was {lag_s:.1f} s behind without being told")
            elif view.source not in unready and not view.was_served(window.start, window.end):
                self.problems.append(f"{view.name} got no update")

    def judge_clients(self, load: Load, window: Window) -> None:
        for name in (client.view.source for client in load.clients):
            calls = [write for write in load.sent_between(window.since, window.end) if write.source == name]
            self.client_latency_s = max([self.client_latency_s, *(call.latency_s for call in calls)])
            if failed := [call for call in calls if not call.is_success]:
                self.client_failures += len(failed)
                self.problems.append(f"{len(failed)} of {len(calls)} calls in {name} failed: {describe(failed)}")
            elif not any(window.start <= call.answered <= window.end for call in calls):
                self.problems.append(f"the {name} client completed no call")


def judge(load: Load, probes: dict[int, Probe], paused: str | None, window: Window, limits: Limits) -> Service:
    """`paused` names a gateway whose process does not run, and so cannot warn its watchers."""
    service = Service()
    service.judge_writers(load, probes, window, limits)
    service.judge_readiness(probes, window)
    unready = {probe.gateway.name for process, probe in probes.items() if process not in service.stayed_ready}
    service.judge_watchers(load, unready, paused, window, limits)
    service.judge_clients(load, window)
    return service
