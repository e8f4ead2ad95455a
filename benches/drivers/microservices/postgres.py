"""A PostgreSQL primary with a synchronous standby, and the failover between them."""

from __future__ import annotations

import os
import pwd
import shutil
import signal
import subprocess
import threading
import time
from contextlib import ExitStack
from functools import cache, partial
from pathlib import Path
from typing import Any

from .supervisor import RESTART_PAUSE_S, Server
from .waiting import wait_until

# A failover manager such as Patroni waits for a lease to expire. This is the grid's mean election timeout.
FAILOVER_DELAY_S = 0.8
COMMAND_TIMEOUT_S = 120
SETTINGS = {
    "listen_addresses": "127.0.0.1",
    "unix_socket_directories": "",
    # The next four are those of the grid's private database.
    "shared_buffers": "512MB",
    "max_wal_size": "4GB",
    "checkpoint_timeout": "15min",
    "jit": "off",
    # Clients then find the primary by connecting, and never read stale data.
    "hot_standby": "off",
    # A new standby syncs its copy with one call instead of one for each file.
    "recovery_init_sync_method": "syncfs",
    "wal_keep_size": "1GB",
    "wal_retrieve_retry_interval": "100ms",
    "deadlock_timeout": "100ms",
    # A batch takes an advisory lock for each buyer.
    "max_locks_per_transaction": "256",
    # Holds and the outbox leave many dead rows.
    "autovacuum_naptime": "10s",
}


@cache
def program(name: str) -> str:
    debian = sorted(Path("/usr/lib/postgresql").glob("*/bin"), reverse=True)
    found = shutil.which(name, path=os.pathsep.join([*map(str, debian), os.environ["PATH"]]))
    if not found:
        raise SystemExit(f"{name} is not installed: apt-get install postgresql")
    return found


def psql(address: str, sql: str, environment: dict[str, str] | None = None, **variables: str) -> list[list[str]]:
    """Runs SQL, in which `:'name'` is a variable as a quoted literal, and returns the rows."""
    command = [program("psql"), "-XAtqz", "--set=ON_ERROR_STOP=1", address]
    command += [f"--set={name}={value}" for name, value in variables.items()]
    done = subprocess.run(
        command, input=sql, env=environment, capture_output=True, text=True, check=False, timeout=COMMAND_TIMEOUT_S
    )
    if done.returncode:
        raise subprocess.SubprocessError(done.stderr)
    return [line.split("\0") for line in done.stdout.splitlines()]


class ReplicatedDatabase:
    def __init__(self, directory: Path, ports: list[int], environment: dict[str, str]) -> None:
        self.servers: list[Server] = []
        self._directory, self._ports, self._environment = directory, ports, environment
        self._primary = 0
        # Set while the standby has every acknowledged commit, and so may be promoted.
        self._is_replicated = threading.Event()
        self._options: dict[str, Any] = {"cwd": directory, "env": environment}
        directory.mkdir(mode=0o700)
        if os.geteuid() == 0:
            # PostgreSQL refuses to run as root.
            account = pwd.getpwnam("nobody")
            os.chown(directory, account.pw_uid, account.pw_gid)
            self._options |= {"user": account.pw_uid, "group": account.pw_gid, "extra_groups": []}

    @property
    def primary(self) -> Server:
        return self.servers[self._primary]

    @property
    def standby(self) -> Server:
        return self.servers[1 - self._primary]

    @property
    def address(self) -> str:
        return f"host=127.0.0.1 port={self._ports[self._primary]}"

    def start(self, cleanup: ExitStack) -> None:
        password = self._directory / "password"
        password.write_text(self._environment["PGPASSWORD"])
        password.chmod(0o644)
        login = ["--username", self._environment["PGUSER"], "--auth=scram-sha-256", "--pwfile=password"]
        self._run("initdb", "--no-sync", "--no-locale", "--encoding=UTF8", *login, "0")
        self._start_server(0, cleanup)
        wait_until("the primary accepts connections", lambda: self.query("SELECT 1"))
        self._clone(1)
        self._start_server(1, cleanup)
        self._require_standby()

    def query(self, sql: str, **variables: str) -> list[list[str]]:
        return psql(self.address, sql, self._environment, **variables)

    def migrate(self, sql: str) -> None:
        self.query(f"BEGIN;\n{sql}\nCOMMIT;")

    def is_healthy(self) -> bool:
        return self._is_replicated.is_set() and all(server.is_running for server in self.servers)

    def _run(self, name: str, *arguments: str) -> None:
        command = [program(name), *arguments]
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL, timeout=COMMAND_TIMEOUT_S, **self._options)

    def _start_server(self, index: int, cleanup: ExitStack) -> None:
        command = [program("postgres"), "-D", str(index), "-p", str(self._ports[index])]
        command += [f"--{name}={value}" for name, value in SETTINGS.items()]
        log = self._directory.with_name(f"{self._directory.name}-{index}.log")
        fail_over = partial(self._fail_over, index)
        server = Server(command, log, signal.SIGQUIT, fail_over, self._require_standby, **self._options)
        cleanup.callback(server.stop)
        self.servers.append(server)

    def _clone(self, index: int) -> None:
        """The copy is taken while no standby is required, so it accepts writes as soon as it is promoted."""
        shutil.rmtree(self._directory / str(index), ignore_errors=True)
        options = ["--write-recovery-conf", "--checkpoint=fast", "--no-sync"]
        self._run("pg_basebackup", "-d", self.address, "-D", str(index), *options)

    def _require_standby(self) -> None:
        streaming = "SELECT 1 FROM pg_stat_replication WHERE state = 'streaming'"
        wait_until("the standby has caught up", lambda: self.query(streaming))
        self.query("ALTER SYSTEM SET synchronous_standby_names = '*'; SELECT pg_reload_conf()")
        wait_until("the standby is synchronous", lambda: self.query(f"{streaming} AND sync_state = 'sync'"))
        # This commit returns when the standby has all earlier ones.
        self.query("SELECT pg_logical_emit_message(true, 'barrier', '')")
        self._is_replicated.set()

    def _fail_over(self, dead: int) -> None:
        """The old primary's disk counts as lost. Until its replacement has caught up, commits have one copy."""
        if dead != self._primary or not self._is_replicated.is_set() or not self.standby.is_running:
            return
        self._is_replicated.clear()
        time.sleep(FAILOVER_DELAY_S - RESTART_PAUSE_S)
        self._primary = 1 - dead
        self._run("pg_ctl", "promote", "-D", str(self._primary))
        wait_until("the new primary accepts connections", lambda: self.query("SELECT 1"))
        self._clone(dead)
