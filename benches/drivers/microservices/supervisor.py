"""Keeps one server running, as systemd or Kubernetes would."""

from __future__ import annotations

import signal
import subprocess
import threading
from collections.abc import Callable
from pathlib import Path
from typing import Any

from .process_tree import kill

# The same as the shortest pause of `grid up` before it restarts a node.
RESTART_PAUSE_S = 0.2
RESTARTS_MAX = 100
STOP_TIMEOUT_S = 10


class Server:
    def __init__(
        self,
        command: list[str],
        log: Path,
        stop_signal: signal.Signals = signal.SIGKILL,
        before_restart: Callable[[], None] = lambda: None,
        after_restart: Callable[[], None] = lambda: None,
        **options: Any,
    ) -> None:
        self._command, self._log, self._options = command, log, options
        self._stop_signal = stop_signal
        self._before_restart, self._after_restart = before_restart, after_restart
        self._stopping = threading.Event()
        self._process = self._spawn()
        self._thread = threading.Thread(target=self._supervise, daemon=True)
        self._thread.start()

    @property
    def pid(self) -> int:
        return self._process.pid

    @property
    def is_running(self) -> bool:
        return self._process.returncode is None

    def _spawn(self) -> subprocess.Popen[bytes]:
        with self._log.open("a") as log:
            # Its own process group keeps Ctrl-C away, so that the stack stops in order.
            return subprocess.Popen(
                self._command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, process_group=0, **self._options
            )

    def _supervise(self) -> None:
        for _ in range(RESTARTS_MAX):
            self._process.wait()
            if self._stopping.wait(RESTART_PAUSE_S):
                return
            self._before_restart()
            if self._stopping.is_set():
                return
            self._process = self._spawn()
            self._after_restart()

    def stop(self) -> None:
        self._stopping.set()
        self._process.send_signal(self._stop_signal)
        self._thread.join(STOP_TIMEOUT_S)
        if self._process.poll() is None:
            kill([self.pid])
            self._process.wait()
