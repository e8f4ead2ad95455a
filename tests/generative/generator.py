"""Turns a seed into steps, performs them on a new world, and has the auditor judge it."""

from __future__ import annotations

import json
import re
import subprocess
import tempfile
from collections import Counter
from collections.abc import Iterator
from contextlib import ExitStack, closing, suppress
from dataclasses import dataclass, field
from pathlib import Path
from random import Random

from scale_cluster import FOUNDERS, Failed

from .auditor import deadlines, money, owners, receipts, records, sessions, upkeep
from .client import Client
from .excluded import EXCLUDED
from .features import (
    accounts,
    auctions,
    basics,
    desk,
    invoices,
    operators,
    payments,
    persons,
    restores,
    rooms,
    sales,
    spaces,
    tickets,
    wallets,
    workers,
)
from .requests import make_request
from .run import Run
from .state import Exchange, NotReady, Violation
from .step import Feature, Step
from .table import Table
from .world.world import World

ALWAYS = [basics.BASICS, payments.PAYMENTS]
PRODUCT = [tickets.TICKETS, tickets.ORGANISER, tickets.COUNTER, rooms.ROOMS, auctions.AUCTIONS, sales.SALES]
PRODUCT += [invoices.INVOICES, wallets.WALLETS, accounts.ACCOUNTS, persons.ERASURE, persons.PERSONS]
PRODUCT += [desk.DESK, spaces.SPACES, workers.WORKERS]
FAULTS = [
    operators.KILLS,
    operators.CLOCK,
    operators.PROVIDER,
    operators.REVOCATIONS,
    operators.KEYS,
    restores.RESTORES,
]
FEATURES = {feature.name: feature for feature in (*ALWAYS, *PRODUCT, *FAULTS, operators.UPGRADE)}
RECIPES = {name: recipe for feature in FEATURES.values() for name, recipe in feature.recipes.items()}
ACTIONS = {name: perform for feature in FEATURES.values() for name, (perform, _) in feature.actions.items()}
CAST = {
    "bidder": ["ann", "bob", "cleo", "dirk"],
    "host": ["hal", "hera"],
    "cashier": ["cas", "cora"],
    "manager": ["meg"],
}
STEPS_BETWEEN_AUDITS = 40
# Most candidates for a step lack something, such as an order to refund.
CANDIDATES_PER_STEP = 8
DESCRIPTION_LENGTH_MAX = 240
REASON_LENGTH_MAX = 110
# The IDs of what steps are about. Users take part in everything, so theirs are left out.
THING_ID = re.compile(r"'(?:event_id|auction_id|sale_id|request_id|id)': '([0-9a-f-]{36})'")


@dataclass(frozen=True)
class Builds:
    binary: Path
    # The nodes begin with this build if the run has the feature `upgrade`.
    older: Path | None = None


@dataclass(frozen=True)
class Line:
    """A step. A replay needs only its name and seed; the rest is for people and for shrinking."""

    name: str
    seed: str
    description: str = ""
    # Whether it should have changed nothing.
    is_needless: bool = False
    ids: frozenset[str] = frozenset()


@dataclass
class Result:
    features: list[str]
    lines: list[Line] = field(default_factory=list)
    violations: list[Violation] = field(default_factory=list)
    # By call and reason of its rejection, which is empty after a success.
    outcomes: Counter[tuple[str, str]] = field(default_factory=Counter)
    commands: list[str] = field(default_factory=list)


def choose_features(random: Random, builds: Builds) -> list[str]:
    chosen = [*random.sample(PRODUCT, random.choice((2, 3, 4))), *random.sample(FAULTS, random.choice((0, 1, 2, 2)))]
    if builds.older and random.random() < 0.3:
        chosen.append(operators.UPGRADE)
    return [feature.name for feature in chosen]


def candidates(random: Random, names: list[str], count: int) -> Iterator[Line]:
    """Each seed weighs the steps differently, so that some runs are mostly of a rare one."""
    chosen = [FEATURES[name] for name in names]
    features: list[Feature] = [*ALWAYS, *chosen, *(needed for feature in chosen for needed in feature.needs)]
    weights = {name: recipe.weight for feature in features for name, recipe in feature.recipes.items()}
    weights |= {name: weight for feature in features for name, (_, weight) in feature.actions.items()}
    varied = [weight * random.choice((0.4, 1, 1, 2.5)) for weight in weights.values()]
    for name in random.choices(list(weights), varied, k=count):
        yield Line(name, f"{random.getrandbits(24):06x}")


