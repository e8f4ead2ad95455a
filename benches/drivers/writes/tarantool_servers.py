"""Three instances of Tarantool that replicate synchronously, with the sale as a stored procedure."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from ports import free_ports
from runs import ended, first_line

SERVERS = 3
INSTANCE = Path("benches/peers/sale/tarantool.lua")


@contextmanager
def running_tarantool(program: str, quorum: int, directory: Path) -> Iterator[tuple[int, list[int]]]:
    """Starts them on free ports, each with a log of its own, and ends them. Gives the master's port and all pids."""
    ports = free_ports(SERVERS)
    logs = [directory / f"tarantool-{port}/tarantool.log" for port in ports]
    with ExitStack() as stack:
        servers = []
        for port, log in zip(ports, logs, strict=True):
            log.parent.mkdir()
            server = subprocess.Popen(
                [program, str(INSTANCE.resolve()), str(port), str(ports[0]), str(quorum)],
                cwd=log.parent,
                stdout=subprocess.PIPE,
                stderr=stack.enter_context(log.open("w")),
                process_group=0,
                text=True,
            )
            servers.append(stack.enter_context(ended(server)))
        if not first_line(servers[0]):
            raise SystemExit("\n".join(["Tarantool does not start:", *(log.read_text() for log in logs)]))
        yield ports[0], [server.pid for server in servers]
