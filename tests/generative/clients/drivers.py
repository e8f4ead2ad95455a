"""Starts a client's driver, and steers it through lines of text.

A driver gets a gateway's URL, a token's file, a space and the lease in ms as arguments.

    it reads                    it prints
    work PREFIX, lock KEY       `run TOKEN KEY` when the handler starts, `left TOKEN` when it ends, at last `ended CODE`
    TOKEN check, TOKEN add      `held TOKEN true|false`; `added TOKEN`, after a fenced write of the value plus 1
    TOKEN fan-out               nothing: it starts thousands of writes under `fan/`
    TOKEN try-bad-delay         nothing: it ignores the rejection of a release
    TOKEN ACTION                nothing: the handler ends in one of the ways in ENDS
    stop                        `stopping`
"""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import tempfile
import threading
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from scale_cluster import Failed

from ..run import until

HERE = Path(__file__).resolve().parent
TIMEOUT_S = 90
# Each way to end a handler, and its effect on the job.
ENDS = {
    "ok": "done",
    "result": "done",
    "reject-ack": "done",
    "postpone": "postponed",
    "fail": "failed",
    "crash": "failed",
    "reject": "failed",
    "reject-ignore": "failed",
    "bad-delay": "failed",
}


@dataclass(frozen=True)
class Launcher:
    name: str
    command: list[str]
    python_path: str = ""


def launchers(binary: Path, clients: Path = HERE.parents[2] / "client") -> list[Launcher]:
    """Those that this machine can run. `clients` has the folders `python` and `npm`."""
    python, rust = [sys.executable, str(HERE / "driver.py")], binary.with_name("client-driver")
    found = [Launcher(f"python-{kind}", [*python, kind], str(clients / "python")) for kind in ("async", "blocking")]
    if node := shutil.which("node"):
        found.append(Launcher("javascript", [node, str(HERE / "driver.js"), str(clients.resolve() / "npm")]))
    return found + [Launcher("rust", [str(rust)])] * rust.is_file()


class Driver:
    def __init__(self, launcher: Launcher, url: str, token_file: Path, space: str, lease_ms: int) -> None:
        self.name = launcher.name
        # Each line that it has printed, and the number of runs that `next_run` has returned.
        self.events: list[list[str]] = []
        self._runs_seen = 0
        self._log = tempfile.TemporaryFile("w+")  # noqa: SIM115
        self._process = subprocess.Popen(
            [*launcher.command, url, str(token_file), space, str(lease_ms)],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=self._log,
            env=os.environ | {"PYTHONPATH": os.pathsep.join([launcher.python_path, os.environ.get("PYTHONPATH", "")])},
            text=True,
        )
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self) -> None:
        assert self._process.stdout
        with self._process.stdout as lines:
            for line in lines:
                self.events.append(line.split())

    def send(self, *words: object) -> None:
        assert self._process.stdin
        os.write(self._process.stdin.fileno(), " ".join(map(str, words)).encode() + b"\n")

    def printed(self, *first: object) -> list[list[str]]:
        """The rest of each line that begins with these words."""
        return [event[len(first) :] for event in self.events if event[: len(first)] == list(map(str, first))]

    def next_run(self) -> tuple[int, str] | None:
        """The token and the key."""
        if not (runs := self.printed("run")[self._runs_seen :]):
            return None
        self._runs_seen += 1
        return int(runs[0][0]), runs[0][1]

    def await_run(self) -> tuple[int, str]:
        ends = len(self.printed("ended"))
        self.wait("a handler", lambda: len(self.printed("run")) > self._runs_seen or len(self.printed("ended")) > ends)
        if not (run := self.next_run()):
            raise self.failure("it has ended")
        return run

    def wait(self, awaited: str, is_done: Callable[[], object]) -> None:
        if not until(lambda: is_done() or self._process.poll() is not None, TIMEOUT_S) or not is_done():
            raise self.failure(f"no {awaited}")

    def failure(self, problem: str) -> Failed:
        self._log.seek(0)
        return Failed(f"{self.name}: {problem}; it printed {self.events[-8:]}\n{self._log.read()[-1500:]}")

    def close(self) -> None:
        """Kills it."""
        self._process.kill()
        self._process.wait()
        assert self._process.stdin
        self._process.stdin.close()
