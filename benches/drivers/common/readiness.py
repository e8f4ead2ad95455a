"""Waits for a local server's readiness probe."""

from __future__ import annotations

import time
from contextlib import closing, suppress
from http import HTTPStatus
from http.client import HTTPConnection

START_S_MAX = 60


def await_ready(port: int, path: str = "/ready") -> None:
    deadline = time.monotonic() + START_S_MAX
    while time.monotonic() < deadline:
        with suppress(OSError), closing(HTTPConnection("127.0.0.1", port, timeout=START_S_MAX)) as connection:
            connection.request("GET", path)
            if connection.getresponse().status == HTTPStatus.OK:
                return
        time.sleep(0.2)
    raise SystemExit(f"the node on port {port} does not become ready")
