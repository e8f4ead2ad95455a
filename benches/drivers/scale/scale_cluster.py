"""Nodes without a supervisor, so that every exit is noticed, and their PostgreSQL."""

from __future__ import annotations

import json
import os
import secrets
import shutil
import signal
import subprocess
import time
import uuid
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager, suppress
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from typing import Any

from ports import free_ports
from runs import ended

FOUNDERS = (1, 2, 3)
REPLACEMENT = 4
WAIT_S_MAX = 900
POLL_S = 0.2
# A measurement must not use the user's database or settings.
ENVIRONMENT = {
    name: value for name, value in os.environ.items() if not name.startswith(("DATABASE_URL", "SPACEGRID_", "PG"))
}


class Failed(Exception):
    """The run cannot continue."""


class Cluster:
    """One grid at a time: first the original, then each restored one."""

    wait_s_max = WAIT_S_MAX

    def __init__(self, program: Path, directory: Path, partitions: int) -> None:
        self.program, self.directory, self.partitions = program, directory, partitions
        self.data = self.keys = directory / "original"
        self.database_url: str | None = None
        self.nodes: dict[int, subprocess.Popen[str]] = {}
        self.command: subprocess.Popen[str] | None = None
        self._grid_id = str(uuid.uuid4())
        ports = iter(free_ports(2 * REPLACEMENT))
        self.ports = {node: next(ports) for node in (*FOUNDERS, REPLACEMENT)}
        self._peers = {node: f"127.0.0.1:{next(ports)}" for node in self.ports}
        self.keys.mkdir()
        for name in ("admin.token", "ticket.key", "audit.key", "identity.key"):
            (self.keys / name).touch(0o600)
            (self.keys / name).write_text(secrets.token_hex(32))

    def node_directory(self, node: int) -> Path:
        return self.data / f"node-{node}"

    def start(self, *nodes: int) -> None:
        for node in nodes:
            options = {
                "grid-id": self._grid_id,
                "node-id": node,
                "members": ",".join(f"{founder}={self._peers[founder]}" for founder in FOUNDERS),
                "raft-listen": self._peers[node],
                "gateway-listen": f"127.0.0.1:{self.ports[node]}",
                "node-dir": self.node_directory(node),
                "partitions": self.partitions,
                "admin-token-file": self.keys / "admin.token",
                **{f"{key}-key": self.keys / f"{key}.key" for key in ("ticket", "audit", "identity")},
            }
            words = [f"--{name}={value}" for name, value in options.items()]
            words.append(f"--database-url={self.database_url}" if self.database_url else "--no-database")
            with (self.directory / f"{self.data.name}-node-{node}.log").open("a") as log:
                self.nodes[node] = subprocess.Popen(
                    [self.program, "node", *words], stdout=log, stderr=log, env=ENVIRONMENT, text=True
                )
        self.wait("the nodes to be ready", lambda: all(self._get(node, "/ready") is not None for node in nodes))
        self.catch_up()

    def stop(self, *nodes: int, how: signal.Signals = signal.SIGKILL) -> None:
        processes = [self.nodes.pop(node) for node in nodes]
        for process in processes:
            process.send_signal(how)
        for process in processes:
            process.wait()

    def destroy(self) -> None:
        """Kills the nodes, and deletes their disks."""
        self.stop(*self.nodes)
        for node in self.ports:
            shutil.rmtree(self.node_directory(node), ignore_errors=True)

    def restore(self, name: str, *words: str) -> None:
        """Runs a restore command into a new data directory, and starts that grid."""
        self.data = self.directory / name
        self.run(*words)
        self._grid_id = json.loads((self.data / "grid.json").read_text())["grid_id"]
        self.start(*FOUNDERS)

    def run(self, *words: str) -> None:
        """Runs a `grid` command, which must succeed."""
        options = [f"--data-dir={self.data}"]
        if self.nodes:
            options += [f"--url=http://127.0.0.1:{self.ports[1]}", f"--admin-token-file={self.keys / 'admin.token'}"]
        path, name = self.directory / "command.log", f"`grid {' '.join(words)}`"
        with path.open("w") as log:
            self.command = subprocess.Popen(
                [self.program, *options, *words], stdout=log, stderr=log, env=ENVIRONMENT, text=True
            )
        with ended(self.command) as command:
            self.wait(name, lambda: command.poll() is not None)
        if command.returncode:
            raise Failed(f"{name} exited with code {command.returncode}:\n{path.read_text()[-4000:]}")

    def check_running(self) -> None:
        for node, process in self.nodes.copy().items():
            if process.poll() is not None and self.nodes.get(node) is process:
                raise Failed(f"node {node} exited by itself with code {process.returncode}")

    def wait(self, what: str, is_done: Callable[[], bool]) -> None:
        deadline = time.monotonic() + self.wait_s_max
        while not is_done():
            self.check_running()
            if time.monotonic() > deadline:
                raise Failed(f"waited {self.wait_s_max} s for {what}")
            time.sleep(POLL_S)

    def catch_up(self) -> None:
        """Waits until all replicas and the database have the entries that are applied anywhere now."""
        wanted: dict[int, int] = {}
        for status in filter(None, map(self._status, self.nodes)):
            for replica in status["replicas"]:
                wanted[replica["partition"]] = max(wanted.get(replica["partition"], 0), replica["applied_index"])

        def has_caught_up(node: int) -> bool:
            status = self._status(node)
            if status is None:
                return False
            positions = [(replica["partition"], replica["applied_index"]) for replica in status["replicas"]]
            writers = status["attached"].get("pump", {}).get("lanes", [])
            positions += [(one["partition"], one["checkpoint_index"] or 0) for one in writers if one["active"]]
            return all(index >= wanted.get(partition, 0) for partition, index in positions)

        self.wait("the replicas and the database to catch up", lambda: all(map(has_caught_up, self.nodes)))

    def _status(self, node: int) -> Any:
        body = self._get(node, "/admin/v1/node")
        return json.loads(body)["status"] if body else None

    def _get(self, node: int, path: str) -> bytes | None:
        # In mode `token`, other routes would reject the admin token.
        token = (self.keys / "admin.token").read_text()
        headers = {"Authorization": f"Bearer {token}"} if path.startswith("/admin/") else {}
        connection = HTTPConnection("127.0.0.1", self.ports[node], timeout=10)
        with suppress(OSError, HTTPException), closing(connection):
            connection.request("GET", path, headers=headers)
            response = connection.getresponse()
            if response.status == HTTPStatus.OK:
                return response.read()
        return None


