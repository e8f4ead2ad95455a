"""A temporary directory for servers' data."""

from __future__ import annotations

import signal
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path


@contextmanager
def scratch_directory() -> Iterator[Path]:
    """Also turns SIGTERM into an interrupt, so that the servers in the directory are stopped."""
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with tempfile.TemporaryDirectory(prefix="sale.") as name:
        # Under root, PostgreSQL runs as another user.
        Path(name).chmod(0o711)
        yield Path(name)
