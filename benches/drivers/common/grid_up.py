"""`grid up` on free ports, for the time of a script."""

from __future__ import annotations

import json
import os
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from runs import ended

START_TIMEOUT_S = 120
POLL_INTERVAL_S = 0.05


@dataclass(frozen=True)
class StartedGrid:
    # The beginning of a command that reaches this grid.
    command: list[str]
    # What `grid up` printed.
    ready: Any


def first_document(text: str) -> Any:
    with suppress(json.JSONDecodeError):
        return json.JSONDecoder().raw_decode(text)[0]
    return {}


@contextmanager
def grid_up(program: str | Path, data: Path, *options: str, **variables: str) -> Iterator[StartedGrid]:
    """Returns once the grid is ready. Its output and log are in files beside `data`."""
    command = [str(program), "--json", f"--data-dir={data}"]
    # A script must not write to the user's database.
    environment = {name: value for name, value in os.environ.items() if name != "DATABASE_URL"} | variables
    output, log = data.with_suffix(".out"), data.with_suffix(".log")
    with output.open("w") as stdout, log.open("w") as stderr:
        # Ctrl-C is for the script, which then ends the grid in order.
        up = subprocess.Popen(
            [*command, "up", "--port=0", *options],
            stdout=stdout,
            stderr=stderr,
            env=environment,
            process_group=0,
            text=True,
        )
    with ended(up):
        deadline = time.monotonic() + START_TIMEOUT_S
        while "gateways" not in (ready := first_document(output.read_text())):
            if up.poll() is not None or time.monotonic() > deadline:
                raise SystemExit(f"the grid does not start:\n{output.read_text()}{log.read_text()}")
            time.sleep(POLL_INTERVAL_S)
        yield StartedGrid(command, ready)
