"""Three nodes and a standalone gateway on loopback, without a supervisor or a database."""

import asyncio
import json
import os
import secrets
import shutil
import signal
import socket
import subprocess
import tempfile
from collections.abc import AsyncIterator
from contextlib import ExitStack, asynccontextmanager
from enum import Enum, auto
from functools import partial
from itertools import permutations
from pathlib import Path
from typing import Any
from uuid import uuid4

from links import HOST, Link, Relay
from results import say

from .disks import RESERVE_BYTES, Disk
from .gateway import Gateway
from .waiting import POLL_S, WAIT_S_MAX, Failed, becomes_true, in_background, wait_for

CHECKOUT = Path(__file__).resolve().parents[3]
NODES = (1, 2, 3)
STANDALONE = 4
PROCESSES = (*NODES, STANDALONE)
SOURCE_PREFIX = "127.0.0.1"
LOG_TAIL_LINES = 8
# A run must not use the user's database, settings or trace collector.
ENVIRONMENT = {
    name: value for name, value in os.environ.items() if not name.startswith(("DATABASE_URL", "SPACEGRID_", "OTEL_"))
}


class Tool(Enum):
    """A fault injector that must be in place when the nodes start."""

    RELAYS = auto()
    FAULTY_DISKS = auto()
    SMALL_DISKS = auto()


PRELOADS = {
    Tool.RELAYS: Path(__file__).with_name("source_address.c"),
    Tool.FAULTY_DISKS: CHECKOUT / "tests/e2e/support/faulty_disk.c",
}


