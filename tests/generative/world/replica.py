"""A PostgreSQL server that begins as another's streaming replica, as in docs/operating/standby.md."""

from __future__ import annotations

import os
import shutil
import signal
import subprocess
from contextlib import ExitStack
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from microservices.postgres import program, psql
from ports import quiet_ports
from scale_cluster import ENVIRONMENT

from .site import Site, expect

COPY_TIMEOUT_S = 900
# The last two let pg_rewind turn the server into a replica again.
SETTINGS = ["--unix_socket_directories=", "--max_wal_size=4GB", "--wal_log_hints=on", "--wal_keep_size=1GB"]


def at_ports(url: str, *ports: int) -> str:
    """The same database on these servers."""
    parts, hosts = urlsplit(url), ",".join(f"127.0.0.1:{port}" for port in ports)
    return parts._replace(netloc=f"{parts.username}:{parts.password}@{hosts}").geturl()


class Replica:
    def __init__(self, folder: Path, primary_url: str, waiter: Site, cleanup: ExitStack) -> None:
        """`waiter` is any site that runs."""
        [self.port] = quiet_ports(1)
        self.url, self._folder, self._wait = at_ports(primary_url, self.port), folder, waiter.wait
        folder.mkdir(0o700)
        # PostgreSQL does not run as root.
        user = "nobody" if os.getuid() == 0 else None
        if user:
            shutil.chown(folder, user)
        self._options: dict[str, Any] = {"cwd": folder, "user": user, "env": ENVIRONMENT}
        self._run("pg_basebackup", f"--dbname={primary_url}", "--write-recovery-conf", "--checkpoint=fast", "--no-sync")
        self._start()
        cleanup.callback(self.stop, signal.SIGQUIT)

    def _run(self, name: str, *arguments: str) -> None:
        command = [program(name), "-Ddata", *arguments]
        done = subprocess.run(command, capture_output=True, check=False, timeout=COPY_TIMEOUT_S, **self._options)
        expect(not done.returncode, f"{name}: {done.stderr!r}")

    def _start(self) -> None:
        address = ["-h127.0.0.1", f"-p{self.port}"]
        with self._folder.with_suffix(".log").open("a") as log:
            command = [program("postgres"), "-Ddata", *address, *SETTINGS]
            self._server = subprocess.Popen(command, stdout=log, stderr=log, **self._options)
        is_ready = [program("pg_isready"), "--quiet", *address]
        self._wait("a replica", lambda: self._server.poll() is not None or not subprocess.call(is_ready))
        expect(self._server.poll() is None, f"PostgreSQL in {self._folder} did not start")

    def stop(self, how: signal.Signals = signal.SIGINT) -> None:
        self._server.send_signal(how)
        self._server.wait()

    def catch_up(self, primary_url: str) -> None:
        [[position]] = psql(primary_url, "SELECT pg_current_wal_lsn()")
        query = "SELECT pg_last_wal_replay_lsn() >= :'position'"
        self._wait("the replica to catch up", lambda: psql(self.url, query, position=position) == [["t"]])

    def promote(self) -> None:
        self._run("pg_ctl", "promote")

    def rewind(self, primary_url: str) -> None:
        """Discards what only this server has, and follows the other."""
        self.stop()
        # Only a checkpoint records the primary's new timeline where pg_rewind reads it.
        psql(primary_url, "CHECKPOINT")
        self._run("pg_rewind", f"--source-server={primary_url}", "--write-recovery-conf", "--no-sync")
        self._start()
