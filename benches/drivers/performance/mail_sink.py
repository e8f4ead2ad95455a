"""An SMTP server that counts and discards emails, so that the nodes have the cost of sending tickets."""

from __future__ import annotations

import re
import time
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from socketserver import BaseRequestHandler, ThreadingTCPServer

END_OF_DATA = b"\r\n.\r\n"
READ_BYTES = 1 << 16
CODE = re.compile(rb"^Subject: (\d{6}) ", re.MULTILINE)
RECIPIENT = re.compile(rb"^To: .*?([\w.]+@[\w.]+)", re.MULTILINE)


class MailSink(ThreadingTCPServer):
    daemon_threads = True
    request_queue_size = 256

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.received_at: list[float] = []
        self.codes: dict[str, bytes] = {}

    def receive(self, message: bytes) -> None:
        self.received_at.append(time.monotonic())
        head = message.partition(b"\r\n\r\n")[0]
        if (code := CODE.search(head)) and (recipient := RECIPIENT.search(head)):
            self.codes[recipient[1].decode()] = code[1]

    def settings(self) -> str:
        return f"""
[mail]
server_url = "smtp://127.0.0.1:{self.server_address[1]}"
from = "Arena <tickets@arena.example>"
pages_url = "https://arena.example"
"""


class CodeServer(ThreadingHTTPServer):
    """The buyers' inboxes: `/ADDRESS` has the code that was last sent there."""

    request_queue_size = 256

    def __init__(self, sink: MailSink) -> None:
        super().__init__(("127.0.0.1", 0), CodeHandler)
        self.sink, self.url = sink, f"http://127.0.0.1:{self.server_address[1]}"


class CodeHandler(BaseHTTPRequestHandler):
    server: CodeServer

    def do_GET(self) -> None:
        code = self.server.sink.codes.get(self.path[1:], b"")
        self.send_response_only(200 if code else 404)
        self.end_headers()
        self.wfile.write(code)


class Handler(BaseRequestHandler):
    server: MailSink

    def handle(self) -> None:
        with suppress(ConnectionError):
            self.request.sendall(b"220 sink\r\n")
            while not (command := self._read_until(b"\r\n")).startswith(b"QUIT"):
                if command.startswith(b"DATA"):
                    self.request.sendall(b"354 go on\r\n")
                    self.server.receive(self._read_until(END_OF_DATA))
                self.request.sendall(b"250 ok\r\n")
            self.request.sendall(b"221 bye\r\n")

    def _read_until(self, end: bytes) -> bytes:
        """The server offers no pipelining, so nothing follows `end`."""
        received = b""
        while not received.endswith(end):
            if not (chunk := self.request.recv(READ_BYTES)):
                raise ConnectionError
            received += chunk
        return received
