"""The sale of benches/peers/sale: a front of uWebSockets before a store, asked by the grid's own load generator."""

from __future__ import annotations

import os
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from gateways import Gateways
from redis_servers import running_redis
from runs import Run, Work, ended, first_line
from tarantool_servers import SERVERS, running_tarantool

FRONT = Path("benches/peers/sale/front.js")
# As many as the grid has entries.
BATCHES_IN_FLIGHT = 4


@dataclass(frozen=True)
class Front:
    """A front and its store's servers."""

    name: str
    promise: str
    gateways: Gateways
    pids: list[int]

    kinds = ("hold", "sale")

    def load(self, work: Work) -> Run:
        return self.gateways.load(work, lambda: self.pids)

    def warm_up(self, work: Work) -> str:
        return self.gateways.check(work)


@contextmanager
def running_front(store: list[str], directory: Path) -> Iterator[tuple[Gateways, int]]:
    """Starts a front on a free port, and ends it."""
    command = [os.environ["BUN"], "--no-install", str(FRONT), *store]
    # Bun would report a crash to its makers.
    environment = os.environ | {"DO_NOT_TRACK": "1"}
    with ended(subprocess.Popen(command, stdout=subprocess.PIPE, env=environment, process_group=0, text=True)) as front:
        port = first_line(front)
        if not port:
            raise SystemExit(f"the front does not start: {' '.join(command)}")
        place = ["--data-dir", str(directory), "--url", f"http://127.0.0.1:{port}"]
        yield Gateways([os.environ["GRID"], "--json", *place]), front.pid


@contextmanager
def sale_on_redis(appendfsync: str, directory: Path) -> Iterator[Front]:
    """With servers of its own, so that they hold no more than the grid does."""
    with running_redis(os.environ["REDIS"], directory) as settings:
        redis = next(one for one in settings if one.appendfsync == appendfsync)
        redis.configure()
        store = ["redis", str(redis.ports[0]), str(BATCHES_IN_FLIGHT), *redis.confirmation]
        with running_front(store, directory) as (gateways, pid):
            yield Front(f"uWebSockets, {redis.name}", redis.promise, gateways, [pid, *redis.pids])


@contextmanager
def sale_on_tarantool(quorum: int, directory: Path) -> Iterator[Front]:
    """Only with a quorum of all may its transactions overlap: see benches/peers/sale/in_turn.lua."""
    batches = BATCHES_IN_FLIGHT if quorum == SERVERS else 1
    with (
        running_tarantool(os.environ["TARANTOOL"], quorum, directory) as (port, pids),
        running_front(["tarantool", str(port), str(batches)], directory) as (gateways, pid),
    ):
        promise = f"{quorum} of {SERVERS} have synced it"
        yield Front(f"uWebSockets, tarantool, quorum {quorum}", promise, gateways, [pid, *pids])
