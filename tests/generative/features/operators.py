"""What operators do, and what goes wrong for them. Each kind of fault is a feature that a seed may switch on."""

from __future__ import annotations

import math
import secrets
import shutil
import signal
from pathlib import Path

from scale_cluster import FOUNDERS

from ..run import Run, until
from ..state import NotReady
from ..step import Feature, Step
from ..table import Table
from ..world.clocks import GATEWAY
from ..world.world import PROVIDER_LATENCY_S
from .basics import a_user

ROTATED_KEYS = ("ticket.key", "identity.key")
# The words after the old key and the new one, in each step of docs/operating/secrets.md.
ROTATION = (("", "accepted"), ("accepted", ""), ("withdrawn accept-tickets", ""))
CLOCK_ERRORS_S = (60, 900, 3600, 3600, 2 * 86_400, 365 * 86_400)
SLOW_PROVIDER_S = 2
START_TIMEOUT_S = 30
KILLS, CLOCK, PROVIDER = Feature("kills"), Feature("clock"), Feature("provider")
REVOCATIONS, KEYS, UPGRADE = Feature("revocations"), Feature("keys"), Feature("upgrade")


def start_missing(run: Run) -> None:
    site = run.world.site
    for node in set(FOUNDERS) - site.nodes.keys():
        site.launch(node)
    site.await_replicas()


def restart(run: Run, node: int, keys: Path | None = None) -> None:
    start_missing(run)
    if node == GATEWAY:
        run.world.site.restart_gateway()
        return
    run.world.site.stop(node, how=signal.SIGTERM)
    run.world.site.launch(node, keys)
    run.world.site.await_replicas()


def heal(run: Run) -> None:
    """Ends all faults, except a clock that is wrong for good."""
    if not run.operations.get("clock stays wrong"):
        run.clocks.set_errors({})
    run.world.stripe.outage, run.world.stripe.latency_s = (0, 0), PROVIDER_LATENCY_S
    start_missing(run)
    if node := run.operations.pop("node with old keys", None):
        restart(run, node)
    while is_half_upgraded(run):
        upgrade_a_machine(run)


def is_half_upgraded(run: Run) -> bool:
    """The older build's pump then waits, because the schema is migrated."""
    return 0 < len(run.world.site.older_programs) <= len(FOUNDERS)


def upgrade_a_machine(run: Run) -> int:
    site = run.world.site
    del site.older_programs[machine := min(site.older_programs)]
    restart(run, machine)
    if not site.older_programs:
        run.table = Table.of(site.port_of(machine))
    return machine


@KILLS.action(weight=0.5)
def kill_or_start(step: Step) -> str:
    site = step.run.world.site
    if len(site.nodes) < len(FOUNDERS):
        start_missing(step.run)
        return "the killed node starts again"
    step.run.past_faults.add("kill")
    if step.chance(0.15):
        site.stop(*FOUNDERS)
        start_missing(step.run)
        return "all nodes are killed, and start again"
    site.stop(node := step.choose(FOUNDERS))
    return f"node {node} is killed"


KILLS.calls("move_leader", "admin", lambda step: {"node": step.choose(FOUNDERS)}, weight=0.3)


@CLOCK.action(weight=0.8)
def change_a_clock(step: Step) -> str:
    clocks = step.run.clocks
    if clocks.errors:
        if step.run.operations.get("clock stays wrong"):
            raise NotReady
        clocks.set_errors({})
        return "all clocks are right again"
    # Release 1.0.0 does not survive a wrong clock.
    if step.run.world.site.older_programs:
        raise NotReady
    machine, seconds = step.choose((*FOUNDERS, GATEWAY)), step.choose(CLOCK_ERRORS_S) * step.one_of(1, 1, -1)
    step.run.past_faults.add("wrong clock")
    step.run.operations["clock stays wrong"] = is_for_good = step.chance(0.2)
    clocks.set_errors({machine: seconds})
    return f"the clock of machine {machine} is {seconds} s ahead{', for good' * is_for_good}"


@PROVIDER.action(weight=1)
def disturb_the_provider(step: Step) -> str:
    stripe, state = step.run.world.stripe, step.one_of("down", "slow", "well", "well")
    step.run.past_faults.add("provider")
    stripe.outage = (0, math.inf if state == "down" else 0)
    stripe.latency_s = SLOW_PROVIDER_S if state == "slow" else PROVIDER_LATENCY_S
    return f"the payment provider is {state}"


REVOCATIONS.calls("logout", "self", a_user)
REVOCATIONS.calls("revoke_sessions", "admin", a_user)
REVOCATIONS.calls("revocations", "admin", weight=0.3)


@KEYS.action(weight=0.8)
def rotate_keys(step: Step) -> str:
    """Takes the next step of a rotation."""
    run, site = step.run, step.run.world.site
    lines = {name: (site.keys / name).read_text().split("\n") for name in ROTATED_KEYS}
    words = [line.partition(" ")[2] for line in lines["identity.key"] if line]
    done = ROTATION.index((words[0], words[1])) + 1 if len(words) == 2 else 0
    if done == len(ROTATION) or "older build" in run.operations:
        raise NotReady
    # The files as they were, for a machine that misses a copy.
    (copies := run.world.folder / f"keys-{done}").mkdir(exist_ok=True)
    for file in site.keys.glob("*.key"):
        shutil.copy(file, copies)
    for name, old in lines.items():
        keys = (old[0].split()[0], old[1].split()[0] if done else secrets.token_hex(32))
        (site.keys / name).write_text(
            "".join(f"{key} {word}".strip() + "\n" for key, word in zip(keys, ROTATION[done], strict=True))
        )
    logins = [*run.memory.logins, run.auditor]
    if done == 1:
        run.operations["tokens of the old key"] = [one.token for one in logins if one.token]
    for node in (*FOUNDERS, GATEWAY):
        restart(run, node)
    if done == 2:
        for login in logins:
            login.expires_at = 0
        # No backup makes a withdrawn key safe again.
        for books in (run.books, *run.operations.get("saved books", [])):
            books.dead_tokens.update(dict.fromkeys(run.operations["tokens of the old key"], "withdrawn key"))
    return f"the keys' lines become {ROTATION[done]}, and the nodes restart one by one"


@KEYS.action(weight=0.5)
def restart_with_old_keys(step: Step) -> str:
    run, node = step.run, step.choose(FOUNDERS)
    if not (run.world.folder / "keys-2").exists() or "old keys" in run.past_faults or run.world.old_sites:
        raise NotReady
    start_missing(run)
    site = run.world.site
    run.past_faults.add("old keys")
    site.stop(node, how=signal.SIGTERM)
    done = step.one_of(0, 1, 2)
    site.launch(node, run.world.folder / f"keys-{done}")
    process = site.nodes.pop(node)
    until(lambda: process.poll() is not None or site.is_ready(node), START_TIMEOUT_S)
    if process.poll() is not None:
        return f"node {node} refuses to start with the key files of the rotation's step {done}"
    site.nodes[node], run.operations["node with old keys"] = process, node
    return f"node {node} restarts with the key files of the rotation's step {done}"


@UPGRADE.action(weight=0.6)
def upgrade(step: Step) -> str:
    """Restarts the next node or the gateway with the new build, or else finishes the upgrade."""
    run, site = step.run, step.run.world.site
    if "older build" not in run.operations:
        raise NotReady
    if site.older_programs:
        return f"machine {upgrade_a_machine(run)} restarts with the new build"
    start_missing(run)
    site.admin("upgrade", "finish")
    del run.operations["older build"]
    return "grid upgrade finish"
