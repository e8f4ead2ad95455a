"""What the machine itself needs for a replicated write: a sync of the disk, and round trips on loopback."""

from __future__ import annotations

import os
import socket
import time
from collections.abc import Callable
from statistics import median

from scratch import scratch_directory

SAMPLES = 1000
BLOCK = bytes(4096)
MESSAGE = bytes(200)


def median_ms(step: Callable[[int], object]) -> float:
    times = []
    for number in range(SAMPLES):
        started = time.perf_counter()
        step(number)
        times.append(time.perf_counter() - started)
    return 1000 * median(times)


def sync_ms() -> float:
    with scratch_directory() as directory, (directory / "log").open("wb", buffering=0) as file:
        # The grid's log is preallocated too, so that a sync writes no metadata.
        file.write(SAMPLES * BLOCK)
        os.fsync(file.fileno())

        def append(number: int) -> None:
            os.pwrite(file.fileno(), BLOCK, number * len(BLOCK))
            os.fdatasync(file.fileno())

        return median_ms(append)


def round_trip_ms() -> float:
    with socket.create_server(("127.0.0.1", 0)) as listener, socket.create_connection(listener.getsockname()) as client:
        server, _ = listener.accept()

        def exchange(_number: int) -> None:
            for sender, receiver in ((client, server), (server, client)):
                sender.sendall(MESSAGE)
                receiver.recv(len(MESSAGE), socket.MSG_WAITALL)

        with server:
            return median_ms(exchange)


def measure_floor() -> dict[str, float]:
    return {"sync_ms": sync_ms(), "round_trip_ms": round_trip_ms()}
