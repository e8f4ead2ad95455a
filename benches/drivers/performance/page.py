"""Fills the template `page.md.in` with the stored results."""

from __future__ import annotations

import math
import time
from collections.abc import Callable
from itertools import accumulate
from pathlib import Path
from statistics import median
from string import Template
from typing import Any

from grid_servers import NODES
from microservices.charts import Points, column, timeline
from page_tables import at, cell, table

from .goals import HEAP_PARTS, P50, P99, WORKER_PARTS, confirmation_text, is_cut_short, memory_text, ratio, slowest_run
from .parts import MANY_SALES, bounds
from .peers_chart import ratio_bars
from .sale import Sale
from .store import OURS, Results

PAGE = Path("docs/reference/performance.md")
CHART = Path("docs/pictures/performance-sustained.svg")
PEERS_CHART = Path("docs/pictures/performance-peers.svg")
CHART_POINTS_MAX = 150
NAMES = {
    OURS: "Spacegrid",
    "many sales": f"in {MANY_SALES} on-sales",
    "plain": "without tokens, TLS and quotas",
    "one worker": "with one worker",
    "everysec": "Redis, synced each second",
    "always": "Redis, synced on two servers",
}
KINDS = ("hold", "bid")
SATURATED_FIGURES = ("requests_per_s", "servers_us")
PEERS = {"REDIS": "Redis", "TARANTOOL": "Tarantool", "BUN": "Bun", "ETCD": "etcd"}
SALE_FIGURES = {
    "successful requests/s": "succeeded_per_s",
    "p50, ms": P50,
    "p99, ms": P99,
    "nodes, µs": "nodes_us",
}
SQL_FIGURES = {
    "SQL lag at p99, ms": "sql_lag.p99_ms",
    "pump and PostgreSQL, µs": "sql.total_us",
}


def count(amount: int, noun: str) -> str:
    return f"{amount:,} {noun}{'' if amount == 1 else 's'}"


def scenario(sale: Sale) -> str:
    """Leaves out the defaults, which the page's method gives."""
    turnover = f"connections, each for {count(sale.purchases, 'purchase')}" if sale.purchases else "open connections"
    words = [f"{sale.connections:,} {turnover}"]
    words += [f"{sale.events} on-sales"] if sale.events != 1 else []
    words += [count(sale.watchers, "seat-map watcher")] if sale.watchers else []
    words += [f"{sale.paying} % of holds bought"] if sale.paying != Sale().paying else []
    words += [count(sale.nodes, "node")] if sale.nodes != NODES else []
    words += ["PostgreSQL" if sale.database else "no database"]
    words += [] if sale.secure else ["**no** tokens, TLS or quotas"]
    return f"Setup: {', '.join(words)}.{' All tickets were read back.' if sale.check else ''}"


def rounds(part: Any, amount: int) -> str:
    settings = part["settings"]
    words = [f"{count(amount, 'round')} of {settings['seconds']} s"]
    words += [f"{settings['connections']:,} connections"] if "connections" in settings else []
    words += [f"{PEERS[name]} {version}" for name, version in settings.get("versions", {}).items()]
    return f"Setup: {', '.join(words)}."


def sales(part: Any, title: str) -> list[str]:
    sale, runs = Sale(**part["settings"][OURS]), part["runs"]
    ours, theirs = runs.values()
    rows = [
        [name, *(cell(map(at(path), own)) for own in (ours, theirs)), f"{ratio(ours, theirs, path):.2f}"]
        for name, path in (SALE_FIGURES | (SQL_FIGURES if sale.database else {})).items()
    ]
    totals = {"failed requests in all": at("figures.failed"), "runs that ended early": is_cut_short}
    for name, figure in totals.items():
        if any(sums := [sum(map(figure, own)) for own in runs.values()]):
            rows.append([name, *(f"{total:,.0f}" for total in sums), ""])
    header = ["", title, NAMES[list(runs)[1]], "ratio"]
    return [f"{scenario(sale)} {count(part['pairs'], 'pair')} of {sale.seconds} s.", table(header, rows)]


