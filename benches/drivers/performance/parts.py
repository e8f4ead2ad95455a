"""The measurements, each of which can run alone."""

from __future__ import annotations

import json
import math
import os
import re
import shutil
import subprocess
import sys
from argparse import Namespace
from collections.abc import Callable, Iterable
from dataclasses import asdict, dataclass, fields, replace
from functools import partial
from typing import Any

from gateways import VENUE
from grid_servers import Grid
from microservices.process_tree import kill
from redis_servers import Redis, running_redis
from results import say
from runs import Work
from scratch import scratch_directory
from tables import figures_of
from ycsb_rates import compare_rates

from .crowd import run_crowd
from .deployment import deployed
from .floor import measure_floor
from .overload import run_overload
from .sale import SET_UP_TIMEOUT_S, Sale, WatchedSale, run_sale
from .stages import stage_costs
from .store import OURS, RELEASED, Record, origin, sha256

SEARCH_STEP = 1.25
SEARCH_RESOLUTION = 1.07
SEARCH_RATE_MIN = 100
# A short probe misses the slow phases of a shared machine, so longer runs take this share of its rate.
PROBE_SHARE = 0.65
# One slow minute of the machine decides a run's p99, so a single run can flatter.
CONFIRMATIONS = 2
MODERATE = Sale(rate=2000, seconds=10, warm_up=2, connections=1000, watchers=0, purchases=0)
OPEN_CONNECTIONS = replace(MODERATE, rate=0, seconds=5, database=False)
MANY_SALES = 100
STEADY_PER_S = 5000
# Below the sustained rate of d99df7a, so that neither build gives up.
LONG_SALE_RATE = 6000
SHORT_RUN_S = 3
# Long enough for snapshots to count.
SNAPSHOTS_RUN_S = 10
PEER_ROUNDS_MAX = 3
MINUTE_S = 60
# Well below the provider's limit, so that neither build queues.
PURCHASES_PER_S = 15
# The share that the form for a new event sets.
GUESTS_PER_ADDRESS = 4
SCRIPT_GUESTS = 2000
ONE_ADDRESS_PERCENT = 2.5
# The last arrivals have their place by then.
ARRIVALS_MARGIN_S = 2
POSITIONS_S = 30
# Few holds are paid, so that the seats last.
WATCHED = WatchedSale(rate=2000, seconds=30, connections=1000, watchers=5000, purchases=0, paying=10)


def configured(sale: Sale, options: Namespace, **fixed: Any) -> Sale:
    """The command line overrides the scenario, except for the fields that define the part."""
    given = {field.name: value for field in fields(Sale) if (value := getattr(options, field.name)) is not None}
    return replace(sale, **(given | fixed))


def record(name: str, options: Namespace, sides: Iterable[str], settings: dict[str, Any]) -> Record:
    again = options.again and name == options.current
    return Record(options.results / f"{name}.json", origin(sides, options.profile), settings, again)


def versions(*variables: str) -> dict[str, str]:
    outputs = {name: subprocess.check_output([os.environ[name], "--version"], text=True) for name in variables}
    return {name: re.findall(r"\d+\.\d+\.\d+", output)[0] for name, output in outputs.items()}


def bounds(probes: list[Any]) -> tuple[float, float]:
    """The highest rate that passed, and the lowest that failed."""
    return (
        max((probe["rate"] for probe in probes if probe["sustained"]), default=0),
        min((probe["rate"] for probe in probes if not probe["sustained"]), default=math.inf),
    )


def next_rate(probes: list[Any], guess: int) -> int | None:
    """Takes growing steps away from the guess until the outcome changes, and then bisects."""
    passed, failed = bounds(probes)
    if not probes:
        return guess
    if failed <= passed * SEARCH_RESOLUTION:
        return None
    if passed and failed < math.inf:
        return round(math.sqrt(passed * failed))
    step = SEARCH_STEP ** min(len(probes), 2)
    return round(passed * step if passed else failed / step)


