"""A grid with tokens and TLS, and the calls and commands that reach it."""

from __future__ import annotations

import json
import secrets
import shutil
import ssl
import subprocess
import uuid
from contextlib import ExitStack, closing
from http import HTTPStatus
from http.client import HTTPSConnection
from pathlib import Path
from typing import Any

from ports import free_ports
from readiness import await_ready
from scale_cluster import ENVIRONMENT, FOUNDERS, Cluster, Failed, running_postgres

TIMEOUT_S = 120
PARTITIONS = 4
KEY_NAMES = ("ticket", "identity", "audit")


class Rejected(Failed):
    """The gateway answered with an error."""


def expect(condition: object, problem: str) -> None:
    if not condition:
        raise Failed(problem)


def execute(*command: str | Path) -> str:
    done = subprocess.run(command, capture_output=True, text=True, check=False, env=ENVIRONMENT, timeout=TIMEOUT_S)
    expect(done.returncode == 0, f"{command} exited with code {done.returncode}:\n{done.stdout}{done.stderr}")
    return done.stdout


class Site(Cluster):
    """The machines that a disaster destroys: nodes, certificates and the database."""

    def __init__(self, binary: Path, directory: Path, config: Path, cleanup: ExitStack, sql: str = "") -> None:
        directory.mkdir()
        # Under root, PostgreSQL runs as another user, who must be able to enter the directory.
        directory.chmod(0o711)
        super().__init__(binary, directory, PARTITIONS)
        self.config, self.grid_id = config, self._grid_id
        self._servers = cleanup.enter_context(ExitStack())
        # The database's URL.
        self.sql = sql or self._servers.enter_context(running_postgres(self))
        self._servers.callback(lambda: self.stop(*self.nodes))
        self.tokens: dict[str, str] = {}
        self._tls_ports: dict[int, int] = {}
        self.cli("certs", "create-ca", f"--dir={self.keys}")
        for node in FOUNDERS:
            self.cli("certs", "create-node", f"--name=node-{node}", "--address=127.0.0.1", f"--dir={self.keys}")
        self._tls = ssl.create_default_context(cafile=self.keys / "ca.crt")

    def cli(self, *arguments: str | Path) -> Any:
        return json.loads(execute(self.program, "--json", *arguments))

    def admin(self, *arguments: str) -> Any:
        urls = ",".join(f"https://127.0.0.1:{port}" for port in self._tls_ports.values())
        access = [f"--url={urls}", f"--ca-file={self.keys}/ca.crt", f"--admin-token-file={self.keys}/admin.token"]
        return self.cli(f"--data-dir={self.keys}", f"--token-file={self.keys}/manager.token", *access, *arguments)

    def adopt(self, restored: Path) -> None:
        """Takes the grid ID, node 1's directory and the keys from a restore's data directory."""
        self.grid_id = json.loads((restored / "grid.json").read_text())["grid_id"]
        (restored / "node-1").rename(self.node_directory(1))
        for key in KEY_NAMES:
            shutil.copy(restored / f"{key}.key", self.keys)

    def start(self, *nodes: int) -> None:
        # Ports are chosen at the last moment, because other connections may take them.
        ports = iter(free_ports(3 * len(nodes)))
        self.ports, self._tls_ports, raft_ports = ({node: next(ports) for node in nodes} for _ in range(3))
        for node in nodes:
            options = {
                "grid-id": self.grid_id,
                "node-id": node,
                "members": ",".join(f"{member}=127.0.0.1:{port}" for member, port in raft_ports.items()),
                "raft-listen": f"127.0.0.1:{raft_ports[node]}",
                "gateway-listen": f"127.0.0.1:{self.ports[node]}",
                "node-dir": self.node_directory(node),
                "config": self.config,
                "certs": self.keys,
                "admin-token-file": self.keys / "admin.token",
                **{f"{key}-key": self.keys / f"{key}.key" for key in KEY_NAMES},
            }
            environment = ENVIRONMENT | {
                "DATABASE_URL": self.sql,
                "SPACEGRID_GATEWAY__TLS__LISTEN": f"127.0.0.1:{self._tls_ports[node]}",
                "SPACEGRID_GATEWAY__TLS__CERTIFICATE_FILE": f"{self.keys}/node-{node}.crt",
                "SPACEGRID_GATEWAY__TLS__KEY_FILE": f"{self.keys}/node-{node}.key",
            }
            command = [str(self.program), "node", *(f"--{name}={value}" for name, value in options.items())]
            with (self.directory / f"node-{node}.log").open("a") as log:
                self.nodes[node] = subprocess.Popen(command, stdout=log, stderr=log, env=environment, text=True)
        (self.keys / "manager.token").write_text(self.new_user("manager"))
        self.wait("every node to have every partition", self._is_replicated)
        for port in self.ports.values():
            await_ready(port)

    def _is_replicated(self) -> bool:
        members = json.loads(self._get(1, "/admin/v1/members") or "{}")
        is_settled = bool(members) and not members["moves"] and members["moving"] is None
        return is_settled and all(one and len(one["replicas"]) == PARTITIONS for one in map(self._status, self.nodes))

    def destroy(self) -> None:
        self._servers.close()
        shutil.rmtree(self.directory)

    def new_user(self, roles: str) -> str:
        return self.token(str(uuid.uuid4()), roles)

    def token(self, user: str, roles: str = "bidder") -> str:
        if user not in self.tokens:
            issued = self.cli(f"--data-dir={self.keys}", "token", "issue", f"--user={user}", f"--roles={roles}")
            self.tokens[user] = issued["token"]
        return self.tokens[user]

    def request(self, path: str, token: str, body: bytes | None = None, method: str = "POST") -> bytes:
        """Retries under one idempotency key while a leader moves, as clients do."""
        headers = {"Idempotency-Key": str(uuid.uuid4())}
        if token:
            headers["Authorization"] = f"Bearer {token}"
        reply = b""

        def is_answered() -> bool:
            nonlocal reply
            port = secrets.choice(list(self._tls_ports.values()))
            with closing(HTTPSConnection("127.0.0.1", port, timeout=TIMEOUT_S, context=self._tls)) as connection:
                connection.request("GET" if body is None else method, f"/v1/{path}", body, headers)
                response = connection.getresponse()
                reply = response.read()
            if response.status in (HTTPStatus.SERVICE_UNAVAILABLE, HTTPStatus.GATEWAY_TIMEOUT):
                return False
            if response.status >= HTTPStatus.BAD_REQUEST:
                raise Rejected(f"{path}: {response.status} {reply[:500]!r}")
            return True

        self.wait(f"an answer to {path}", is_answered)
        return reply

    def call(self, path: str, token: str, **fields: object) -> Any:
        return json.loads(self.request(path, token, json.dumps(fields).encode() if fields else None))

    def post(self, path: str, token: str) -> Any:
        """Sends a command that has no fields."""
        return json.loads(self.request(path, token, b"{}"))

    def rejects(self, path: str, token: str, **fields: object) -> bool:
        try:
            self.call(path, token, **fields)
        except Rejected:
            return True
        return False
