"""Waiting for a condition."""

from __future__ import annotations

import subprocess
import time
from collections.abc import Callable

POLL_INTERVAL_S = 0.05
TIMEOUT_S = 120


def wait_until(description: str, condition: Callable[[], object], interval_s: float = POLL_INTERVAL_S) -> None:
    """A server that cannot be reached yet counts as a false condition."""
    deadline = time.monotonic() + TIMEOUT_S
    cause = None
    while time.monotonic() < deadline:
        try:
            if condition():
                return
        except (OSError, subprocess.SubprocessError) as error:
            cause = error
        time.sleep(interval_s)
    raise TimeoutError(f"timed out waiting until {description}") from cause