def describe(exchange: Exchange) -> str:
    sent = exchange.fields if exchange.body is None else exchange.body
    text = json.dumps(sent, default=lambda _: "(a file)")[:DESCRIPTION_LENGTH_MAX]
    return f"{exchange.by.label if exchange.by else 'nobody'}: {text} -> {exchange.status} {exchange.code}".strip()


def reason_of(exchange: Exchange) -> str:
    """Without IDs and amounts, so that equal reasons add up."""
    detail = exchange.reply["detail"] if exchange.code else str(exchange.status)
    return re.sub(r"\S*\d\S*", "N", f"{exchange.code} ({detail})")[:REASON_LENGTH_MAX]


def perform(run: Run, line: Line, result: Result) -> None:
    step, run.step = Step(run, line.seed), line.seed
    is_needless, ids = False, ""
    if line.name in ACTIONS:
        description = ACTIONS[line.name](step)
    elif call := run.table.calls.get(line.name):
        exchange = run.send(make_request(step, call, RECIPES[line.name]))
        result.outcomes[line.name, "" if exchange.is_ok else reason_of(exchange)] += 1
        if exchange.is_ok and call.is_command:
            run.memory.recent.append(exchange)
        description = describe(exchange)
        is_needless, ids = exchange.is_rejected or call.method == "GET", f"{exchange.fields}{exchange.reply}"
    else:
        # An older build lacks the call.
        raise NotReady
    result.lines.append(Line(line.name, line.seed, description, is_needless, frozenset(THING_ID.findall(ids))))


def audit(run: Run, is_final: bool) -> None:
    run.step = ""
    run.world.site.check_running()
    checks = [sessions.check_expiry, sessions.check_dead_tokens, deadlines.check_deadlines, upkeep.check_retention]
    if is_final:
        checks += [upkeep.check_doctor, operators.heal, restores.release, upkeep.check_backups, records.settle]
        checks += [money.check_providers, records.check_sql]
        checks += [money.check_tills, records.check_journal, owners.check_seats, sessions.check_dead_tokens]
        checks += [receipts.check_receipts]
    for check in checks:
        try:
            check(run)
        except NotReady as cause:
            # During a fault, a later audit makes up for it.
            if is_final:
                run.fail("the auditor's queries succeed", f"one of {check.__name__} has failed: {cause}")


def check_coverage(run: Run) -> None:
    excluded = {name for names in EXCLUDED.values() for name in names.split()}
    if unknown := sorted(run.table.calls.keys() - RECIPES.keys() - excluded):
        run.fail("every call has a recipe", f"add {', '.join(unknown)} to features/, or with a reason to excluded.py")


def start(builds: Builds, features: list[str], cleanup: ExitStack) -> Run:
    folder = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="tester-")))
    # Under root, PostgreSQL runs as another user.
    folder.chmod(0o711)
    older = builds.older if "upgrade" in features else None
    world = World(builds.binary, folder, cleanup, not {"restores", "clock"}.isdisjoint(features), older)
    run = Run(world, Table.of(world.site.ports[FOUNDERS[0]]), cleanup.enter_context(closing(Client())))
    run.memory.logins = [run.key_login(name, role) for role, names in CAST.items() for name in names]
    if older:
        run.operations["older build"] = True
        run.past_faults.add("older build")
    if "spaces" in features:
        spaces.set_up(run)
    check_coverage(run)
    return run


def execute(builds: Builds, features: list[str], lines: Iterator[Line], steps: int, is_audited: bool = True) -> Result:
    """Performs up to `steps` of the lines. Replies are checked also without audits."""
    result = Result(features)
    with ExitStack() as cleanup:
        run = start(builds, features, cleanup)
        result.commands = [name for name, call in run.table.calls.items() if call.is_command]
        try:
            for line in lines:
                with suppress(NotReady):
                    perform(run, line, result)
                    if is_audited and len(result.lines) % STEPS_BETWEEN_AUDITS == 0:
                        audit(run, is_final=False)
                if len(result.lines) >= steps:
                    break
            if is_audited:
                audit(run, is_final=True)
        except (Failed, subprocess.SubprocessError) as error:
            logs = sorted(run.world.site.directory.glob("*-?.log"))
            ends = "".join(f"\n---- {log.name}\n{log.read_text(errors='replace')[-1500:]}" for log in logs)
            run.fail("the nodes and the operator's commands work", f"{error}{ends}")
        result.violations = list(run.violations.values())
    return result


def run_seed(builds: Builds, seed: int, steps: int, features: list[str] | None = None) -> Result:
    random = Random(seed)
    chosen = choose_features(random, builds)
    features = features or chosen
    return execute(builds, features, candidates(random, features, steps * CANDIDATES_PER_STEP), steps)
