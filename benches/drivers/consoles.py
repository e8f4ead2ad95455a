"""The comparison of benches/compare-consoles.

A console here is its WebSocket and the requests that the page makes on it: the history at the start, and
the failing jobs every four seconds. The browser's own work is left out, since it runs on another machine.
"""

from __future__ import annotations

import argparse
import socket
import threading
import time
import urllib.request
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from urllib.parse import urlsplit

from gateways import VENUE
from placement import GRID, compare, load, processor_us, started
from tables import Figures

CONSOLES = 5
RATE = 5_000
POLL_S = 4
NODES = ("node-1", "node-2", "node-3")


@contextmanager
def console(url: str, token: str) -> Iterator[list[int]]:
    """Yields a list that gets the size of each read from the socket."""
    address = urlsplit(url)
    reads: list[int] = []
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def get(path: str) -> None:
        opener.open(
            urllib.request.Request(f"{url}/admin/v1/{path}", headers={"authorization": f"Bearer {token}"})
        ).read()

    def watch() -> None:
        polled = 0.0
        while received := connection.recv(1 << 20):
            reads.append(len(received))
            if time.monotonic() - polled > POLL_S - 0.5:
                polled = time.monotonic()
                get("outbox?failing=true")

    with socket.create_connection((address.hostname, address.port or 80)) as connection:
        upgrade = (
            "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: " + "A" * 22
        )
        connection.sendall(f"GET /admin/live HTTP/1.1\r\nHost: {address.netloc}\r\n{upgrade}==\r\n\r\n".encode())
        if b" 101 " not in connection.recv(4_096):
            raise SystemExit(f"{url} has no console")
        # One text frame, masked with zeros.
        connection.sendall(bytes([0x81, 0x80 | len(token), 0, 0, 0, 0]) + token.encode())
        get("activity")
        watcher = threading.Thread(target=watch)
        watcher.start()
        try:
            yield reads
        finally:
            connection.shutdown(socket.SHUT_RDWR)
            watcher.join()


def main() -> None:
    parser = argparse.ArgumentParser(prog="benches/compare-consoles")
    parser.add_argument("--pairs", type=int, default=7, help="runs of each side (default: 7)")
    pairs = parser.parse_args().pairs
    with started(GRID) as (grid, directory, ready):
        token = (directory / "admin.token").read_text().strip()

        def measure(count: int) -> Figures:
            event_id = grid.said("import", "venue", VENUE)["event_id"]
            with ExitStack() as stack:
                urls = [ready["gateways"][place % len(NODES)] for place in range(count)]
                consoles = [stack.enter_context(console(url, token)) for url in urls]
                before = processor_us(directory, *NODES)
                sale = load(grid, "onsale", f"--event={event_id}", f"--rate={RATE}", "--connections=500")
                spent = processor_us(directory, *NODES) - before
            if any(len(reads) < 3 for reads in consoles):
                raise SystemExit("a console received no overviews")
            return {"µs a request": spent / sale["requests"], "p50 ms": sale["latency"]["p50_ms"]}

        measure(0)
        compare("a sale", {"five consoles": lambda: measure(CONSOLES), "none": lambda: measure(0)}, pairs)


if __name__ == "__main__":
    main()
