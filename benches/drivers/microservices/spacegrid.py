"""Spacegrid's side: `grid up` with three nodes, its pump and its private PostgreSQL."""

from __future__ import annotations

import json
import os
import subprocess
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from grid_servers import Grid, running_grid
from scratch import scratch_directory

from .client import WITHOUT_PROXY
from .postgres import psql
from .waiting import TIMEOUT_S, wait_until

# Each poll starts a process and a database session, which would slow the pump down.
STATUS_INTERVAL_S = 0.2


class Spacegrid:
    name = "Spacegrid"

    def __init__(self, grid: Grid, data: Path) -> None:
        self._grid, self._data = grid, data
        # The nodes can be ready before their database.
        wait_until("the database is up", lambda: "database_url" in (data / "grid.json").read_text())
        described = json.loads((data / "grid.json").read_text())
        self._database_url = described["database_url"]
        self.urls = [f"http://127.0.0.1:{node['gateway_port']}" for node in described["nodes"]]
        self.load_options = ["--data-dir", str(data)]
        self.settle()

    def command(self, *words: str) -> Any:
        command = [os.environ["GRID"], "--json", *self.load_options, *words]
        done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=TIMEOUT_S)
        if done.returncode:
            raise subprocess.SubprocessError(f"grid {' '.join(words)}: {done.stdout}{done.stderr}")
        return json.loads(done.stdout)

    def components(self) -> dict[str, list[int]]:
        postmaster = int((self._data / "postgres/data/postmaster.pid").read_text().split()[0])
        return {"application": self._grid.nodes(), "PostgreSQL": [postmaster]}

    def settle(self) -> None:
        def is_written() -> bool:
            # `behind_entries` would also count entries without changes, which the pump is in no hurry to pass.
            pumps = self.command("pump", "status")["partitions"]
            return {(pump["state"], pump["behind_ms"]) for pump in pumps} == {("running", 0)}

        wait_until("the grid is healthy", lambda: self.command("status")["state"] == "healthy", STATUS_INTERVAL_S)
        wait_until("the pump has caught up", is_written, STATUS_INTERVAL_S)

    def leader(self, event: str) -> list[int]:
        with WITHOUT_PROXY.open(f"{self.urls[0]}/v1/events/{event}", timeout=TIMEOUT_S) as response:
            partition = int(response.headers["grid-position"].split(":")[0])
        return [self._grid.nodes()[self.command("status")["health"]["partitions"][partition]["leader"] - 1]]

    def order_logic(self) -> list[int]:
        return self._grid.nodes()

    def restart_rolling(self) -> None:
        self.command("restart", "--rolling")

    def tickets_by_section(self, reference: str) -> Counter[str]:
        query = """SELECT section, count(*) FROM tickets JOIN seats USING (event_id, seat_index)
                   WHERE payment_reference = :'reference' GROUP BY section"""
        return Counter({section: int(count) for section, count in psql(self._database_url, query, reference=reference)})


@contextmanager
def running_spacegrid() -> Iterator[Spacegrid]:
    # `grid pump status` would otherwise query the user's own database.
    os.environ.pop("DATABASE_URL", None)
    with scratch_directory() as directory, running_grid(os.environ["GRID"], directory, None, True) as grid:
        yield Spacegrid(grid, directory / "grid")
