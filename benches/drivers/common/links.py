"""TCP relays on loopback whose two directions can be delayed, narrowed and cut."""

from __future__ import annotations

import asyncio
import socket
from collections.abc import Callable
from contextlib import suppress

HOST = "127.0.0.1"
CHUNK_BYTES = 1 << 15
# Loopback's default of several megabytes would hide a narrow link from the sender.
RECEIVE_BUFFER_BYTES = 1 << 17


class Link:
    """One direction between two processes, shared by all their connections."""

    def __init__(self) -> None:
        self.delay_s = 0.0
        self.bytes_per_s: float | None = None
        self.carried_bytes = 0
        self.withheld_bytes = 0
        self._busy_until = 0.0
        self._is_open = True
        self._gates: set[asyncio.Event] = set()

    def black_hole(self) -> None:
        """Silences the current connections, like a firewall that has lost its state. New ones work."""
        for gate in self._gates:
            gate.clear()

    def cut(self) -> None:
        self._is_open = False
        self.black_hole()

    def restore(self) -> None:
        """Ends all faults. Withheld data arrives late, as TCP's retransmissions would."""
        self._is_open, self.delay_s, self.bytes_per_s = True, 0.0, None
        for gate in self._gates:
            gate.set()

    async def carry(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        gate = asyncio.Event()
        if self._is_open:
            gate.set()
        self._gates.add(gate)
        try:
            with suppress(OSError):
                await self._copy(reader, writer, gate)
            # The end of a connection does not cross a cut either.
            await gate.wait()
            await asyncio.sleep(self.delay_s)
        finally:
            self._gates.remove(gate)
            writer.close()

    async def _copy(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, gate: asyncio.Event) -> None:
        def deliver(chunk: bytes) -> None:
            if not writer.is_closing():
                writer.write(chunk)

        loop, due = asyncio.get_running_loop(), 0.0
        while chunk := await reader.read(CHUNK_BYTES):
            if not gate.is_set():
                self.withheld_bytes += len(chunk)
                await gate.wait()
            if self.bytes_per_s:
                self._busy_until = max(self._busy_until, loop.time()) + len(chunk) / self.bytes_per_s
                await asyncio.sleep(self._busy_until - loop.time())
            self.carried_bytes += len(chunk)
            # Strictly later than the previous chunk, so that a change of the delay reorders nothing.
            due = max(due + 1e-6, loop.time() + self.delay_s)
            loop.call_at(due, deliver, chunk)
            await writer.drain()


class Relay:
    """Forwards to a local port. `links_of` maps a caller's IP address to the links there and back."""

    def __init__(self, target_port: int, links_of: Callable[[str], tuple[Link, Link]]) -> None:
        self._target_port, self._links_of = target_port, links_of
        self._listener = socket.socket(proto=socket.IPPROTO_TCP)  # Only then does asyncio set TCP_NODELAY.
        self._listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, RECEIVE_BUFFER_BYTES)
        self._listener.bind((HOST, 0))
        self._listener.listen()
        self.port: int = self._listener.getsockname()[1]

    async def run(self) -> None:
        """Serves until it is cancelled."""
        connections: set[asyncio.Task[None]] = set()

        def accept(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            task = asyncio.create_task(self._serve(reader, writer))
            connections.add(task)
            task.add_done_callback(connections.remove)

        server = await asyncio.start_server(accept, sock=self._listener, limit=CHUNK_BYTES)
        try:
            await asyncio.Event().wait()
        finally:
            server.close()
            for task in connections:
                task.cancel()

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        there, back = self._links_of(writer.get_extra_info("peername")[0])
        with suppress(OSError):
            far_reader, far_writer = await asyncio.open_connection(HOST, self._target_port)
            await asyncio.gather(there.carry(reader, far_writer), back.carry(far_reader, writer))
        writer.close()
