"""The conformance suite: the Python, JavaScript and Rust clients go through the same scenarios, behind a faulty relay.

It needs Node.js, and the program `client-driver` beside the grid's: cargo build -p client-driver.
"""

from __future__ import annotations

import argparse
import json
import subprocess
import tempfile
import uuid
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from http import HTTPStatus
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

from grid_up import grid_up
from scale_cluster import Failed

from ..clients import drivers
from ..clients.drivers import ENDS, Driver, Launcher, launchers
from ..clients.relay import Relay
from ..run import until

CLIENTS = ("python-async", "python-blocking", "javascript", "rust")
ROLES = ["--read=bidder", "--write=bidder", "--take=bidder"]
# A scenario that waits for a renewal or a lapse has the short lease.
LEASE_MS, SHORT_LEASE_MS = 600_000, 9000
SCENARIOS_AT_ONCE = 12


class Trial:
    """One scenario with one client, on keys of its own."""

    def __init__(self, launcher: Launcher, port: int, token: str, folder: Path, cleanup: ExitStack) -> None:
        self.launcher, self.port, self.token, self._cleanup = launcher, port, token, cleanup
        name = uuid.uuid4().hex[:8]
        self.prefix, self.space, self.token_file = f"{{{name}}}", "jobs", folder / f"{name}.token"
        self.token_file.write_text(token)
        self.relay = cleanup.enter_context(closing(Relay(port)))

    @property
    def key(self) -> str:
        return f"{self.prefix}job"

    def request(self, method: str, path: str, body: object = None) -> Any:
        headers = {"Authorization": f"Bearer {self.token}", "Idempotency-Key": str(uuid.uuid4())}
        replies: list[Any] = []

        def is_answered() -> bool:
            with closing(HTTPConnection("127.0.0.1", self.port, timeout=drivers.TIMEOUT_S)) as connection:
                connection.request(method, f"/v1/{path}", None if body is None else json.dumps(body), headers)
                response = connection.getresponse()
                replies.append(json.loads(response.read()))
            return response.status == HTTPStatus.OK

        if not until(is_answered, drivers.TIMEOUT_S):
            raise Failed(f"{path}: {replies[-1]}")
        return replies[-1]

    def write(self, key: str) -> None:
        self.request("POST", "space-writes", {"space": self.space, "key": key, "value": 1})

    def entry(self, suffix: str = "") -> Any:
        """Empty if it is absent."""
        key = (self.key + suffix).replace("{", "%7B").replace("}", "%7D")
        return self.request("GET", f"space-reads?space={self.space}&key={key}")["entry"] or {}

    def locks(self) -> int:
        prefix = self.prefix.replace("{", "%7B").replace("}", "%7D")
        return int(self.request("GET", f"space-counts?space=locks&prefix={prefix}")["entries"])

    def start(self, task: str, lease_ms: int = LEASE_MS) -> Driver:
        self.space = "locks" if task == "lock" else self.space
        driver = Driver(self.launcher, self.relay.url, self.token_file, self.space, lease_ms)
        self._cleanup.callback(driver.close)
        driver.send(task, self.key if task == "lock" else self.prefix)
        return driver

    def running_job(self, lease_ms: int = LEASE_MS) -> tuple[Driver, int]:
        self.write(self.key)
        worker = self.start("work", lease_ms)
        return worker, worker.await_run()[0]

    def finish(self, worker: Driver, failures: int) -> None:
        """The job runs again, with so many failures."""
        token, _ = worker.await_run()
        expect(worker, self.entry().get("failures", 0) == failures, f"not {failures} failures: {self.entry()}")
        worker.send(token, "ok")
        worker.wait("acknowledgement", lambda: not self.entry())

    def goes_on(self, worker: Driver) -> None:
        self.write(f"{self.prefix}next")
        expect(worker, worker.await_run()[1] == f"{self.prefix}next", "it runs another entry")


SCENARIOS: dict[str, Callable[[Trial], None]] = {}


def scenario(function: Callable[[Trial], None]) -> Callable[[Trial], None]:
    SCENARIOS[function.__name__.replace("_", " ")] = function
    return function


def expect(driver: Driver, condition: object, problem: str) -> None:
    if not condition:
        raise driver.failure(problem)


