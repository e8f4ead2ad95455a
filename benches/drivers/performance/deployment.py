"""A private grid with the settings of a deployment: tokens, TLS, rate limits, quotas and PostgreSQL."""

from __future__ import annotations

import json
import os
import re
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from urllib.request import ProxyHandler, Request, build_opener

from grid_servers import CATCH_UP_TIMEOUT_S, NODES, START_TIMEOUT_S, Grid
from grid_up import grid_up
from microservices.postgres import psql
from scratch import scratch_directory

POLL_INTERVAL_S = 0.2
WITHOUT_PROXY = build_opener(ProxyHandler({}))
SETTINGS = """
[gateway.identity]
mode = "token"
{buyers} = true

[gateway.edge]
exempt = []

[gateway.tls]
listen = "127.0.0.1:0"
certificate_file = "{directory}/gateway.crt"
key_file = "{directory}/gateway.key"
"""
# The generator verifies the authority's signature in every handshake, which is cheapest with RSA.
CREATE_CERTIFICATES = (
    "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=authority -keyout ca.key -out ca.crt",
    "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost -keyout gateway.key "
    "-out gateway.crt -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=critical,CA:FALSE "
    "-CA ca.crt -CAkey ca.key",
)


def generator() -> str:
    return str(Path(os.environ["GRID"]).resolve().with_name("grid-load"))


def fetch(request: Request) -> str:
    with WITHOUT_PROXY.open(request, timeout=START_TIMEOUT_S) as response:
        return str(response.read().decode())


class Deployment:
    def __init__(self, program: str, data: Path, tls_urls: list[str], has_database: bool) -> None:
        self.grid = Grid(program, data, has_database)
        self.data, self._tls_urls = data, tls_urls
        self.nodes = self.grid.nodes()
        self._described = json.loads((data / "grid.json").read_text())
        self.plain_urls = [f"http://127.0.0.1:{node['gateway_port']}" for node in self._described["nodes"]]
        self.plain_url = self.plain_urls[0]
        self.postmaster: int | None = None
        if has_database:
            # The grid is ready before PostgreSQL has started.
            self.await_sql()
            self.postmaster = int((data / "postgres/data/postmaster.pid").read_text().split()[0])

    def load_command(self, *words: str) -> list[str]:
        command = [generator(), "--json", f"--data-dir={self.data}"]
        if not self._tls_urls:
            return [*command, *words]
        command += [f"--url={','.join(self._tls_urls)}", f"--ca-file={self.data.parent}/ca.crt"]
        command += [f"--admin-token-file={self.data}/admin.token"]
        return [*command, *words, f"--identity-key={self.data}/identity.key"]

    def metrics(self, *names: str) -> list[float]:
        """The sums over all nodes and labels."""
        text = "\n".join(map(fetch, self.grid.metrics_requests()))
        return [sum(map(float, re.findall(rf"^{name}\b.* (\S+)$", text, re.MULTILINE))) for name in names]

    def _terms(self) -> int:
        """The sum of the partitions' Raft terms, which every change of leader raises."""
        text = "\n".join(map(fetch, self.grid.metrics_requests()))
        terms: dict[str, int] = {}
        for partition, term in re.findall(r'^grid_replica_term\b.*partition="(\w+)".* (\d+)', text, re.MULTILINE):
            terms[partition] = max(terms.get(partition, 0), int(term))
        if not terms:
            raise SystemExit("the nodes export no grid_replica_term: elections cannot be counted")
        return sum(terms.values())

    def leader_changes(self) -> dict[str, int]:
        """The planned transfers so far, and the other elections, which follow a lost leader."""
        transfers = int(self.metrics("grid_leaderships_handed_over_total")[0])
        return {"elections": self._terms() - transfers, "transfers": transfers}

    def sql_totals(self) -> dict[str, float]:
        url = json.loads((self.data / "grid.json").read_text())["database_url"]
        [[wal_bytes]] = psql(url, "SELECT pg_current_wal_insert_lsn() - '0/0'")
        rows, transactions = self.metrics("pump_flush_rows_sum", "pump_flush_rows_count")
        return {"wal_bytes": float(wal_bytes), "rows": rows, "transactions": transactions}

    def await_sql(self) -> None:
        """Polls a node, because the session of `grid pump status` would add to PostgreSQL's processor time."""
        request = Request(f"{self.plain_url}/admin/v1/status", headers=dict(self.grid.metrics_requests()[0].headers))
        deadline, idle_polls = time.monotonic() + CATCH_UP_TIMEOUT_S, 0
        while time.monotonic() < deadline:
            statuses = [node.get("status") or {} for node in json.loads(fetch(request))["nodes"]]
            pumps = [status.get("attached", {}).get("pump") or {} for status in statuses]
            lags = [writer["behind_ms"] for pump in pumps for writer in pump.get("lanes", []) if writer["active"]]
            idle_polls = idle_polls + 1 if lags == [0] * self._described["partitions"] else 0
            # A writer with a backlog can report no lag between a commit and its next read.
            if idle_polls > 1:
                return
            time.sleep(POLL_INTERVAL_S)
        raise SystemExit(f"SQL has not caught up in {CATCH_UP_TIMEOUT_S} s: try a lower rate")


@contextmanager
def deployed(
    program: str,
    *options: str,
    is_secure: bool = True,
    has_database: bool = True,
    services: str = "",
    nodes: int = NODES,
    workers: int = 0,
) -> Iterator[Deployment]:
    """Starts a new grid with further `options` for `grid up`, and stops it. `services` configures a provider."""
    # Without a provider, buyers confirm their own holds: a cashier's token would bypass their quotas.
    buyers = "guests_may_buy" if services else "buyers_may_confirm"
    with scratch_directory() as directory:
        data, command = directory / "grid", [f"--nodes={nodes}", *options]
        command += [] if has_database else ["--no-database"]
        if is_secure:
            for line in CREATE_CERTIFICATES:
                subprocess.run(line.split(), cwd=directory, check=True, capture_output=True)
            (directory / "spacegrid.toml").write_text(SETTINGS.format(directory=directory, buyers=buyers) + services)
            command += ["--tls", f"--config={directory}/spacegrid.toml"]
        variables = {"TOKIO_WORKER_THREADS": str(workers)} if workers else {}
        with grid_up(program, data, *command, **variables) as up:
            ready = up.ready
            if has_database and (ready["database"] or {}).get("state") not in ("starting", "running"):
                raise SystemExit("the grid has started no PostgreSQL server: apt-get install postgresql")
            deployment = Deployment(program, data, ready["tls_gateways"], has_database)
            if workers and f"--threads={workers}\0" not in Path(f"/proc/{deployment.nodes[0]}/cmdline").read_text():
                raise SystemExit(f"`grid up` of {program} ignores TOKIO_WORKER_THREADS: measure a newer build")
            yield deployment