def workers(results: Results) -> list[str]:
    parts = [results[name] for name in WORKER_PARTS if name in results]
    if not parts:
        return ["The part `workers` is not measured."]
    rows = []
    for part in parts:
        sale, (two, one) = Sale(**part["settings"][OURS]), part["runs"].values()
        load = f"at {sale.rate:,} requests/s" if sale.rate else "saturated"
        costs = (cell(map(at("nodes_us"), own)) for own in (two, one))
        rows.append([load, *costs, f"{ratio(two, one, 'nodes_us'):.2f}"])
    setup = f"{scenario(sale)} {count(parts[-1]['pairs'], 'pair')} of {sale.seconds} s."
    return [setup, table(["the node's µs", "two workers", "one worker", "ratio"], rows)]


def search(part: Any) -> list[str]:
    passed, failed = bounds(part["runs"][OURS])
    highest, lowest = (f"{rate:,} requests/s" if 0 < rate < math.inf else "no rate" for rate in (passed, failed))
    return [f"Probes of {part['settings']['seconds']} s passed at {highest}, and failed at {lowest}."]


def floor(part: Any) -> list[str]:
    sync, round_trip = (median(map(at(name), part["runs"]["machine"])) for name in ("sync_ms", "round_trip_ms"))
    return [
        f"This machine syncs a block in {sync:.2f} ms, and needs {round_trip:.3f} ms for a round trip on loopback. "
        f"A replicated write needs at least one sync and two round trips: {sync + 2 * round_trip:.2f} ms."
    ]


def peaks(points: Points) -> Points:
    """Thins a series out without hiding its spikes."""
    step = max(1, math.ceil(len(points) / CHART_POINTS_MAX))
    return [max(points[start : start + step], key=lambda point: point[1]) for start in range(0, len(points), step)]


def chart(run: Any) -> str:
    windows = list(zip(accumulate(window["seconds"] for window in run["windows"]), run["windows"], strict=True))
    series = {
        ("Latency, ms", "p99 of the worst quarter second"): [(end, one["latency"]["p99_ms"]) for end, one in windows],
        ("SQL lag, ms", "slowest partition"): [
            (end, one["sql_lag_ms"]) for end, one in windows if one["sql_lag_ms"] is not None
        ],
        ("Memory, MB", "largest node"): run["memory_mb"],
    }
    return column([timeline(title, {name: peaks(points)}) for (title, name), points in series.items() if points])


def confirm(part: Any) -> list[str]:
    run = slowest_run(part)
    picture = f"![Latency, SQL lag and memory during the run with the highest p99](../pictures/{CHART.name})"
    heap = ", ".join(f"{run['heap_mb'][name]:,.0f} MB of {title}" for name, title in HEAP_PARTS.items())
    memory = f"{memory_text(run)}\nAt the end, the node had {heap}."
    runs = "\n".join(f"* {confirmation_text(one)}" for one in part["runs"][OURS])
    return [runs, scenario(Sale(**part["settings"][OURS])), picture, memory]


def confirm_open(part: Any) -> list[str]:
    return [confirmation_text(part["runs"][OURS][0]), scenario(Sale(**part["settings"][OURS]))]


def saturated(part: Any) -> list[str]:
    rows = [
        [NAMES[side], *(cell(map(at(f"{kind}.{name}"), own)) for kind in KINDS for name in SATURATED_FIGURES)]
        for side, own in part["runs"].items()
    ]
    return [rounds(part, part["pairs"]), table(["", "holds/s", "µs", "bids/s", "µs"], rows)]


