"""A relay between a client and a gateway that delays, drops and cuts."""

from __future__ import annotations

import socket
import threading
import time
from collections.abc import Iterator
from contextlib import suppress
from io import BufferedReader

CHUNK_BYTES = 1 << 16
# By the 7 bits of a WebSocket frame's length: the bytes of the real length that follow.
LENGTH_BYTES = {126: 2, 127: 8}
MASK_BYTES = 4


def client_messages(stream: BufferedReader) -> Iterator[tuple[bytes, bytes]]:
    """The pieces of a client's stream, each as it was sent and without its mask."""
    head = b""
    while not head.endswith(b"\r\n\r\n") and (line := stream.readline()):
        head += line
    yield head, b""
    while b"upgrade: websocket" not in head.lower() and (chunk := stream.read1(CHUNK_BYTES)):
        yield chunk, b""
    while len(start := stream.read(2)) > 1:
        longer = stream.read(LENGTH_BYTES.get(start[1] & 0x7F, 0))
        mask = stream.read(MASK_BYTES)
        payload = stream.read(int.from_bytes(longer) if longer else start[1] & 0x7F)
        masks = (mask * (len(payload) // MASK_BYTES + 1))[: len(payload)]
        yield start + longer + mask + payload, (int.from_bytes(payload) ^ int.from_bytes(masks)).to_bytes(len(payload))


class Relay:
    def __init__(self, port: int) -> None:
        # Of each request.
        self.delay_s = 0.0
        # Requests with this text are dropped.
        self.drops: bytes | None = None
        # The connection is cut in place of the next reply with this text.
        self.cuts_at: bytes | None = None
        self.is_down = False
        self.dropped = self.refused = self.unauthenticated = 0
        self.requests: list[bytes] = []
        self._port = port
        self._sockets: list[socket.socket] = []
        self._server = socket.create_server(("127.0.0.1", 0))
        self.url = f"http://127.0.0.1:{self._server.getsockname()[1]}"
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self) -> None:
        with suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=(self._server.accept()[0],), daemon=True).start()

    def _serve(self, near: socket.socket) -> None:
        with near, suppress(OSError):
            if self.is_down:
                self.refused += 1
                return
            with socket.create_connection(("127.0.0.1", self._port)) as far, near.makefile("rb") as stream:
                self._sockets += [near, far]
                threading.Thread(target=self._return_replies, args=(far, near), daemon=True).start()
                try:
                    self._forward_requests(stream, far)
                finally:
                    far.shutdown(socket.SHUT_RDWR)

    def _forward_requests(self, stream: BufferedReader, far: socket.socket) -> None:
        for sent, text in client_messages(stream):
            if self.drops and self.drops in text:
                self.dropped += 1
                continue
            time.sleep(self.delay_s)
            far.sendall(sent)
            self.requests.append(text)

    def _return_replies(self, far: socket.socket, near: socket.socket) -> None:
        with suppress(OSError):
            while chunk := far.recv(CHUNK_BYTES):
                if self.cuts_at and self.cuts_at in chunk:
                    self.cuts_at = None
                    break
                self.unauthenticated += chunk.startswith(b"HTTP/1.1 401")
                near.sendall(chunk)
        with suppress(OSError):
            near.shutdown(socket.SHUT_RDWR)

    def count(self, text: str) -> int:
        """The forwarded requests with this text."""
        return sum(text.encode() in request for request in self.requests)

    def cut(self) -> None:
        while self._sockets:
            with suppress(OSError):
                self._sockets.pop().shutdown(socket.SHUT_RDWR)

    def close(self) -> None:
        with self._server, suppress(OSError):
            self._server.shutdown(socket.SHUT_RDWR)
        self.cut()