def search(options: Namespace, *, stays_open: bool = False) -> int:
    sale = configured(Sale(), options, rate=0, seconds=options.probe_seconds, database=True, check=False)
    name, guess = "search", options.guess
    if stays_open:
        name, guess, sale = "search-open", options.open_guess, replace(sale, purchases=0)
    stored = record(name, options, [OURS], asdict(sale))
    probes = stored.runs.setdefault(OURS, [])
    while rate := next_rate(probes, guess):
        if rate < SEARCH_RATE_MIN:
            raise SystemExit("no rate is sustained: fix the cause that the probes report, and search with --again")
        say(f"  probing {rate:,} requests/s")
        stored.add(OURS, run_sale(os.environ[OURS], replace(sale, rate=rate), is_probe=True) | {"rate": rate})
    passed, failed = bounds(probes)
    rate = int(round(PROBE_SHARE * passed, -1))
    say(f"  {passed:,} requests/s passed, and {failed:,} failed; a longer run would take {rate:,}")
    return rate


def sales_in_pairs(options: Namespace, sales: dict[str, Sale], pairs: int) -> None:
    builds = {side: side if side == RELEASED else OURS for side in sales}
    stored = record(options.current, options, builds.values(), {side: asdict(sale) for side, sale in sales.items()})
    stored.alternate({side: partial(run_sale, os.environ[builds[side]], sales[side]) for side in sales}, pairs)


def confirm(options: Namespace, *, stays_open: bool = False) -> None:
    rate = (options.open_rate if stays_open else options.rate) or search(options, stays_open=stays_open)
    sale = configured(Sale(), options, rate=rate, seconds=math.ceil(60 * options.minutes), database=True)
    runs = 1 if stays_open else min(options.pairs, CONFIRMATIONS)
    sales_in_pairs(options, {OURS: replace(sale, purchases=0) if stays_open else sale}, runs)


def long_sale(options: Namespace) -> None:
    rate, seconds = options.rate or LONG_SALE_RATE, math.ceil(60 * options.minutes)
    sale = configured(Sale(), options, rate=rate, seconds=seconds, database=True)
    sales_in_pairs(options, {OURS: sale, RELEASED: sale}, options.pairs)


def moderate(options: Namespace) -> None:
    sale = configured(MODERATE, options, rate=options.moderate_rate, events=1, database=True)
    sales_in_pairs(options, {OURS: sale, "many sales": replace(sale, events=MANY_SALES)}, options.pairs)


def floor(options: Namespace) -> None:
    record("floor", options, [], {}).alternate({"machine": measure_floor}, options.pairs)


def security(options: Namespace) -> None:
    sale = configured(OPEN_CONNECTIONS, options, rate=0, purchases=0, secure=True)
    sales_in_pairs(options, {OURS: sale, "plain": replace(sale, secure=False)}, options.pairs)


def workers(rate: int, options: Namespace) -> None:
    sale = configured(OPEN_CONNECTIONS, options, rate=rate, nodes=1, workers=2)
    sales_in_pairs(options, {OURS: sale, "one worker": replace(sale, workers=1)}, options.pairs)


def stages(options: Namespace) -> None:
    sale = configured(OPEN_CONNECTIONS, options, rate=0, purchases=0, database=True)
    run = partial(stage_costs, os.environ[OURS], sale)
    record("stages", options, [OURS], asdict(sale)).alternate({OURS: run}, options.pairs)


def record_crowd(options: Namespace, arguments: str, outage_s: int = 0, arrivals_s: int = 0) -> None:
    arguments += f" --guests-per-address={GUESTS_PER_ADDRESS}"
    run = partial(run_crowd, os.environ[OURS], VENUE, arguments, outage_s=outage_s, arrivals_s=arrivals_s)
    record(options.current, options, [OURS], {"arguments": arguments, "outage_s": outage_s}).alternate({OURS: run}, 1)


def crowd(options: Namespace, *, has_faults: bool = False, has_room: bool = True, has_script: bool = False) -> None:
    minute_s = options.seconds or MINUTE_S
    buyers = math.ceil(options.buyers * minute_s / MINUTE_S)
    words = [f"--buyers={buyers}"]
    if has_script:
        words += [f"--script-guests={SCRIPT_GUESTS}", f"--one-address={math.ceil(buyers * ONE_ADDRESS_PERCENT / 100)}"]
    words += [f"--connect-within={minute_s}s", f"--buying-time={minute_s}s"]
    words += [] if has_room else ["--room-rate=0"]
    words += [f"--kill-busiest-after={1500 * minute_s}ms"] if has_faults else []
    words += [f"--give-up-after={5 * minute_s}s"] if has_faults or options.seconds else []
    # Abandoned seats return after seven minutes, however short the run is.
    if options.leave_within:
        words += [f"--leave-within={options.leave_within}s"]
    elif options.leave_within == 0 or options.seconds:
        words += ["--leave=0"]
    record_crowd(options, " ".join(words), minute_s if has_faults else 0)


