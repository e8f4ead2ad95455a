"""The command line of benches/write-performance-page."""

from __future__ import annotations

import argparse
import os
import resource
import shutil
import subprocess
import sys
import traceback
from pathlib import Path

from compare_spaces import positive
from results import say

from .deployment import generator
from .goals import goals_text
from .on_sale_goals import (
    ON_SALE_PAGE,
    ON_SALE_PARTS,
    missed_goals,
    on_sale_text,
    part_text,
    rows_text,
    write_on_sale_page,
)
from .page import PAGE, provenance, write_page
from .parts import LONG_SALE_RATE, MODERATE, PARTS, PEER_ROUNDS_MAX, configured
from .sale import Sale, costs_text, run_sale
from .smoke import smoke
from .store import OURS, read_results

PROFILES = ("release", "dist")
MODES = {
    "run": "only one sale on GRID, with its costs by thread",
    "page": "only write the pages from stored results",
    "smoke": "only check that the on-sale's workloads work",
}


def command_line() -> argparse.ArgumentParser:
    helps = {name: " ".join([part.help, *(f"${one}" for one in part.programs)]) for name, part in PARTS.items()} | MODES
    parser = argparse.ArgumentParser(
        prog="benches/write-performance-page",
        description=f"Measures the build $GRID, prints its figures beside the goals, and writes\n{PAGE}.",
        epilog="\n".join(["parts:", *(f"  {name:20}{text}" for name, text in helps.items())]),
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    add = parser.add_argument
    add("parts", nargs="*", metavar="PART", help="[all whose programs exist, except `stages`]")
    add("--profile", choices=PROFILES, help="of GRID and RELEASED [the name of GRID's folder]")
    add("--results", type=Path, default=Path("target/performance"), metavar="DIR", help="[%(default)s]")
    add("--again", action="store_true", help="measure the parts again although they have results")
    add("--no-page", action="store_true", help="leave the page as it is")
    add("--attach", metavar="COMMAND", help="`run` starts it after the warm-up, with $NODES, $POSTMASTER and $DATA")
    add("--minutes", type=float, default=14, metavar="N", help="of `confirm*` and `long-sale` [%(default)s]")
    add("--leave-within", type=int, metavar="SECONDS", help="a crowd's buyers abandon no payment after this time")
    for name, default, text in (
        ("pairs", 5, f"runs of each side; `same-sale` and `units` make at most {PEER_ROUNDS_MAX}"),
        ("seconds", None, "of each run in a pair, or of a crowd's minute [3 to 60, by part]"),
        ("probe-seconds", 20, "of each probe in a search"),
        ("guess", 5000, "the first rate of `search`"),
        ("open-guess", 13_000, "the first rate of `search-open`"),
        ("rate", None, f"of `run` [saturated], `long-sale` [{LONG_SALE_RATE}] and `confirm` [searched]"),
        ("open-rate", None, "of `confirm-open` [from its search]"),
        ("moderate-rate", MODERATE.rate, "of `moderate`"),
        ("buyers", 20_000, "of the three `crowd` parts"),
    ):
        add(f"--{name}", type=positive, default=default, metavar="N", help=f"{text} [{default}]" if default else text)
    add = parser.add_argument_group("changes to the sales' scenarios, which the page describes").add_argument
    add("--events", type=positive, metavar="N", help="simultaneous on-sales")
    add("--nodes", type=positive, metavar="N")
    add("--workers", type=positive, metavar="N", help="threads of each node")
    add("--connections", type=positive, metavar="N")
    add("--watchers", type=int, metavar="N", help="subscribers of the seat maps")
    add("--purchases", type=int, metavar="N", help="until a new buyer connects; 0 keeps connections open")
    add("--paying", type=int, metavar="PERCENT", help="of holds")
    add("--warm-up", type=int, metavar="SECONDS")
    add("--plain", dest="secure", action="store_const", const=False, help="without tokens, TLS and quotas")
    add("--database", action=argparse.BooleanOptionalAction, help="for `run` and `security`")
    add("--check", action="store_const", const=True, help="read all tickets back from the grid")
    return parser


def arguments() -> argparse.Namespace:
    parser = command_line()
    options = parser.parse_intermixed_args()
    if options.parts == ["page"]:
        options.parts = []
        return options
    for program in (os.environ[OURS], generator()):
        if not os.access(program, os.X_OK):
            parser.error(f"there is no {program}: cargo build --release -p grid-cli -p benches, or set GRID")
    if options.parts in (["run"], ["smoke"]):
        return options
    if options.attach:
        parser.error("--attach would distort stored results: use it with `run`")
    options.profile = options.profile or Path(os.environ[OURS]).parent.name
    if options.profile not in PROFILES:
        parser.error("the folder of GRID does not name its profile: add --profile")
    named, options.parts = options.parts, []
    for name in named or [name for name, part in PARTS.items() if part.runs_by_default]:
        if name not in PARTS:
            parser.error(f"{name} is not a part: choose from {', '.join(PARTS)}; or `run`, `page` or `smoke` alone")
        missing = " and ".join(one for one in PARTS[name].programs if not shutil.which(os.environ.get(one, "")))
        if not missing:
            options.parts.append(name)
        elif named:
            parser.error(f"{name} lacks a program: set {missing}")
        else:
            say(f"{name} is left out, because it lacks a program: set {missing}")
    return options


def main() -> None:
    options = arguments()
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    if options.parts == ["run"]:
        sale = configured(Sale(seconds=MODERATE.seconds), options)
        print(costs_text(run_sale(os.environ[OURS], sale, attach=options.attach)))
        return
    if options.parts == ["smoke"]:
        rows = smoke(os.environ[OURS])
        print(rows_text("smoke", rows))
        sys.exit(any(row.is_missed for row in rows))
    problems = []
    for name in options.parts:
        say(name)
        options.current = name
        try:
            PARTS[name].measure(options)
            if name in ON_SALE_PARTS and name != options.parts[-1]:
                measured, _ = read_results(options.results)
                if name in measured:
                    say(part_text(name, measured[name]))
        except (SystemExit, subprocess.SubprocessError, OSError) as error:
            say(str(error))
            problems.append(f"{name} failed: see above, and run it again")
        except (ArithmeticError, LookupError, TypeError, ValueError):
            traceback.print_exc()
            problems.append(f"{name} met an unexpected report: see above")
    results, conflicts = read_results(options.results)
    if "buyers" in results.get("crowd", {}).get("settings", {}):
        del results["crowd"]
        say("the stored `crowd` is from an earlier scenario, and is left out: measure it again")
    on_sale = {name: results.pop(name) for name in ON_SALE_PARTS if name in results}
    if results:
        print(goals_text(results))
    if on_sale:
        print(on_sale_text(on_sale))
        problems += missed_goals({name: part for name, part in on_sale.items() if name in options.parts})
    if conflicts:
        problems += [*conflicts, "the page is not written from mixed results: measure these again, or delete them"]
    elif not results and not on_sale:
        problems.append(f"the page is not written, because {options.results} has no results: measure a part")
    elif not options.no_page:
        if results:
            write_page(results)
            say(f"wrote {PAGE}")
        if on_sale:
            write_on_sale_page(on_sale, provenance(on_sale))
            say(f"wrote {ON_SALE_PAGE}")
    sys.exit("\n".join(problems) or None)


if __name__ == "__main__":
    try:
        main()
    except KeyboardInterrupt:
        sys.exit("interrupted: the same command without --again continues after the last complete run")
