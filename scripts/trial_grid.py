"""A temporary grid on loopback, for lock-drill and try-python-servers."""

from __future__ import annotations

import contextlib
import json
import subprocess
from collections.abc import Iterator
from pathlib import Path


@contextlib.contextmanager
def trial_grid(binary: str, data: Path, nodes: int) -> Iterator[list[str]]:
    """Yields the gateways' URLs. The grid has the space `trial`."""
    grid = [binary, "--json", f"--data-dir={data}"]
    options = [f"--nodes={nodes}", "--partitions=1", "--port=0", "--no-database", "--no-apps"]
    log = data.with_suffix(".log")
    with (
        log.open("w") as errors,
        subprocess.Popen([*grid, "up", *options], stdout=subprocess.PIPE, stderr=errors) as up,
    ):
        try:
            if not (ready := up.stdout and up.stdout.readline()) or "gateways" not in json.loads(ready):
                raise SystemExit(f"the grid did not start: {ready!r}\n{log.read_text()}")
            subprocess.check_output([*grid, "space", "create", "trial"])
            yield json.loads(ready)["gateways"]
        finally:
            up.terminate()