def same_sale(part: Any) -> list[str]:
    [run] = part["runs"][OURS]
    columns = {"hold": ("requests_per_s", "p99_ms", "servers_us"), "sale": ("p50_ms", "p99_ms", "servers_us")}
    rows = [
        [peer, *(", ".join(f"{run[work]['ratios'][peer][name]:.2f}" for name in columns[work]) for work in columns)]
        for peer in run["hold"]["ratios"]
    ]
    if "TARANTOOL" not in part["settings"]["versions"]:
        rows.append(["Tarantool", "not measured", "not measured"])
    header = ["ratios", "saturated holds: rate, p99, processor time", "5,000 requests/s: p50, p99, processor time"]
    return [rounds(part, part["settings"]["pairs"]), table(header, rows)]


def spaces(part: Any) -> list[str]:
    [run] = part["runs"][OURS]
    sides = list(next(iter(run.values())))
    rows = [
        [title, *(cell(map(at("requests_per_s"), runs[side])) if side in runs else "" for side in sides)]
        for title, runs in run.items()
    ]
    return [rounds(part, part["settings"]["rounds"]), table(["operations/s", *sides], rows)]


def units(part: Any) -> list[str]:
    rows = [[name, cell(values)] for name, values in part["runs"][OURS][0].items()]
    return [rounds(part, part["settings"]["rounds"]), table(["", NAMES[OURS]], rows)]


def peer_ratios(results: Results) -> dict[str, dict[str, float]]:
    groups = {}
    if "saturated" in results:
        runs = dict(results["saturated"]["runs"])
        ours = runs.pop(OURS)
        ratios = {NAMES[side]: ratio(ours, own, "hold.requests_per_s") for side, own in runs.items()}
        groups["Holds, against single commands without a sale's rules"] = ratios
    if "same-sale" in results:
        peers = results["same-sale"]["runs"][OURS][0]["hold"]["ratios"]
        groups["Holds, against the same sale"] = {peer: own["requests_per_s"] for peer, own in peers.items()}
    if "spaces" in results:
        for workload, heading in (("A", "A space, half reads (YCSB A)"), ("C", "A space, only reads (YCSB C)")):
            (_, ours), *peers = results["spaces"]["runs"][OURS][0][f"{workload}, batches of 1"].items()
            groups[heading] = {peer: ratio(ours, own, "requests_per_s") for peer, own in peers}
    return groups


SECTIONS: dict[str, Callable[[Any], list[str]]] = {
    "search": search,
    "search-open": search,
    "confirm": confirm,
    "confirm-open": confirm_open,
    "moderate": lambda part: sales(part, "in one on-sale"),
    "floor": floor,
    "security": lambda part: sales(part, "with them"),
    "saturated": saturated,
    "same-sale": same_sale,
    "spaces": spaces,
    "units": units,
}


def provenance(results: Results) -> str:
    if not results:
        return "No part is measured."
    origin = {name: value for part in results.values() for name, value in part["origin"].items()}
    day = time.strftime("%Y-%m-%d", time.gmtime(max(part["at"] for part in results.values())))
    build = f"Build: `{origin[OURS]['version']}`, profile `{origin[OURS]['profile']}`." if OURS in origin else ""
    return f"Machine: **{origin['machine']}**, on {day}.\n{build}"


def write_page(results: Results) -> None:
    texts = {"provenance": provenance(results), "workers": "\n\n".join(workers(results)), "peers_chart": ""}
    if groups := peer_ratios(results):
        title = "Spacegrid's rate divided by that of each other system"
        PEERS_CHART.write_text(ratio_bars(title, groups))
        texts["peers_chart"] = f"![{title}](../pictures/{PEERS_CHART.name})"
    for name, section in SECTIONS.items():
        blocks = section(results[name]) if name in results else [f"The part `{name}` is not measured."]
        texts[name.replace("-", "_")] = "\n\n".join(blocks)
    if "confirm" in results:
        CHART.write_text(chart(slowest_run(results["confirm"])))
    else:
        CHART.unlink(missing_ok=True)
    PAGE.write_text(Template(Path(__file__).with_name("page.md.in").read_text()).substitute(texts))