@contextmanager
def running_postgres(cluster: Cluster) -> Iterator[str]:
    """Yields the URL of a new server. It is a child process, so its processor time is counted."""
    initdb = shutil.which("initdb") or max(Path("/usr/lib/postgresql").glob("*/bin/initdb"), default=None)
    if initdb is None:
        raise Failed("PostgreSQL is not installed: `apt-get install postgresql`, or leave out --postgres")
    programs, data, port = Path(initdb).resolve().parent, cluster.directory / "postgres", free_ports(1)[0]
    password, password_file = secrets.token_hex(16), data / "password"
    data.mkdir(0o700)
    password_file.write_text(password)
    # PostgreSQL does not run as root.
    user = "nobody" if os.getuid() == 0 else None
    if user:
        shutil.chown(data, user)
        shutil.chown(password_file, user)
    with (cluster.directory / "postgres.log").open("w") as log:
        options: dict[str, Any] = {"cwd": data, "user": user, "stdout": log, "stderr": log, "env": ENVIRONMENT}
        words = ["-Ddata", "-Ugrid", "-Apassword", "--pwfile=password", "-EUTF8", "--no-locale", "--no-sync"]
        if subprocess.call([initdb, *words], **options):
            raise Failed("initdb failed: see postgres.log")
        address = ["-h127.0.0.1", f"-p{port}"]
        settings = ["--unix_socket_directories=", "--shared_buffers=512MB", "--max_wal_size=4GB"]
        server = subprocess.Popen([programs / "postgres", "-Ddata", *address, *settings], **options)
        try:
            is_ready = [str(programs / "pg_isready"), *address]
            cluster.wait("PostgreSQL", lambda: server.poll() is not None or not subprocess.call(is_ready, **options))
            if server.poll() is not None:
                raise Failed("PostgreSQL did not start: see postgres.log")
            yield f"postgres://grid:{password}@127.0.0.1:{port}/postgres"
        finally:
            server.send_signal(signal.SIGQUIT)
            server.wait()
