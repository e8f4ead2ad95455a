"""The load from which scripts/build-dist takes its profile. The nodes write it when they stop."""

from __future__ import annotations

import os
import tempfile
from pathlib import Path

from gateways import VENUE
from grid_servers import running_grid
from ports import free_ports
from results import say
from runs import Work

CONNECTIONS = 500
SECONDS = 6
# Saturated load trains the code for each request, and light load the code for each log entry.
WORKS = (("hold", None), ("bid", None), ("lot", None), ("sale", 2000), ("bid", 1000))
OTHER_LOADS = (
    "watch --watchers 500 --rate 20 --duration 4s",
    "rush --arrivals 3000 --over 3s",
    "snapshot --rate 1000 --connections 200 --warm-up 2s --calm 1s --span 1s --rounds 2 --no-database",
    "accounts --cost --people 600 --people-rate 100 --warm-up 1s --mail-port {mail_port}",
)
PAYMENT_LOADS = (
    "transfers --duration 3s --accounts 5000",
    "payments --rate 100 --connections 100 --duration 4s --late 0 --no-database",
)


def train(works: tuple[tuple[str, int | None], ...], loads: list[str], takes_payments: bool) -> None:
    with (
        tempfile.TemporaryDirectory(prefix="build-dist-") as directory,
        running_grid(os.environ["GRID"], Path(directory), None, False, takes_payments) as grid,
    ):
        grid.gateways.said("import", "venue", VENUE)
        for kind, rate in works:
            work = Work(kind, CONNECTIONS, SECONDS, 1, rate)
            say(f"training: {work.title}")
            grid.warm_up(work)
        for load in loads:
            say(f"training: grid load {load}")
            grid.gateways.said("load", *load.split())


def main() -> None:
    train((), list(PAYMENT_LOADS), takes_payments=True)
    [port] = free_ports(1)
    os.environ["SPACEGRID_MAIL__SERVER_URL"] = f"smtp://127.0.0.1:{port}"
    train(WORKS, [load.format(mail_port=port) for load in OTHER_LOADS], takes_payments=False)


if __name__ == "__main__":
    main()
