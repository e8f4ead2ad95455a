"""Tries features in pairs that nobody wrote down: random users and operators act on a real grid, and an auditor checks
invariants. Exit code 1 if one is broken that is not among the known failures."""

from __future__ import annotations

import argparse
import itertools
import re
import secrets
import signal
import sys
import time
import traceback
from collections import Counter
from collections.abc import Iterable
from pathlib import Path

from .drills import clients, lock, recovery, standby
from .generator import ACTIONS, FEATURES, RECIPES, Builds, Line, Result, execute, run_seed
from .known_failures import KNOWN_FAILURES
from .shrinking import read_steps, shrink, text_of

DRILLS = {"recovery": recovery, "lock": lock, "standby": standby, "clients": clients}
LINES_PRINTED_MAX = 60


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="scripts/tester", description=__doc__)
    parser.add_argument("binary", type=Path, help="the program `grid`, of any build")
    workloads = parser.add_subparsers(dest="workload", required=True)
    seeds = workloads.add_parser("seeds", help="runs the given seeds, or else fresh ones")
    seeds.add_argument("seeds", nargs="*", type=int, metavar="SEED")
    seeds.add_argument("--minutes", type=float, default=5, help="of fresh seeds [%(default)s]")
    seeds.add_argument("--steps", type=int, default=800, help="of each seed [%(default)s]")
    seeds.add_argument("--features", nargs="+", choices=FEATURES, metavar="NAME", help=f"of: {' '.join(FEATURES)}")
    seeds.add_argument("--shrink-minutes", type=float, default=5, help="for each new failure [%(default)s]")
    seeds.add_argument("--failures", type=Path, default=Path("target/tester"), metavar="DIR", help="[%(default)s]")
    seeds.add_argument("--calls", action="store_true", help="prints each call's outcomes")
    replay = workloads.add_parser("replay", help="replays the steps of failures")
    replay.add_argument("files", nargs="+", type=Path, metavar="FILE")
    for own in (seeds, replay):
        own.add_argument("--older", type=Path, metavar="BINARY", help="some seeds upgrade from this build")
    for name, drill in DRILLS.items():
        drill.add_arguments(workloads.add_parser(name, help=f"the {name} drill", description=drill.__doc__))
    options = parser.parse_args()
    if not options.binary.is_file():
        parser.error(f"there is no {options.binary}: cargo build -p grid-cli")
    return options


def report(title: str, result: Result, began: float) -> list[str]:
    """Returns the kinds of the new failures."""
    print(
        f"{title}: {', '.join(result.features)}; {len(result.lines)} steps in {time.monotonic() - began:.0f} s",
        flush=True,
    )
    for violation in result.violations:
        known = KNOWN_FAILURES.get(violation.kind)
        print(f"  known: {known}" if known else f"  BROKEN: {violation.kind}\n    {violation.text}", flush=True)
    return [one.kind for one in result.violations if one.kind not in KNOWN_FAILURES]


def save_shrunk(builds: Builds, options: argparse.Namespace, failure: Result, kind: str, seed: int) -> None:
    [violation] = [one for one in failure.violations if one.kind == kind]

    def replay(lines: list[Line]) -> Result:
        return execute(builds, failure.features, iter(lines), len(lines), is_audited=not violation.step)

    text = text_of(shrink(failure, violation, replay, 60 * options.shrink_minutes), kind)
    path = options.failures / f"{re.sub('[^a-z0-9]+', '-', kind.lower())}-{seed}.steps"
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    print(*text.splitlines()[:LINES_PRINTED_MAX] * (options.shrink_minutes > 0), sep="\n")
    print(f"  replay its {text.count('  # ')} steps: scripts/tester {options.binary} replay {path}", flush=True)


def print_figures(outcomes: Counter[tuple[str, str]], commands: set[str], prints_calls: bool) -> None:
    succeeded = {name: count for (name, code), count in outcomes.items() if not code}
    for name in sorted({name for name, _ in outcomes}) if prints_calls else ():
        own = [f"{count} {code or 'ok'}" for (call, code), count in outcomes.most_common() if call == name]
        print(f"{name}: {', '.join(own)}")
    never, total = sorted(commands - succeeded.keys()), sum(outcomes.values())
    print(f"{sum(succeeded.values()) / max(1, total):.0%} of {total:,} calls succeeded")
    print(f"{1 - len(never) / len(commands):.0%} of the {len(commands)} commands succeeded at least once")
    if 0 < len(never) < len(commands) / 3:
        print(f"never: {', '.join(never)}")


def run_seeds(builds: Builds, options: argparse.Namespace) -> bool:
    deadline = time.monotonic() + 60 * options.minutes
    fresh = itertools.takewhile(lambda _: time.monotonic() < deadline, iter(lambda: secrets.randbelow(10**9), None))
    seeds: Iterable[int] = options.seeds or fresh
    outcomes: Counter[tuple[str, str]] = Counter()
    found: Counter[str] = Counter()
    commands: set[str] = set()
    for seed in seeds:
        try:
            began, result = time.monotonic(), run_seed(builds, seed, options.steps, options.features)
        except Exception:
            print(f"seed {seed}: {traceback.format_exc()}", flush=True)
            found["the tester finishes its seed"] += 1
            continue
        for kind in report(f"seed {seed}", result, began):
            if kind not in found:
                save_shrunk(builds, options, result, kind, seed)
        found.update(one.kind for one in result.violations)
        outcomes += result.outcomes
        commands.update(result.commands)
    print_figures(outcomes, commands, options.calls)
    for kind, count in sorted(found.items()):
        print(f"{count} seeds: {'known' if kind in KNOWN_FAILURES else 'BROKEN'}: {kind}")
    has_passed = found.keys() <= KNOWN_FAILURES.keys()
    print("passed: no new failure" if has_passed else "failed")
    return has_passed


def replay_file(builds: Builds, path: Path) -> bool:
    began, (features, lines) = time.monotonic(), read_steps(path)
    if unknown := {line.name for line in lines} - RECIPES.keys() - ACTIONS.keys():
        raise SystemExit(f"{path}: there are no steps {', '.join(sorted(unknown))}")
    result = execute(builds, features, iter(lines), len(lines))
    is_whole = len(result.lines) == len(lines)
    if not is_whole:
        print(f"{path}: only {len(result.lines)} of its {len(lines)} steps were possible, so it tests less than it did")
    return not report(str(path), result, began) and is_whole


def main() -> int:
    options = arguments()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    if options.workload in DRILLS:
        return int(DRILLS[options.workload].run(options))
    builds = Builds(options.binary.resolve(), options.older and options.older.resolve())
    if options.workload == "replay":
        return int(not all([replay_file(builds, path) for path in options.files]))  # noqa: C419
    return int(not run_seeds(builds, options))


if __name__ == "__main__":
    sys.exit(main())
