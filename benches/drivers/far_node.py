"""Three nodes, of which the third is reached through relays that can delay its traffic."""

from __future__ import annotations

import asyncio
import secrets
import socket
import subprocess
import threading
from collections.abc import Iterator
from concurrent.futures import Future
from contextlib import ExitStack, contextmanager
from pathlib import Path

from gateways import Gateways
from links import HOST, Link, Relay
from ports import free_ports
from readiness import await_ready
from runs import ended

NODES = (1, 2, 3)
FAR = 3


class Relays:
    """TCP relays in a thread of their own. Both directions have the delay of `link`."""

    def __init__(self) -> None:
        self.link = Link()
        self._loop = asyncio.new_event_loop()
        # The loop keeps no reference to a waiting task.
        self._running: list[Future[None]] = []
        threading.Thread(target=self._loop.run_forever, daemon=True).start()

    def to(self, port: int) -> int:
        """Starts a relay to a local port, and returns its own port."""
        relay = Relay(port, lambda _: (self.link, self.link))
        self._running.append(asyncio.run_coroutine_threadsafe(relay.run(), self._loop))
        return relay.port


@contextmanager
def grid_with_far_node(program: str, directory: Path, relays: Relays) -> Iterator[Gateways]:
    """Yields the gateways of the two near nodes, whose zones are `a` and `b`."""
    ports = free_ports(2 * len(NODES))
    peer, client = dict(zip(NODES, ports[:3], strict=True)), dict(zip(NODES, ports[3:], strict=True))
    relayed = {node: relays.to(peer[node]) for node in NODES}
    for name in ("ticket.key", "admin.token"):
        (directory / name).touch(0o600)
        (directory / name).write_text(secrets.token_hex(32))
    token = f"--admin-token-file={directory}/admin.token"
    with ExitStack() as stack:
        for node in NODES:
            route = {to: relayed[to] if to != node and FAR in (node, to) else peer[to] for to in NODES}
            command = [program, "node", "--grid-id=5bace9d1-0000-4000-8000-000000000003", f"--node-id={node}", token]
            command += ["--members=" + ",".join(f"{to}={HOST}:{port}" for to, port in route.items())]
            command += [f"--raft-listen={HOST}:{peer[node]}", f"--gateway-listen={HOST}:{client[node]}", "--threads=1"]
            # The others try the advertised address besides the one in --members, so it must not bypass the relay.
            command += [f"--peer-address={HOST}:{stack.enter_context(closed_port())}", f"--zone={'abc'[node - 1]}"]
            command += [f"--node-dir={directory}/node-{node}", f"--ticket-key={directory}/ticket.key", "--no-database"]
            log = stack.enter_context((directory / f"node-{node}.log").open("w"))
            stack.enter_context(ended(subprocess.Popen(command, stdout=log, stderr=log, text=True)))
        for port in client.values():
            await_ready(port)
        urls = ",".join(f"http://{HOST}:{client[node]}" for node in NODES if node != FAR)
        yield Gateways([program, "--json", f"--url={urls}", token, f"--data-dir={directory}"])


@contextmanager
def closed_port() -> Iterator[int]:
    """A local port that refuses connections."""
    with socket.socket() as held:
        held.bind((HOST, 0))
        yield held.getsockname()[1]