class Cluster:
    def __init__(self, binary: Path, directory: Path, partitions: int, tool: Tool | None) -> None:
        self.directory, self.partitions, self._tool = directory, partitions, tool
        self.binaries = dict.fromkeys(PROCESSES, binary)
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        self._reservations = ExitStack()
        self.gateways = {node: Gateway(f"node {node}", self._reserve_port()) for node in NODES}
        self.gateways[STANDALONE] = Gateway("standalone", self._reserve_port())
        self.disks = {node: Disk(directory / f"node-{node}") for node in NODES}
        # By sender and receiver.
        self.links = {(sender, receiver): Link() for sender, receiver in permutations(PROCESSES, 2)}
        self._ports = {node: self._reserve_port() for node in NODES}
        self._relays: dict[int, Relay] = {}
        if tool is Tool.RELAYS:
            self._relays = {node: Relay(port, partial(self._links_to, node)) for node, port in self._ports.items()}
        self._grid_id, self._token = uuid4(), secrets.token_hex(32)
        for name, secret in {"admin.token": self._token, "ticket.key": secrets.token_hex(32)}.items():
            (directory / name).touch(0o600)
            (directory / name).write_text(secret)
        if tool in PRELOADS:
            command = ["cc", "-shared", "-fPIC", "-O1", "-o", "preload.so", str(PRELOADS[tool]), "-ldl"]
            subprocess.run(command, cwd=directory, check=True)

    def _reserve_port(self) -> int:
        """The socket stays bound without listening, so that no other program gets the port while a node is down."""
        held = self._reservations.enter_context(socket.socket())
        held.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        held.bind((HOST, 0))
        return int(held.getsockname()[1])

    def _links_to(self, node: int, source_address: str) -> tuple[Link, Link]:
        caller = int(source_address.removeprefix(SOURCE_PREFIX) or node)
        return (Link(), Link()) if caller == node else (self.links[caller, node], self.links[node, caller])

    @asynccontextmanager
    async def running(self) -> AsyncIterator[None]:
        try:
            async with in_background(self._notice_exits(), *(relay.run() for relay in self._relays.values())):
                for group in (NODES, (STANDALONE,)):
                    for process in group:
                        self.start(process)
                    await self.await_ready(*group)
                await wait_for("evenly spread leaders", self._spread_leaders)
                yield
        finally:
            for child in self.processes.values():
                child.kill()
                child.wait()
            for gateway in self.gateways.values():
                gateway.close()
            self._reservations.close()

    def start(self, process: int) -> None:
        peers = {node: f"{HOST}:{self._relays[node].port if self._relays else self._ports[node]}" for node in NODES}
        listen = f"{HOST}:{self.gateways[process].port}"
        command = [str(self.binaries[process]), "--data-dir=."]
        environment = ENVIRONMENT | {"SOURCE_ADDRESS": f"{SOURCE_PREFIX}{process}"}
        if self._tool in PRELOADS:
            environment["LD_PRELOAD"] = str(self.directory / "preload.so")
        if process == STANDALONE:
            command += ["gateway", f"--nodes={','.join(peers.values())}", f"--listen={listen}"]
        else:
            disk = self.disks[process]
            command += ["node", f"--node-id={process}", f"--node-dir={disk.directory}", f"--gateway-listen={listen}"]
            command += ["--members=" + ",".join(f"{node}={address}" for node, address in peers.items())]
            command += [f"--raft-listen={HOST}:{self._ports[process]}", f"--peer-address={peers[process]}"]
            command += [f"--partitions={self.partitions}", "--admin-token-file=admin.token", "--no-database"]
            environment["FAULTY_DISK"] = str(disk.control)
            if self._tool is Tool.SMALL_DISKS:
                command = disk.mount_command() + command
                environment["SPACEGRID_NODE__DISK_RESERVE_BYTES"] = str(RESERVE_BYTES)
        command += [f"--grid-id={self._grid_id}", "--ticket-key=ticket.key"]
        with (self.directory / f"{self.gateways[process].name.replace(' ', '-')}.log").open("a") as log:
            self.processes[process] = subprocess.Popen(
                command, cwd=self.directory, env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log
            )

    async def stop(self, process: int, how: signal.Signals = signal.SIGTERM) -> None:
        child = self.processes.pop(process)
        try:
            child.send_signal(how)
            await becomes_true(lambda: child.poll() is not None)
        finally:
            child.kill()
        if child.wait() and how == signal.SIGTERM:
            raise Failed(f"{self.gateways[process].name} did not shut down cleanly: exit code {child.returncode}")

    async def _notice_exits(self) -> None:
        while True:
            for process, child in self.processes.items():
                if child.poll() is not None:
                    raise Failed(f"{self.gateways[process].name} exited by itself with code {child.returncode}")
            await asyncio.sleep(POLL_S)

    async def await_ready(self, *processes: int) -> None:
        for process in processes:
            await wait_for("readiness", partial(self.call, process, "GET", "/ready"))

    async def call(self, process: int, method: str, path: str, body: object = None) -> Any:
        """Makes a request that must succeed, as an operator or as a new user."""
        gateway, is_admin = self.gateways[process], path.startswith("/admin/")
        headers = {"Authorization": f"Bearer {self._token}"} if is_admin else {"X-User-Id": str(uuid4())}
        response = await gateway.request(method, path, body, headers)
        if not response.is_success:
            raise Failed(f"{method} {path} at {gateway.name}: {response.text}")
        return response.json() if "json" in response.headers.get("content-type", "") else response.text

    async def status(self, node: int) -> Any:
        return (await wait_for("a node's status", partial(self.call, node, "GET", "/admin/v1/node")))["status"]

    async def replicas(self, node: int, field: str) -> dict[int, int]:
        """One field of the node's replicas, by partition."""
        replicas = (await self.status(node))["replicas"]
        return {one["partition"]: one[field] for one in replicas if one["partition"] < self.partitions}

    async def has_reached(self, node: int, field: str, indexes: dict[int, int]) -> bool:
        reached = await self.replicas(node, field)
        return all(reached.get(partition, 0) >= index for partition, index in indexes.items())

    async def metric(self, node: int, name: str) -> float:
        for line in (await self.call(node, "GET", "/metrics")).splitlines():
            if line.startswith(f"{name} "):
                return float(line.split()[1])
        raise Failed(f"node {node} has no metric {name}")

    async def move_leader(self, partition: int, node: int) -> None:
        await self.call(node, "POST", f"/admin/v1/partitions/{partition}/leader/{node}")

    async def _spread_leaders(self) -> bool:
        """Otherwise the balancer would move leaders during a measurement."""
        leaders = await self.replicas(NODES[0], "leader")
        led = {node: [partition for partition, leader in leaders.items() if leader == node] for node in NODES}
        fewest, *_, most = sorted(NODES, key=lambda node: len(led[node]))
        if len(led[most]) - len(led[fewest]) > 1:
            await self.move_leader(led[most][0], fewest)
            return False
        return sum(map(len, led.values())) == self.partitions

    async def findings(self, *nodes: int) -> list[str]:
        """The codes that `grid doctor` reports with these nodes' gateways."""
        urls = ",".join(self.gateways[node].url for node in nodes)
        command = [str(self.binaries[nodes[0]]), "--data-dir=.", f"--url={urls}", "doctor", "--json"]
        done = await asyncio.to_thread(
            lambda: subprocess.run(
                [*command, "--admin-token-file=admin.token"],
                cwd=self.directory,
                env=ENVIRONMENT,
                check=False,
                capture_output=True,
                text=True,
                timeout=WAIT_S_MAX,
            )
        )
        (self.directory / "doctor.json").write_text(done.stdout)
        try:
            return sorted({finding["code"] for finding in json.loads(done.stdout)["findings"]})
        except (ValueError, KeyError):
            raise Failed(f"the doctor gave no findings: {done.stdout}{done.stderr}") from None

    def keep_logs(self) -> None:
        """Also prints each log's last warnings, since CI keeps no files."""
        kept = tempfile.mkdtemp(prefix="grid-logs.")
        for path in sorted(self.directory.iterdir()):
            if path.suffix in (".log", ".json", ".csv"):
                shutil.copy(path, kept)
            if path.suffix == ".log":
                warnings = [line for line in path.read_text().splitlines() if " INFO " not in line]
                for line in warnings[-LOG_TAIL_LINES:]:
                    say(f"    {path.stem}: {line}")
        say(f"  the logs and all requests are in {kept}")
