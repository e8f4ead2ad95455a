"""A private etcd of three members."""

from __future__ import annotations

import os
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from ports import free_ports
from readiness import await_ready

MEMBERS = 3
# etcd keeps old revisions until it is told to compact them. With this much room, no run has to pay for that.
QUOTA_BYTES = 8 << 30


@contextmanager
def running_etcd(program: str, directory: Path) -> Iterator[tuple[list[int], list[int]]]:
    """Starts the members on free ports, and ends them. Yields their client ports and their process IDs."""
    ports = free_ports(2 * MEMBERS)
    peers = {port: f"http://127.0.0.1:{ports[MEMBERS + index]}" for index, port in enumerate(ports[:MEMBERS])}
    # etcd would read the settings of the user's own cluster from these variables.
    environment = {name: value for name, value in os.environ.items() if not name.startswith("ETCD_")}
    with ExitStack() as stack:
        pids = []
        for port, peer in peers.items():
            options = {
                "name": port,
                "data-dir": directory / f"etcd-{port}",
                "listen-client-urls": f"http://127.0.0.1:{port}",
                "advertise-client-urls": f"http://127.0.0.1:{port}",
                "listen-peer-urls": peer,
                "initial-advertise-peer-urls": peer,
                "initial-cluster": ",".join(f"{name}={url}" for name, url in peers.items()),
                "quota-backend-bytes": QUOTA_BYTES,
                # By default, it spends time on a warning for each slow request.
                "logger": "zap",
                "log-level": "error",
            }
            command = [program, *(f"--{name}={value}" for name, value in options.items())]
            member = stack.enter_context(subprocess.Popen(command, env=environment, process_group=0))
            # An orderly stop would wait for a transfer of the leadership.
            stack.callback(member.kill)
            pids.append(member.pid)
        for port in peers:
            await_ready(port, "/health")
        yield list(peers), pids
