"""The world's time, which can pass in one step, and a wrong clock."""

from __future__ import annotations

import os
import struct
import subprocess
import time
from datetime import UTC, datetime
from pathlib import Path

from scale_cluster import FOUNDERS

SOURCE = Path(__file__).resolve().parents[2] / "e2e/support/faulty_clock.c"
# The machine on which commands run. Its clock is always right.
OPERATOR = 0
# The machine of the standalone gateway.
GATEWAY = 4
# Certificates are valid from a day before their creation.
CERTIFICATE_LEAD_S = 86_400


def seconds_of(text: str) -> float:
    return datetime.fromisoformat(text.replace("Z", "+00:00")).timestamp()


class Clocks:
    """To the nodes, time passes as if all machines had been suspended together."""

    def __init__(self, folder: Path) -> None:
        self._file, self._library = folder / "clocks", folder / "clock.so"
        subprocess.run(["cc", "-shared", "-fPIC", SOURCE, "-o", self._library, "-ldl"], check=True)
        self._passed_s = 0
        # The seconds by which a machine's clock is ahead.
        self.errors: dict[int, int] = {}
        self._write()

    def now(self) -> float:
        return time.time() + self._passed_s

    def text(self, from_now_s: float) -> str:
        return datetime.fromtimestamp(int(self.now() + from_now_s), UTC).isoformat().replace("+00:00", "Z")

    def pass_time(self, seconds: int) -> None:
        self._passed_s += seconds
        self._write()

    def set_errors(self, errors: dict[int, int]) -> None:
        self.errors = errors
        self._write()

    def allow_handshakes(self) -> None:
        """Corrects a clock by which no certificate is valid yet."""
        self.set_errors({machine: ahead for machine, ahead in self.errors.items() if ahead > -CERTIFICATE_LEAD_S})

    def environment(self, machine: int) -> dict[str, str]:
        return {"LD_PRELOAD": str(self._library), "FAULTY_CLOCK": str(self._file), "FAULTY_CLOCK_MACHINE": str(machine)}

    def _write(self) -> None:
        """In one write: a machine whose time passed before the others' would be a second wrong clock."""
        shifts = [
            struct.pack("qqq", self._passed_s + self.errors.get(machine, 0), self._passed_s, 0)
            for machine in (OPERATOR, *FOUNDERS, GATEWAY)
        ]
        # In place, because the processes have mapped the file.
        with open(os.open(self._file, os.O_WRONLY | os.O_CREAT, 0o600), "wb") as file:
            file.write(b"".join(shifts))
