"""Three nodes, of which the third is reached through relays that can delay its traffic."""

from __future__ import annotations

import asyncio
import secrets
import socket
import subprocess
import threading
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

from gateways import Gateways
from ports import free_ports
from readiness import await_ready
from runs import ended

HOST = "127.0.0.1"
NODES = (1, 2, 3)
FAR = 3
CHUNK_BYTES = 1 << 16


class Relays:
    """TCP relays in a thread of their own. Each direction is delayed by half of `round_trip_s`."""

    def __init__(self) -> None:
        self.round_trip_s = 0.0
        self._loop = asyncio.new_event_loop()
        threading.Thread(target=self._loop.run_forever, daemon=True).start()

    def to(self, port: int) -> int:
        """Starts a relay to a local port, and returns its own port."""

        async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            with suppress(OSError):
                far_reader, far_writer = await asyncio.open_connection(HOST, port)
                await asyncio.gather(self._copy(reader, far_writer), self._copy(far_reader, writer))
            writer.close()

        server = asyncio.run_coroutine_threadsafe(asyncio.start_server(serve, HOST, 0), self._loop).result()
        return int(server.sockets[0].getsockname()[1])

    async def _copy(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        due = 0.0
        with suppress(OSError):
            while chunk := await reader.read(CHUNK_BYTES):
                # Strictly later than the previous chunk, so that a change of the delay reorders nothing.
                due = max(due + 1e-6, self._loop.time() + self.round_trip_s / 2)
                self._loop.call_at(due, writer.write, chunk)
        self._loop.call_at(due + 1e-6, writer.close)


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
