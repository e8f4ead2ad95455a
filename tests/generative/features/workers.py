"""Workers and locks through the shipped clients. A step runs them to their end, because their leases need real time."""

from __future__ import annotations

import time
from collections import Counter
from contextlib import ExitStack, closing

from scale_cluster import FOUNDERS

from ..clients.drivers import ENDS, Driver, launchers
from ..clients.relay import Relay
from ..run import POLL_S, until
from ..state import LEVEL_QUEUES, Exchange, NotReady
from ..step import Feature, Step
from . import operators

WORKERS = Feature("workers")
SPACE, ATTEMPTS = "work", 2
LEASE_MS = 3000
CLIENTS, JOBS, TURNS = 3, 8, 8
ROUNDS_MAX = 4
TIMEOUT_S = 120
HISTORY = f"""SELECT one #>> '{{entry,key}}'
    FROM changes, LATERAL (SELECT payload #> '{{Domain,Units,Space}}' AS one) AS found
    WHERE kind = 'unit_stored' AND one ->> 'space' = '{SPACE}' AND one ->> 'reason' IN ('acknowledged', 'dead')"""


class Crew:
    """Some clients of one space, each behind its own relay."""

    def __init__(self, step: Step, cleanup: ExitStack) -> None:
        self.step, self.run, self._cleanup = step, step.run, cleanup
        run, site = step.run, step.run.world.site
        run.operations["rounds"] = run.operations.get("rounds", 0) + 1
        if run.operations["rounds"] > ROUNDS_MAX or not run.has_level(LEVEL_QUEUES):
            raise NotReady
        operators.start_missing(run)
        site.admin(
            "space", "create", SPACE, f"--attempts={ATTEMPTS}", "--read=bidder", "--write=bidder", "--take=bidder"
        )
        self.login = run.key_login(f"worker {step.seed}", "bidder")
        self.token_file = run.world.folder / "worker.token"
        self.token_file.write_text(run.token(self.login))
        probe = run.table.calls["space_count"]
        answers = {one: run.send(Exchange(probe, self.login, {"space": SPACE}), one) for one in site.serving()}
        self.ports = [site.port_of(machine) for machine, answer in answers.items() if answer.is_ok]
        self.relays: dict[Driver, Relay] = {}
        self.deadline = time.monotonic() + TIMEOUT_S

    def start(self, *task: str) -> Driver:
        relay = self._cleanup.enter_context(closing(Relay(self.step.choose(self.ports))))
        launcher = self.step.choose(launchers(self.run.world.site.program))
        driver = self._cleanup.enter_context(closing(Driver(launcher, relay.url, self.token_file, SPACE, LEASE_MS)))
        self.relays[driver] = relay
        driver.send(*task)
        return driver

    def replace(self, driver: Driver, *task: str) -> None:
        driver.close()
        del self.relays[driver]
        self.start(*task)

    def disturb(self, driver: Driver) -> None:
        if self.step.chance(0.15):
            self.relays[driver].cut()
        elif self.step.chance(0.04):
            self.run.past_faults.add("kill")
            operators.restart(self.run, self.step.choose(FOUNDERS))

    def is_in_time(self, invariant: str) -> bool:
        time.sleep(POLL_S)
        if time.monotonic() > self.deadline:
            self.run.fail(invariant, "; ".join(str(driver.failure("timed out")) for driver in self.relays))
        return time.monotonic() <= self.deadline

    def entry(self, key: str) -> dict[str, object]:
        return self.run.call(self.login, "space_read", space=SPACE, key=key)["entry"] or {}