def arrivals(within_s: int, options: Namespace) -> None:
    seconds = options.seconds or within_s
    draw_s = seconds + ARRIVALS_MARGIN_S
    arguments = f"--buyers={math.ceil(options.buyers * seconds / within_s)} --connect-within={seconds}s"
    arguments += f" --draw-after={draw_s}s --give-up-after={draw_s + POSITIONS_S}s"
    record_crowd(options, f"{arguments} --room-rate=1 --buying-time=1s --leave=0", arrivals_s=draw_s)


def purchase(options: Namespace) -> None:
    minute_s = options.seconds or MINUTE_S
    arguments = f"--buyers={PURCHASES_PER_S * 2 * minute_s} --connect-within={2 * minute_s}s --buying-time={minute_s}s"
    arguments += f" --give-up-after={5 * minute_s}s --baskets=0 --declines=0 --leave=0"
    visits = {RELEASED: "benches/visits/0fade53.txt"} if os.environ.get(RELEASED) else {}
    visits[OURS] = "benches/visits/pages.txt"
    sides: dict[str, Callable[[], Any]] = {
        side: partial(run_crowd, os.environ[side], VENUE, f"{arguments} --visit={visits[side]}") for side in visits
    }
    settings = {"arguments": arguments, "visits": [sha256(visit) for visit in visits.values()]}
    record("purchase", options, sides, settings).alternate(sides, options.pairs)


def overload(options: Namespace) -> None:
    settings = {"clients": options.connections or 12_000, "seconds": options.seconds or 30}
    run = partial(run_overload, os.environ[OURS], VENUE, **settings)
    record("overload", options, [OURS], settings).alternate({OURS: run}, 1)


def seat_maps(options: Namespace) -> None:
    sales_in_pairs(options, {OURS: configured(WATCHED, options, rate=WATCHED.rate, events=1)}, 1)


def saturated(options: Namespace) -> None:
    seconds, connections = options.seconds or SHORT_RUN_S, options.connections or MODERATE.connections

    def load(servers: Grid | Redis) -> dict[str, Any]:
        runs = {}
        for kind in ("hold", "bid"):
            servers.load(Work(kind, connections, 1, 1, None))
            runs[kind] = asdict(servers.load(Work(kind, connections, seconds, 1, None)))
            say(f"    {runs[kind]['requests_per_s']:,.0f} {kind}s/s, {runs[kind]['servers_us']:.1f} µs")
        return runs

    def on_grid() -> Any:
        with deployed(os.environ[OURS], is_secure=False, has_database=False) as deployment:
            return load(Grid(os.environ[OURS], deployment.data, has_database=False))

    def on_redis(appendfsync: str) -> Any:
        with scratch_directory() as directory, running_redis(os.environ["REDIS"], directory) as settings:
            runs = load(next(redis for redis in settings if redis.appendfsync == appendfsync))
            # Redis can put off a graceful shutdown, and its data is not needed.
            kill(settings[0].pids)
            return runs

    sides: dict[str, Callable[[], Any]] = {OURS: on_grid}
    sides |= {appendfsync: partial(on_redis, appendfsync) for appendfsync in ("everysec", "always")}
    settings = {"seconds": seconds, "connections": connections, "versions": versions("REDIS")}
    record("saturated", options, [OURS], settings).alternate(sides, options.pairs)


def same_sale(options: Namespace) -> None:
    stores = {"REDIS": "redis-sale"} | ({"TARANTOOL": "tarantool"} if shutil.which(os.environ["TARANTOOL"]) else {})
    if "TARANTOOL" not in stores:
        say("  Tarantool is left out: apt-get install tarantool")
    settings = {"pairs": min(options.pairs, PEER_ROUNDS_MAX), "seconds": options.seconds or SHORT_RUN_S}
    command = [sys.executable, "benches/drivers/writes/compare.py", "--json", "--no-layers", "--work=hold,sale"]
    command += [f"--sides={','.join(stores.values())}", *(f"--{name}={value}" for name, value in settings.items())]
    stored = record("same-sale", options, [OURS], {**settings, "versions": versions(*stores, "BUN")})
    stored.alternate({OURS: lambda: json.loads(subprocess.check_output(command, env=os.environ | {"BEFORE": ""}))}, 1)


