"""What the command lines of both drills share."""

import argparse
import asyncio
import os
import signal
import sys
from collections.abc import Coroutine
from pathlib import Path
from typing import Any, NoReturn

from needs import allow_connections

# Each request to a stalled gateway holds one.
CONNECTIONS_MAX = 3000
PARTITIONS = 16


def executable(text: str) -> Path:
    path = Path(text).resolve()
    if not path.is_file() or not os.access(path, os.X_OK):
        raise argparse.ArgumentTypeError(f"{text} is not a program: build one with `cargo build --release`")
    return path


def run_and_exit(drill: Coroutine[Any, Any, bool]) -> NoReturn:
    """A signal cancels the drill, which then ends its processes and deletes their files."""

    async def until_signal() -> bool:
        task = asyncio.create_task(drill)
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            asyncio.get_running_loop().add_signal_handler(number, task.cancel)
        return await task

    allow_connections(CONNECTIONS_MAX)
    try:
        sys.exit(0 if asyncio.run(until_signal()) else 1)
    except asyncio.CancelledError:
        sys.exit("interrupted")