@WORKERS.action(weight=0.6)
def work_off_a_queue(step: Step) -> str:
    run, prefix = step.run, step.one_of(f"{{{step.seed}}}", "{" + step.seed)
    # The second prefix spans partitions.
    keys = [f"{prefix}{number}}}" for number in range(JOBS)]
    ends: dict[str, list[str]] = {key: [] for key in keys}
    with ExitStack() as cleanup:
        crew = Crew(step, cleanup)
        for key in keys:
            run.call(crew.login, "space_write", space=SPACE, key=key, value=0)
            # The workers end the job, which the auditor of reads does not see.
            run.books.entries.pop(key, None)
        names = [crew.start("work", prefix).name for _ in range(CLIENTS)]
        while crew.is_in_time("every job ends"):
            for worker in list(crew.relays):
                if worker.printed("ended"):
                    run.fail("a worker ends only when it is stopped", str(worker.failure("it has ended")))
                    crew.replace(worker, "work", prefix)
                elif started := worker.next_run():
                    crew.disturb(worker)
                    action = step.one_of(*ENDS, "ok", "result", "kill")
                    ends.setdefault(started[1], []).append(action)
                    if action == "kill":
                        crew.replace(worker, "work", prefix)
                    else:
                        worker.send(started[0], action)
            counted = run.attempt(crew.login, "space_count", space=SPACE, prefix=prefix)
            if counted.is_ok and not any(counted.reply[state] for state in ("waiting", "delayed", "leased")):
                break
        check_jobs(crew, keys, ends)
    return f"{', '.join(names)}: {list(ends.values())}"


def check_jobs(crew: Crew, keys: list[str], ends: dict[str, list[str]]) -> None:
    run = crew.run
    until(lambda: set(keys) <= {key for [key] in run.sql(HISTORY)}, TIMEOUT_S)
    recorded = Counter(key for [key] in run.sql(HISTORY))
    for key, actions in ends.items():
        entry, effects = crew.entry(key), [ENDS.get(action, "failed") for action in actions]
        text = f"{key} ran with {actions}, ended {recorded[key]} times, and is {entry}"
        is_dead = entry.get("kind") == "dead" and entry["failures"] == ATTEMPTS and len(actions) >= ATTEMPTS
        if recorded[key] != 1 or not (is_dead or (not entry and effects[-1:] == ["done"])):
            run.fail("each job ends acknowledged or dead, once", text)
        if len(effects) - effects.count("postponed") > ATTEMPTS:
            run.fail("a job has no more than its attempts", text)
        if bool(crew.entry(f"{key}-result")) != (not entry and actions[-1:] == ["result"]):
            run.fail("a result is stored with its acknowledgement", text)


@WORKERS.action(weight=0.6)
def share_a_lock(step: Step) -> str:
    run, key = step.run, f"lock/{step.seed}"
    turns: list[tuple[Driver, int]] = []
    asked: Counter[Driver] = Counter()
    with ExitStack() as cleanup:
        crew = Crew(step, cleanup)
        names = [crew.start("lock", key).name for _ in range(CLIENTS)]
        while len(turns) < TURNS and crew.is_in_time("a lock is passed on"):
            for holder in list(crew.relays):
                if len(holder.printed("ended")) > asked[holder]:
                    asked[holder] += 1
                    holder.send("lock", key)
                if started := holder.next_run():
                    take_turn(crew, key, turns, holder, started[0])
        # Each write builds on the one before, so a second holder or a deletion would lose one.
        added = sum(len(holder.printed("added")) for holder in {holder for holder, _ in turns})
        value = crew.entry(key).get("value") or 0
        if not isinstance(value, int) or value < added:
            run.fail("no written value vanishes", f"{key} is {value} after {added} additions")
    return f"{', '.join(names)}: {len(turns)} turns, {added} additions"


def take_turn(crew: Crew, key: str, turns: list[tuple[Driver, int]], holder: Driver, token: int) -> None:
    for earlier, its_token in turns:
        # Two drivers' lines can arrive in either order.
        if its_token < token and earlier in crew.relays and not earlier.printed("left", its_token):
            crew.relays[earlier].drops = None
            earlier.send(its_token, "check")
            earlier.send(its_token, "ok")
    turns.append((holder, token))
    for one, its_token in turns:
        if one.printed("held", its_token, "true"):
            crew.run.fail("no lock has two holders", str(one.failure(f"it holds {key} after its successor has begun")))
    crew.disturb(holder)
    if crew.step.chance(0.6):
        holder.send(token, "add")
    fate = crew.step.one_of("ok", "ok", "ok", "stall", "kill")
    if fate == "kill":
        crew.replace(holder, "lock", key)
    elif fate == "stall":
        crew.relays[holder].drops = b"space_renew"
    else:
        holder.send(token, "ok")
