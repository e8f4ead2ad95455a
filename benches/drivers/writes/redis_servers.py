"""A Redis with two replicas, asked by as many people as the grid."""

from __future__ import annotations

import json
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

from ports import free_ports
from resp import ask
from runs import Run, Work, ended, loaded

SERVERS = 3
START_TIMEOUT_S = 30
# The first version whose clients can wait for syncs and not only for receipt.
WAITAOF_SINCE = (7, 2)


@dataclass(frozen=True)
class Redis:
    """A master whose replicas follow it, under one setting of when the log is synced."""

    name: str
    promise: str
    ports: list[int]
    pids: list[int]
    appendfsync: str
    # What follows every request, and is waited for.
    confirmation: list[str]

    kinds = ("hold", "bid")

    def configure(self) -> None:
        for port in self.ports:
            ask(port, "CONFIG", "SET", "appendfsync", self.appendfsync)

    def warm_up(self, work: Work) -> None:
        self.load(work)

    def load(self, work: Work) -> Run:
        """Loads it as fast as it answers."""
        self.configure()
        loader = Path(__file__).with_name("redis_load.py")
        words = [str(self.ports[0]), work.kind, str(work.people), str(work.seconds), *self.confirmation]
        heard = loaded([sys.executable, str(loader), *words], work, lambda: self.pids)
        figures = json.loads(heard.text)
        return heard.run(**figures)


def settings(ports: list[int], pids: list[int]) -> list[Redis]:
    """The same servers, with what most people run and with what promises about as much as the grid."""
    version = dict(line.split(":", 1) for line in ask(ports[0], "INFO", "server").splitlines() if ":" in line)
    knows_waitaof = tuple(map(int, version["redis_version"].split(".")[:2])) >= WAITAOF_SINCE
    # A replica that always syncs has done so before its receipt leaves, so WAIT means the same here.
    confirmation = ["WAITAOF", "1", "1", "0"] if knows_waitaof else ["WAIT", "1", "0"]
    return [
        Redis("redis, everysec", "the master has it in memory; synced each second", ports, pids, "everysec", []),
        Redis(
            f"redis, always, {' '.join(confirmation)}",
            "the master and a replica have synced it",
            ports,
            pids,
            "always",
            confirmation,
        ),
    ]


@contextmanager
def running_redis(program: str, directory: Path, *, has_log: bool = True) -> Iterator[list[Redis]]:
    """Starts the servers on free ports, and ends them. Without a log, they take snapshots, as Redis does by default."""
    ports = free_ports(SERVERS)
    with ExitStack() as stack:
        pids = []
        for port in ports:
            place = directory / f"redis-{port}"
            place.mkdir()
            # Redis' own settings but for these: a log instead of snapshots, and replicas that are filled at once.
            options = {"port": port, "bind": "127.0.0.1", "dir": place, "logfile": "redis.log"}
            options |= {"repl-diskless-sync-delay": 0}
            if has_log:
                options |= {"appendonly": "yes", "save": ""}
            command = [program, *(str(word) for name, value in options.items() for word in (f"--{name}", value))]
            if port != ports[0]:
                command += ["--replicaof", "127.0.0.1", str(ports[0])]
            server = subprocess.Popen(command, stdout=subprocess.DEVNULL, process_group=0, text=True)
            pids.append(stack.enter_context(ended(server)).pid)
        await_replicas(ports[0])
        default = Redis("redis, default", "the master has it in memory", ports, pids, "everysec", [])
        yield settings(ports, pids) if has_log else [default]


def await_replicas(port: int) -> None:
    deadline = time.monotonic() + START_TIMEOUT_S
    while True:
        try:
            if ask(port, "INFO", "replication").count("state=online") == SERVERS - 1:
                return
        except (OSError, RuntimeError):
            pass  # It is not there yet, or still reads its log.
        if time.monotonic() > deadline:
            raise SystemExit("the Redis replicas do not follow their master")
        time.sleep(0.1)
