"""Ports for servers that cannot choose one themselves."""

from __future__ import annotations

import secrets
import socket
from contextlib import ExitStack, suppress

QUIET_PORTS = range(10_000, 20_000)
# Sockets with a port's name in Linux's abstract namespace.
_claims = ExitStack()


def free_ports(count: int) -> list[int]:
    with ExitStack() as stack:
        sockets = [stack.enter_context(socket.socket()) for _ in range(count)]
        for one in sockets:
            one.bind(("127.0.0.1", 0))
        return [one.getsockname()[1] for one in sockets]


def quiet_ports(count: int) -> list[int]:
    """Free ports below those of outgoing connections, which could take a port while its server restarts.

    No later call in any process returns them while this process lives, so their servers may start much later.
    """
    ports: list[int] = []
    while len(ports) < count:
        port = QUIET_PORTS[secrets.randbelow(len(QUIET_PORTS))]
        with socket.socket() as probe, ExitStack() as unclaimed, suppress(OSError):
            probe.bind(("127.0.0.1", port))
            unclaimed.enter_context(socket.socket(socket.AF_UNIX)).bind(f"\0spacegrid-port-{port}")
            _claims.push(unclaimed.pop_all())
            ports.append(port)
    return ports
