"""Starts and stops all servers of the microservices, on free loopback ports."""

from __future__ import annotations

import json
import os
import secrets
import signal
import subprocess
import sys
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from dataclasses import asdict, dataclass
from functools import partial
from pathlib import Path

from ports import free_ports
from scratch import scratch_directory

from .client import http
from .postgres import COMMAND_TIMEOUT_S, ReplicatedDatabase
from .supervisor import Server
from .waiting import wait_until

SOURCE = Path("benches/peers/microservices")
# The fewest instances with which sales survive the loss of any one.
SERVICES = {"inventory": 2, "orders": 2, "seat-map": 1, "edge": 2}
INSTANCES = {**SERVICES, "inventory-db": 2, "orders-db": 2, "nats": 3, "redis": 1}
MIGRATIONS = {
    "inventory": ["common/outbox", "inventory/schema", "inventory/events", "inventory/seating", "inventory/holds"],
    "orders": ["common/outbox", "orders/schema", "orders/saga"],
}
BUN = ["bun", "--no-install"]
LOG_LINES_SHOWN = 8


@dataclass(frozen=True)
class Tuning:
    """The defaults are the tuned values. The scenario `tuning` measures each step towards them."""

    # Requests that an edge sends as one call and one transaction, and its concurrent calls to each service.
    batch_requests_max: int = 256
    batches_in_flight: int = 1
    # The least time between two batches. Tiny batches spend most of their time on fixed costs.
    batch_interval_ms: int = 5
    # For each instance of a service.
    pool_connections: int = 4
    # Named statements with generic index plans.
    prepares_statements: bool = True
    indexes_unsold_seats: bool = True
    # Otherwise the outbox is only polled.
    publishes_on_commit: bool = True
    # How long work that no response waits for is collected: seat changes, and the saga's last step.
    background_interval_ms: int = 50


TUNED = Tuning()


def sql_of(name: str) -> str:
    return (SOURCE / f"{name}.sql").read_text()