def ending_in(action: str) -> Callable[[Trial], None]:
    def play(trial: Trial) -> None:
        worker, token = trial.running_job()
        worker.send(token, action)
        if ENDS[action] == "done":
            worker.wait("acknowledgement", lambda: not trial.entry())
        else:
            trial.finish(worker, failures=ENDS[action] == "failed")
        trial.goes_on(worker)
        expect(worker, bool(trial.entry("-result")) == (action == "result"), "the result is wrong")

    return play


SCENARIOS |= {f"a handler ends in {action}": ending_in(action) for action in ENDS}


@scenario
def a_job_is_dead_after_its_attempts(trial: Trial) -> None:
    trial.relay.delay_s = 0.1
    worker, token = trial.running_job()
    worker.send(token, "fail")
    worker.send(worker.await_run()[0], "fail")
    worker.wait("dead job", lambda: trial.entry().get("kind") == "dead")
    expect(worker, "boom" in trial.entry()["error"], "the error is missing")
    trial.goes_on(worker)


@scenario
def a_lost_delivery_is_no_attempt(trial: Trial) -> None:
    # Without a group, the retry of a take does not find its first reply.
    trial.prefix = trial.prefix.strip("{}")
    trial.relay.cuts_at = trial.key.encode()
    trial.write(trial.key)
    trial.finish(trial.start("work", SHORT_LEASE_MS), failures=0)


@scenario
def a_killed_worker_is_an_attempt(trial: Trial) -> None:
    trial.running_job(SHORT_LEASE_MS)[0].close()
    trial.finish(trial.start("work"), failures=1)


@scenario
def a_new_job_inherits_no_failure(trial: Trial) -> None:
    worker, token = trial.running_job()
    trial.write(trial.key)
    worker.send(token, "fail")
    trial.finish(worker, failures=0)


@scenario
def a_release_with_a_rejected_delay_ends_the_lease(trial: Trial) -> None:
    worker, token = trial.running_job()
    worker.send(token, "try-bad-delay")
    worker.send(token, "check")
    worker.wait("check", lambda: worker.printed("held"))
    expect(worker, worker.printed("held", token, "false"), "it still holds")
    worker.send(token, "ok")
    trial.finish(worker, failures=1)


@scenario
def an_acknowledgement_survives_a_cut(trial: Trial) -> None:
    worker, token = trial.running_job()
    trial.relay.cuts_at = b"deleted"
    worker.send(token, "ok")
    worker.wait("cut", lambda: trial.relay.cuts_at is None)
    trial.goes_on(worker)
    expect(worker, not trial.entry(), "the job is left")


@scenario
def a_renewal_waits_behind_no_write(trial: Trial) -> None:
    trial.relay.drops = b"fan/"
    worker, token = trial.running_job(SHORT_LEASE_MS)
    worker.send(token, "fan-out")
    worker.wait("write", lambda: trial.relay.dropped)
    renewals = trial.relay.count("space_renew")
    worker.wait(
        "renewal",
        lambda: (
            trial.relay.count("space_renew") > renewals + 1
            or trial.entry()["version"] != token
            or "leased_until" not in trial.entry()
        ),
    )
    expect(worker, trial.relay.count("space_renew") > renewals + 1, "the lease is lost")


@scenario
def a_lost_lease_ends_no_worker(trial: Trial) -> None:
    worker, token = trial.running_job()
    trial.request("POST", "space-deletes", {"space": trial.space, "key": trial.key})
    worker.send(token, "ok")
    trial.goes_on(worker)


@scenario
def a_stopped_worker_starts_no_job(trial: Trial) -> None:
    worker = trial.start("work")
    worker.wait("take", lambda: trial.relay.count("space_take"))
    worker.send("stop")
    worker.wait("stop", lambda: worker.printed("stopping"))
    trial.write(trial.key)
    worker.wait("end", lambda: worker.printed("ended") or worker.printed("run"))
    expect(worker, not worker.printed("run"), "it has started a job")
    trial.finish(trial.start("work"), failures=0)


@scenario
def a_late_token_ends_no_worker(trial: Trial) -> None:
    worker = trial.start("work")
    worker.wait("take", lambda: trial.relay.count("space_take"))
    trial.token_file.write_text(trial.token[:-6] + "AAAAAA")
    trial.relay.cut()
    worker.wait("rejection", lambda: trial.relay.unauthenticated > 2 or worker.printed("ended"))
    expect(worker, not worker.printed("ended"), "it has ended")
    trial.token_file.write_text(trial.token)
    trial.goes_on(worker)


