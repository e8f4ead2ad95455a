"""The on-sale's workloads in a very small form. It checks that they work, and judges no times."""

from __future__ import annotations

import json
import os

from scratch import scratch_directory

from .crowd import run_crowd
from .deployment import deployed
from .on_sale_goals import Row, correctness
from .overload import surge
from .sale import stepwise

BUYERS = 4
VENUE = {
    "name": "A small on-sale",
    "artist": "Few",
    "venue": "Cellar",
    "currency": "EUR",
    "max_seats_per_buyer": 2,
    "sections": [{"name": "Floor", "price": "20.00", "rows": [{"name": "A", "seats": 60}]}],
}
# The seats of a buyer who leaves would return only after minutes.
CROWD = f"--buyers={BUYERS} --connect-within=100ms --buying-time=200ms --baskets=100 --declines=100 --leave=0"
# Two buyers share an address, so one of them must confirm an email address.
CROWD += " --guests-per-address=1 --one-address=2"
SEAT_MAPS = "sales --compact --seat-map-age --watchers=2 --seats=200 --connections=2 --rate=20 --duration=1s"


def smoke(program: str) -> list[Row]:
    with scratch_directory() as directory:
        venue = directory / "venue.json"
        venue.write_text(json.dumps(VENUE))
        crowd = run_crowd(program, str(venue), CROWD, "--partitions=2", idle_s=0.01)
        with deployed(program, "--partitions=2", has_database=False) as grid:
            grid.grid.gateways.said("import", "venue", str(venue))
            surged = surge(grid, os.cpu_count() or 1, "--connections=4 --rate=20 --duration=1s")
            with stepwise(grid, *SEAT_MAPS.split(), "--paying=100", "--no-check") as (steps, maps):
                steps.go()
                steps.wait("ended")
    return [
        *correctness(crowd),
        Row("failed clients of a surge", surged["failed_clients"], most=0),
        Row("seats sold after each buyer removed one", crowd["settled"]["seats_sold"], least=BUYERS),
        Row("sold seats that a compact map never showed", maps["seat_map_age"]["missed"], most=0),
    ]