def spaces(options: Namespace) -> None:
    settings = {"rounds": options.pairs, "seconds": options.seconds or SNAPSHOTS_RUN_S}
    settings |= {"workloads": "ABC", "batches": [1, 16], "connections": 256, "records": 50_000, "partitions": None}

    def run() -> Any:
        with scratch_directory() as directory:
            found = compare_rates(directory, Namespace(**settings))
        return {title: {side: figures_of(own) for side, own in runs.items()} for title, runs in found.items()}

    record("spaces", options, [OURS], {**settings, "versions": versions("REDIS", "ETCD")}).alternate({OURS: run}, 1)


def unit_costs(settings: dict[str, int]) -> dict[str, list[float]]:
    with deployed(os.environ[OURS], is_secure=False, has_database=False) as deployment:
        deployment.grid.gateways.said("import", "venue", VENUE)
        words = ["--part=costs", f"--rounds={settings['rounds']}", f"--duration={settings['seconds']}s"]
        command = deployment.load_command("units", *words, f"--connections={settings['connections']}")
        report = json.loads(subprocess.check_output(command, timeout=SET_UP_TIMEOUT_S))
    return {figure["name"]: figure["rounds"] for figure in report["figures"]}


def units(options: Namespace) -> None:
    settings = {"rounds": min(options.pairs, PEER_ROUNDS_MAX), "seconds": options.seconds or SHORT_RUN_S}
    settings["connections"] = options.connections or MODERATE.connections
    record("units", options, [OURS], settings).alternate({OURS: partial(unit_costs, settings)}, 1)


@dataclass(frozen=True)
class Part:
    help: str
    measure: Callable[[Namespace], object]
    # The variables that must name a program, besides GRID.
    programs: tuple[str, ...] = ()
    runs_by_default: bool = True


PARTS = {
    "search": Part("find the sustained rate", search),
    "confirm": Part("hold that rate twice for --minutes, and record the memory", confirm),
    "search-open": Part("find the sustained rate on open connections", partial(search, stays_open=True)),
    "confirm-open": Part("hold that rate for --minutes", partial(confirm, stays_open=True)),
    "long-sale": Part("memory and costs in --minutes, beside d99df7a; not on the page", long_sale, (RELEASED,)),
    "moderate": Part("costs and latency at a moderate rate, in one on-sale and in a hundred", moderate),
    "floor": Part("the machine's own time for a sync and a round trip", floor),
    "security": Part("tokens and TLS against neither, on open connections", security),
    "workers": Part("two worker threads against one, on one saturated node", partial(workers, 0)),
    "workers-steady": Part("the same at an equal rate", partial(workers, STEADY_PER_S)),
    # A `dist` build inlines `read_frames` and `write_frames`, by which the peer connections are recognised.
    "stages": Part("serial stages' costs; only if named, with perf and `release`", stages, runs_by_default=False),
    "crowd": Part("--buyers arrive within a minute, and buy an arena", crowd),
    "crowd-faults": Part("with a killed leader and a provider outage", partial(crowd, has_faults=True)),
    "crowd-no-room": Part("the same without a room", partial(crowd, has_faults=True, has_room=False)),
    "crowd-script": Part("with a scalper's script, and buyers at one address", partial(crowd, has_script=True)),
    "purchase": Part("the cost of a whole purchase; beside 1.0.0 if $RELEASED is set", purchase),
    "arrivals": Part("--buyers join within 40 s before the draw", partial(arrivals, 40), ("NGINX_BIN",)),
    "arrivals-fast": Part("the same within 20 s", partial(arrivals, 20), ("NGINX_BIN",)),
    "overload": Part("three times the capacity of capped nodes, directly and through nginx", overload, ("NGINX_BIN",)),
    "seat-maps": Part("the traffic and age of 5,000 seat maps", seat_maps),
    "saturated": Part("holds and bids beside bare Redis", saturated, ("REDIS",)),
    "same-sale": Part("the sale on Redis, and on Tarantool if it is installed", same_sale, ("REDIS", "BUN")),
    "spaces": Part("YCSB beside etcd and Redis", spaces, ("REDIS", "ETCD")),
    "units": Part("the commands of deployed units", units),
}
