"""A private grid of three nodes, loaded over WebSockets by `grid load`."""

from __future__ import annotations

import json
import os
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from urllib.request import Request

from gateways import Gateways
from grid_up import grid_up
from readiness import await_ready
from runs import Run, Work

NODES = 3
START_TIMEOUT_S = 60
CATCH_UP_TIMEOUT_S = 300
IDEMPOTENCY_LIFETIME_S = 600


class Grid:
    """A running grid."""

    name = "spacegrid"
    promise = "a majority has synced it"
    kinds = ("hold", "bid", "lot", "sale")

    def __init__(self, program: str, data: Path, has_database: bool) -> None:
        self.gateways = Gateways([program, "--json", "--data-dir", str(data)])
        self._data = data
        self._has_database = has_database

    def load(self, work: Work) -> Run:
        run = self.gateways.load(work, self.nodes, self._database)
        self._catch_up()
        return run

    def warm_up(self, work: Work) -> str:
        found = self.gateways.check(work)
        self._catch_up()
        return found

    def nodes(self) -> list[int]:
        """The nodes' processes."""
        numbers = range(1, len(self._ports()) + 1)
        return [int((self._data / f"node-{node}/node.pid").read_text()) for node in numbers]

    def metrics_requests(self) -> list[Request]:
        """A request for the metrics of each node."""
        headers = {"Authorization": f"Bearer {(self._data / 'admin.token').read_text().strip()}"}
        return [Request(f"http://127.0.0.1:{port}/metrics", headers=headers) for port in self._ports()]

    def _ports(self) -> list[int]:
        return [node["gateway_port"] for node in json.loads((self._data / "grid.json").read_text())["nodes"]]

    def _database(self) -> list[int]:
        """The private PostgreSQL's first process; those of its sessions are its children."""
        if not self._has_database:
            return []
        return [int((self._data / "postgres/data/postmaster.pid").read_text().split()[0])]

    def _ask(self, *words: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([*self.gateways.command, *words], check=False, capture_output=True, text=True)

    def await_ready(self) -> None:
        for port in self._ports():
            await_ready(port)
        self._catch_up()

    def _catch_up(self) -> None:
        """Waits until the database has everything: the other side has the machine to itself."""
        if not self._has_database:
            return
        deadline = time.monotonic() + CATCH_UP_TIMEOUT_S
        while time.monotonic() < deadline:
            pumps = self._ask("pump", "status")
            if not pumps.returncode and not any(
                pump["behind_entries"] is None or pump["behind_entries"]
                for pump in json.loads(pumps.stdout)["partitions"]
            ):
                return
            time.sleep(0.3)
        raise SystemExit("the database does not catch up")


@contextmanager
def running_grid(
    program: str,
    directory: Path,
    partitions: int | None,
    has_database: bool,
    takes_payments: bool = False,
    *,
    nodes: int = NODES,
    config: Path | None = None,
) -> Iterator[Grid]:
    """Starts a grid on free ports, and ends it."""
    # Every build gets the same load generator, so that only the servers differ.
    grid = Grid(os.environ.get("GRID", program), directory / "grid", has_database)
    words = ["--nodes", str(nodes)]
    words += ["--partitions", str(partitions)] if partitions else []
    words += ["--config", str(config)] if config else []
    # The demonstration has a sandbox for them.
    words += ["--demo", "--demo-pictures=0"] if takes_payments else []
    words += [] if has_database else ["--no-database"]
    with grid_up(program, directory / "grid", *words):
        grid.await_ready()
        yield grid
