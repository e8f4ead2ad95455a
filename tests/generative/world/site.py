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

from ports import quiet_ports
from readiness import await_ready
from scale_cluster import ENVIRONMENT, FOUNDERS, Cluster, Failed, running_postgres

from .clocks import GATEWAY, OPERATOR, Clocks

TIMEOUT_S = 120
PARTITIONS = 4
KEY_NAMES = ("ticket", "identity", "audit")


class Rejected(Failed):
    """The gateway answered with an error."""


def expect(condition: object, problem: str) -> None:
    if not condition:
        raise Failed(problem)


def execute(*command: str | Path, environment: dict[str, str] = ENVIRONMENT, may_fail: bool = False) -> str:
    done = subprocess.run(command, capture_output=True, text=True, check=False, env=environment, timeout=TIMEOUT_S)
    expect(
        done.returncode == 0 or (may_fail and done.stdout),
        f"{command} exited with code {done.returncode}:\n{done.stdout}{done.stderr}",
    )
    return done.stdout


class Site(Cluster):
    """The machines that a disaster destroys: nodes, certificates and the database."""

    wait_s_max = TIMEOUT_S

    def __init__(
        self,
        binary: Path,
        directory: Path,
        config: Path,
        cleanup: ExitStack,
        sql: str = "",
        clocks: Clocks | None = None,
    ) -> None:
        directory.mkdir()
        # Under root, PostgreSQL runs as another user, who must be able to enter the directory.
        directory.chmod(0o711)
        super().__init__(binary, directory, PARTITIONS)
        self.config, self.grid_id, self.clocks = config, self._grid_id, clocks
        self._gateway: subprocess.Popen[str] | None = None
        self._gateway_port = 0
        self._servers = cleanup.enter_context(ExitStack())
        # The database's URL.
        self.sql = sql or self._servers.enter_context(running_postgres(self))
        self._servers.callback(self.kill_all)
        self.tokens: dict[str, str] = {}
        # With two sites: the nodes' URL for both databases, and the ports at which the other site reaches them.
        self.both_databases = ""
        self.public_ports: dict[int, int] = {}
        self._tls_ports: dict[int, int] = {}
        self._raft_ports: dict[int, int] = {}
        # The nodes that have not been upgraded yet.
        self.older_programs: dict[int, Path] = {}
        self.cli("certs", "create-ca", f"--dir={self.keys}")
        for node in FOUNDERS:
            self.cli("certs", "create-node", f"--name=node-{node}", "--address=127.0.0.1", f"--dir={self.keys}")
        self._tls = ssl.create_default_context(cafile=self.keys / "ca.crt")

    def cli(self, *arguments: str | Path, may_fail: bool = False) -> Any:
        """With `may_fail`, it also returns the output of a failed check."""
        environment = self._environment(OPERATOR)
        return json.loads(execute(self.program, "--json", *arguments, environment=environment, may_fail=may_fail))

    def admin(self, *arguments: str, may_fail: bool = False) -> Any:
        urls = ",".join(f"https://127.0.0.1:{port}" for port in self._tls_ports.values())
        access = [f"--url={urls}", f"--ca-file={self.keys}/ca.crt", f"--admin-token-file={self.keys}/admin.token"]
        return self.cli(
            f"--data-dir={self.keys}", f"--token-file={self.keys}/manager.token", *access, *arguments, may_fail=may_fail
        )

    def adopt(self, restored: Path) -> None:
        """Takes the grid ID, the nodes' directories and the keys from a restore's data directory."""
        self.grid_id = json.loads((restored / "grid.json").read_text())["grid_id"]
        for directory in restored.glob("node-*"):
            directory.rename(self.data / directory.name)
        for key in KEY_NAMES:
            shutil.copy(restored / f"{key}.key", self.keys)

    def restore_with(self, *command: str) -> Any:
        """Runs a command that restores a grid, and adopts that grid."""
        restored = self.directory / "restored"
        report = self.cli(f"--data-dir={restored}", *command, f"--database-url={self.sql}")
        self.adopt(restored)
        shutil.rmtree(restored)
        return report

    def start(self, *nodes: int) -> None:
        """Starts a grid of these nodes, at new addresses unless they are chosen."""
        if not self._raft_ports:
            self.choose_ports(*nodes)
        for node in nodes:
            self.launch(node)
        (self.keys / "manager.token").write_text(self.new_user("manager"))
        self.await_replicas()

    def choose_ports(self, *nodes: int) -> None:
        ports = iter(quiet_ports(3 * len(nodes)))
        self.ports, self._tls_ports, self._raft_ports = ({node: next(ports) for node in nodes} for _ in range(3))

    def launch(self, node: int, keys: Path | None = None) -> None:
        """Starts one node's process. `keys` has other copies of the grid's keys."""
        options: dict[str, object] = {
            "grid-id": self.grid_id,
            "node-id": node,
            "members": ",".join(f"{member}=127.0.0.1:{port}" for member, port in self._raft_ports.items()),
            "raft-listen": f"127.0.0.1:{self._raft_ports[node]}",
            "gateway-listen": f"127.0.0.1:{self.ports[node]}",
            "node-dir": self.node_directory(node),
            "config": self.config,
            "certs": self.keys,
            "admin-token-file": self.keys / "admin.token",
            **{f"{key}-key": (keys or self.keys) / f"{key}.key" for key in KEY_NAMES},
        }
        environment = self._environment(node) | {
            "DATABASE_URL": self.both_databases or self.sql,
            "SPACEGRID_GATEWAY__TLS__LISTEN": f"127.0.0.1:{self._tls_ports[node]}",
            "SPACEGRID_GATEWAY__TLS__CERTIFICATE_FILE": f"{self.keys}/node-{node}.crt",
            "SPACEGRID_GATEWAY__TLS__KEY_FILE": f"{self.keys}/node-{node}.key",
        }
        if node in self.public_ports:
            environment["SPACEGRID_GATEWAY__PUBLIC_URL"] = f"http://127.0.0.1:{self.public_ports[node]}"
        self.nodes[node] = self._spawn(node, "node", options, environment)

    def restart_gateway(self) -> None:
        """Starts the standalone gateway, with the current build and keys."""
        if self._gateway:
            self._gateway.kill()
            self._gateway.wait()
        else:
            self.cli("certs", "create-gateway", "--name=gateway-1", f"--dir={self.keys}")
            [self._gateway_port] = quiet_ports(1)
        # Issuing a token rewrites identity.pub.
        self.new_user("bidder")
        options: dict[str, object] = {
            "nodes": ",".join(f"127.0.0.1:{port}" for port in self._raft_ports.values()),
            "listen": f"127.0.0.1:{self._gateway_port}",
            "data-dir": self.keys,
            "config": self.config,
            "certs": self.keys,
        }
        self._gateway = self._spawn(GATEWAY, "gateway", options, self._environment(GATEWAY))
        await_ready(self._gateway_port)

    def _spawn(
        self, machine: int, kind: str, options: dict[str, object], environment: dict[str, str]
    ) -> subprocess.Popen[str]:
        if self.clocks:
            self.clocks.allow_handshakes()
        program = self.older_programs.get(machine, self.program)
        command = [str(program), kind, *(f"--{name}={value}" for name, value in options.items())]
        with (self.directory / f"{kind}-{machine}.log").open("a") as log:
            return subprocess.Popen(command, stdout=log, stderr=log, env=environment, text=True)

    def serving(self) -> list[int]:
        """The machines that take clients."""
        return sorted(self.nodes) + [GATEWAY] * bool(self._gateway)

    def port_of(self, machine: int) -> int:
        return self._gateway_port if machine == GATEWAY else self.ports[machine]

    def check_running(self) -> None:
        super().check_running()
        expect(not self._gateway or self._gateway.poll() is None, "the gateway exited by itself")

    def kill_all(self) -> None:
        self.stop(*self.nodes)
        if self._gateway:
            self._gateway.kill()
            self._gateway.wait()
            self._gateway = None

    def is_ready(self, node: int) -> bool:
        return self._get(node, "/ready") is not None

    def _environment(self, machine: int) -> dict[str, str]:
        return ENVIRONMENT | (self.clocks.environment(machine) if self.clocks else {})

    def await_replicas(self) -> None:
        self.wait("every node to have every partition", self._is_replicated)
        for port in self.ports.values():
            await_ready(port)

    def _is_replicated(self) -> bool:
        members = json.loads(self._get(1, "/admin/v1/members") or "{}")
        is_settled = bool(members) and not members["moves"] and members["moving"] is None
        statuses = [self._status(node) for node in self.nodes]
        # A grid that is restored after a long time waits for the operator.
        if self.clocks and any(one and (one["clock_jump"] or {}).get("waits") for one in statuses):
            self.admin("clock", "confirm", may_fail=True)
        return is_settled and all(one and len(one["replicas"]) == PARTITIONS for one in statuses)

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