class Stack:
    name = "microservices"

    def __init__(self, directory: Path, tuning: Tuning) -> None:
        self.directory, self._tuning = directory, tuning
        free = iter(free_ports(sum(INSTANCES.values()) + INSTANCES["nats"]))
        self.ports = {name: [next(free) for _ in range(count)] for name, count in INSTANCES.items()}
        self._route_ports = list(free)
        self.environment = {
            "PATH": os.environ["PATH"],
            "PGUSER": "postgres",
            "PGPASSWORD": secrets.token_hex(),
            "TICKET_KEY_SEED": secrets.token_hex(32),
            # Disables Bun's crash reports.
            "DO_NOT_TRACK": "1",
        }
        self.databases = {
            name: ReplicatedDatabase(directory / f"{name}-db", self.ports[f"{name}-db"], self.environment)
            for name in MIGRATIONS
        }
        self.servers = {f"{name}-db": database.servers for name, database in self.databases.items()}
        self.urls = self._urls("edge")
        self.load_options = ["--data-dir", str(directory), "--url", ",".join(self.urls)]

    def start(self, cleanup: ExitStack) -> None:
        def run(name: str, port: int, command: list[str]) -> None:
            server = Server(command, self.directory / f"{name}-{port}.log", env=self._environment_of(port))
            cleanup.callback(server.stop)
            self.servers.setdefault(name, []).append(server)

        routes = [f"nats://127.0.0.1:{port}" for port in self._route_ports]
        for port, route in zip(self.ports["nats"], routes, strict=True):
            command = ["nats-server", "--addr=127.0.0.1", f"--port={port}", f"--name=nats-{port}", "--jetstream"]
            command += [f"--store_dir={self.directory}/nats-{port}", "--cluster_name=sale", f"--cluster={route}"]
            run("nats", port, [*command, f"--routes={','.join(routes)}"])
        for port in self.ports["redis"]:
            address = ["--bind", "127.0.0.1", "--port", str(port)]
            run("redis", port, ["redis-server", *address, "--save", "", "--dir", str(self.directory)])
        with ThreadPoolExecutor() as pool:
            starts = [pool.submit(database.start, cleanup) for database in self.databases.values()]
            wait_until("JetStream has the stream", self._provision)
            for started in starts:
                started.result()
        for name, database in self.databases.items():
            database.migrate("".join(map(sql_of, MIGRATIONS[name])))
        if not self._tuning.indexes_unsold_seats:
            self.databases["inventory"].migrate("DROP INDEX unsold_seats;")
        for name in SERVICES:
            for port in self.ports[name]:
                run(name, port, [*BUN, str(SOURCE / name / "main.js")])
        self.settle()

    def _environment_of(self, port: int) -> dict[str, str]:
        settings = {"port": port, "ports": self.ports, "tuning": asdict(self._tuning)}
        return {**self.environment, "SETTINGS": json.dumps(settings)}

    def _provision(self) -> object:
        command, environment = [*BUN, str(SOURCE / "provision.js")], self._environment_of(0)
        with (self.directory / "provision.log").open("w") as log:
            return subprocess.run(command, env=environment, stderr=log, check=True, timeout=COMMAND_TIMEOUT_S)

    def _urls(self, service: str) -> list[str]:
        return [f"http://127.0.0.1:{port}" for port in self.ports[service]]

    def _is_ready(self, service: str) -> bool:
        return all(http(f"{url}/ready") == {} for url in self._urls(service))

    def pids(self, *names: str) -> list[int]:
        return [server.pid for name in names for server in self.servers[name] if server.is_running]

    def components(self) -> dict[str, list[int]]:
        return {
            "application": self.pids(*SERVICES),
            "PostgreSQL": self.pids("inventory-db", "orders-db"),
            "NATS": self.pids("nats"),
            "Redis": self.pids("redis"),
        }

    def settle(self) -> None:
        for service in SERVICES:
            wait_until(f"{service} is ready", partial(self._is_ready, service))
        for name, database in self.databases.items():
            wait_until(f"the {name} database has its standby", database.is_healthy)
        # In the order in which messages flow, so that none is missed between two services.
        backlogs = [f"{self._urls(name)[0]}/backlog" for name in ("orders", "inventory", "seat-map")]
        wait_until("all messages are processed", lambda: not any(http(url, {}) for url in backlogs))

    def leader(self, event: str) -> list[int]:
        return [self.databases["inventory"].primary.pid]

    def order_logic(self) -> list[int]:
        return self.pids("orders")

    def restart_rolling(self) -> None:
        for server in self.servers["inventory"]:
            self._restart(server)

    def _restart(self, server: Server) -> None:
        old = server.pid
        os.kill(old, signal.SIGTERM)
        wait_until("the instance is back", lambda: server.pid != old and self._is_ready("inventory"))

    def tickets_by_section(self, reference: str) -> Counter[str]:
        """The payment and the section are in different databases, so the caller joins them."""
        paid = "SELECT event, unnest(seats) FROM orders WHERE payment_reference = :'reference'"
        tickets = self.databases["orders"].query(paid, reference=reference)
        sold = self.databases["inventory"].query("SELECT event, seat, section FROM seats WHERE state = 's'")
        sections = {(event, seat): section for event, seat, section in sold}
        return Counter(sections[event, seat] for event, seat in tickets)

    def print_logs(self) -> None:
        for log in sorted(self.directory.glob("*.log")):
            lines = log.read_text(errors="replace").splitlines()
            print(f"---- {log.name}", *lines[-LOG_LINES_SHOWN:], sep="\n", file=sys.stderr)


@contextmanager
def running_stack(tuning: Tuning = TUNED) -> Iterator[Stack]:
    with scratch_directory() as directory, ExitStack() as cleanup:
        stack = Stack(directory, tuning)
        try:
            stack.start(cleanup)
            yield stack
        except Exception:
            stack.print_logs()
            raise
