"""The command line of benches/compare-writes, and the workloads that it selects."""

from __future__ import annotations

import argparse
import os
from collections.abc import Callable
from itertools import product

from runs import Work

SIDES = ("redis", "redis-sale", "tarantool")
WORKS_BESIDE_OTHERS = ("hold", "bid", "lot", "sale")
STAGES = "stages"
WORKS_OF_TWO_GRIDS = ("transfers", "latency", "idle")
PARTITIONS = 16
LATENCY_RATES_PER_S = [5000, 10_000]
PAIRS = 5
SECONDS = 6
# The system counts processor time in hundredths of a second, of which an idle node uses about one a second.
IDLE_SECONDS = 10

EXPLANATION = """
sides:
  redis       single commands, without a front or rules; synced each second, and with every write
  redis-sale  the same sale as ours in Lua, behind uWebSockets; synced in the same two ways
  tarantool   the same sale as a stored procedure, behind uWebSockets; synchronous, with a quorum of 2 and of 3

works:
  hold        single seats by their labels, as fast as answers come
  bid         as fast as answers come; of the sides, redis alone has them
  lot         bids on lots of sales, beside the same grid's bids in single auctions, or beside the other grid
  sale        chosen and best seats are held, then bought or let go, at --sale-rate until all are sold; not on redis

and of two grids, with BEFORE or --against-partitions, where hold and bid are the default:
  transfers   their rate
  latency     a sale, and bids, at each of --rates
  idle        the processor time and memory of an idle node

and of this build alone:
  stages      the latency of a sale and of bids by stage, at each of --rates
"""


def some_of(known: tuple[str, ...]) -> Callable[[str], list[str]]:
    def names(text: str) -> list[str]:
        if not set(text.split(",")) <= set(known):
            raise argparse.ArgumentTypeError(f"takes {', '.join(known)}, with commas between")
        return text.split(",")

    return names


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="benches/compare-writes",
        description="The grid's writes beside Redis and Tarantool, or beside another grid.",
        epilog=EXPLANATION,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    add = parser.add_argument
    add("--sides", type=some_of(SIDES), help="the other products, separated by commas [all]")
    known = (*WORKS_BESIDE_OTHERS, *WORKS_OF_TWO_GRIDS, STAGES)
    add("--work", type=some_of(known), help="the workloads, separated by commas [all that the sides support]")
    add("--against-partitions", type=int, metavar="N", help="beside the same build with so many partitions")
    add("--pairs", type=int, default=PAIRS, help="how often each is measured [%(default)s]")
    add("--rates", type=int, nargs="+", default=LATENCY_RATES_PER_S, metavar="N", help="requests a second %(default)s")
    add("--seconds", type=int, help=f"how long each run is [{SECONDS}; idle {IDLE_SECONDS}]")
    add("--connections", type=int, default=1000, help="each with one request in flight [%(default)s]")
    add("--sale-rate", type=int, default=5000, metavar="N", help="requests a second of a sale [%(default)s]")
    add("--partitions", type=int, help=f"of the grid [the configured number; {PARTITIONS} against others]")
    add("--database", action="store_true", help="the grid writes to a PostgreSQL of its own meanwhile")
    add("--no-layers", action="store_true", help="without the grid's processor time by layer")
    add("--json", action="store_true", help="one JSON document instead of tables")
    options = parser.parse_args()

    options.before = os.environ.get("BEFORE")
    if STAGES in (options.work or []):
        if options.work != [STAGES] or options.before or options.against_partitions or options.sides:
            parser.error("--work stages measures one build: leave out other works and sides")
        options.sides = []
        return options
    if options.before and options.against_partitions:
        parser.error("BEFORE and --against-partitions are two comparisons: take one")
    if options.against_partitions:
        options.partitions = options.partitions or PARTITIONS
    if options.before or options.against_partitions:
        if options.sides:
            parser.error("--sides does not go with BEFORE or --against-partitions, which name the other side")
        options.sides = []
        options.work = options.work or ["hold", "bid"]
        return options
    options.sides = options.sides or list(SIDES)
    has = {"hold": True, "lot": True, "bid": "redis" in options.sides, "sale": set(options.sides) != {"redis"}}
    options.work = options.work or [name for name in WORKS_BESIDE_OTHERS if has[name]]
    if lacking := [name for name in options.work if not has.get(name)]:
        parser.error(f"none of these sides does {', '.join(lacking)}: see --help")
    return options


def works(options: argparse.Namespace) -> dict[str, Work]:
    """By their names in the document."""
    found = {}
    for name in options.work:
        pairs = options.pairs
        seconds = options.seconds or (IDLE_SECONDS if name == "idle" else SECONDS)
        if name in ("latency", STAGES):
            for kind, rate in product(("sale", "bid"), options.rates):
                found[f"{kind}_{name}_{rate}"] = Work(kind, options.connections, seconds, pairs, rate)
        else:
            found[name] = Work(name, options.connections, seconds, pairs, options.sale_rate if name == "sale" else None)
    return found