@scenario
def an_outage_ends_no_worker(trial: Trial) -> None:
    worker = trial.start("work")
    worker.wait("take", lambda: trial.relay.count("space_take"))
    trial.relay.is_down = True
    trial.relay.cut()
    worker.wait("reconnection", lambda: trial.relay.refused > 2)
    trial.relay.is_down = False
    trial.goes_on(worker)


@scenario
def a_missing_role_ends_the_worker_with_its_error(trial: Trial) -> None:
    trial.space = "closed"
    worker = trial.start("work")
    worker.wait("end", lambda: worker.printed("ended"))
    expect(worker, worker.printed("ended") == [["forbidden"]], "the error is wrong")


@scenario
def a_lock_leaves_only_its_holders_value(trial: Trial) -> None:
    for actions, left in (["ok"], 0), (["add", "ok"], 1), (["ok"], 1):
        holder = trial.start("lock")
        token, _ = holder.await_run()
        for action in actions:
            holder.send(token, action)
        holder.wait("release", lambda holder=holder: holder.printed("ended", "ok"))  # type: ignore[misc]
        expect(holder, trial.locks() == left == trial.entry().get("value", 0), f"the entry is {trial.entry()}")


@scenario
def a_killed_holder_leaves_nothing(trial: Trial) -> None:
    holder = trial.start("lock", SHORT_LEASE_MS)
    holder.await_run()
    holder.close()
    expect(holder, until(lambda: not trial.locks(), drivers.TIMEOUT_S), "its entry stays")


@scenario
def a_holder_without_renewals_gives_up_before_the_next_begins(trial: Trial) -> None:
    first = trial.start("lock", SHORT_LEASE_MS)
    token, _ = first.await_run()
    trial.relay.drops = b"space_renew"
    first.wait("lapse", lambda: not trial.locks())
    first.send(token, "check")
    first.send(token, "ok")
    first.wait("end", lambda: first.printed("ended"))
    expect(first, not first.printed("held", token, "true") and first.printed("ended", "lease_lost"), "it still holds")


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--clients", nargs="+", choices=CLIENTS, default=CLIENTS, metavar="NAME", help=" ".join(CLIENTS)
    )
    parser.add_argument("--sources", type=Path, metavar="DIR", help="the folder `client` of another checkout")
    parser.add_argument(
        "--timeout", type=int, default=drivers.TIMEOUT_S, metavar="SECONDS", help="of each wait [%(default)s]"
    )


def run(options: argparse.Namespace) -> int:
    drivers.TIMEOUT_S = options.timeout
    found = launchers(options.binary, options.sources) if options.sources else launchers(options.binary)
    if missing := set(options.clients) - {launcher.name for launcher in found}:
        raise SystemExit(f"there is no driver for {', '.join(missing)}. {__doc__}")
    with tempfile.TemporaryDirectory() as name, ExitStack() as stack:
        folder = Path(name)
        (config := folder / "grid.toml").write_text('[gateway.identity]\nmode = "token"\n')
        (schema := folder / "schema.json").write_text('{"type": "number"}')
        flags = ["--nodes=1", "--partitions=2", "--no-database", "--no-apps", f"--config={config}"]
        up = stack.enter_context(grid_up(options.binary, folder / "data", *flags))
        for space in ["jobs", "--attempts=2", *ROLES], ["locks", f"--schema={schema}", *ROLES], ["closed"]:
            subprocess.check_output([*up.command, "space", "create", *space])
        issued = subprocess.check_output(
            [*up.command, "token", "issue", f"--user={uuid.uuid4()}", "--roles=bidder,service"]
        )
        port, token = int(up.ready["gateways"][0].rpartition(":")[2]), json.loads(issued)["token"]

        def play(title: str, launcher: Launcher) -> str:
            try:
                with ExitStack() as cleanup:
                    SCENARIOS[title](Trial(launcher, port, token, folder, cleanup))
            except Failed as failure:
                return f"FAILED: {title}: {failure}"
            return ""

        pairs = [(title, launcher) for title in SCENARIOS for launcher in found if launcher.name in options.clients]
        with ThreadPoolExecutor(SCENARIOS_AT_ONCE) as pool:
            failures = list(filter(None, pool.map(lambda pair: play(*pair), pairs)))
    print(
        *failures,
        f"{len(pairs) - len(failures)} of {len(pairs)} passed: {len(SCENARIOS)} scenarios for each client",
        sep="\n",
    )
    return int(bool(failures))
