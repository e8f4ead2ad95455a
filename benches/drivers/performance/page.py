"""Fills the template `page.md.in` with the stored results."""

from __future__ import annotations

import math
import time
from collections.abc import Callable
from functools import partial
from itertools import accumulate
from pathlib import Path
from string import Template
from typing import Any

from grid_servers import NODES
from microservices.charts import Points, column, timeline
from page_tables import at, cell, table

from .goals import BASELINE, P50, P99, confirmation_text, is_cut_short, memory_text, ratio
from .parts import OPEN_SEARCHES, SEARCHES, bounds
from .sale import Sale
from .stages import stages_table
from .store import BEFORE, DIST, OURS, RELEASED, Results

PAGE = Path("docs/reference/performance.md")
CHART = Path("docs/pictures/performance-sustained.svg")
CHART_POINTS_MAX = 150
NAMES = {
    OURS: "this build",
    BEFORE: BASELINE,
    RELEASED: "d99df7a",
    DIST: "the `dist` build",
    "plain": "without tokens, TLS and quotas",
    "one worker": "with one worker",
    "everysec": "Redis, synced each second",
    "always": "Redis, synced on two servers",
}
PEERS = {"REDIS": "Redis", "TARANTOOL": "Tarantool", "BUN": "Bun", "ETCD": "etcd"}
SALE_FIGURES = {
    "successful requests/s": "succeeded_per_s",
    "p50, ms": P50,
    "p99, ms": P99,
    "nodes, µs": "nodes_us",
    "the nodes' context switches": "switches",
    "load generator, µs": "own_cpu_us_per_request",
}
SQL_FIGURES = {
    "SQL lag at p99, ms": "sql_lag.p99_ms",
    "pump and PostgreSQL, µs": "sql.total_us",
    "the pump alone, µs": "sql.pump_us",
    "PostgreSQL's WAL, bytes": "sql.wal_bytes",
    "rows that the pump counts": "sql.rows",
}
LONG_SALE_FIGURES = {
    "nodes, µs": "nodes_us",
    "peak of the largest node, MB": "peak_mb",
    "at the end: idempotency records": "heap_mb.records",
    "change feeds": "heap_mb.feeds",
    "tickets, halls, connections and caches": "heap_mb.other",
    "stacks and the allocator's free pages": "heap_mb.unallocated",
}


def count(number: int, noun: str) -> str:
    return f"{number:,} {noun}{'' if number == 1 else 's'}"


def scenario(sale: Sale) -> str:
    turnover = f"a new buyer connects after {count(sale.purchases, 'purchase')}" if sale.purchases else "all stay open"
    words = [f"{count(sale.events, 'on-sale')} at a time", f"{sale.connections:,} connections ({turnover})"]
    words += [count(sale.watchers, "seat-map watcher"), f"{sale.paying} % of holds bought"]
    words += [count(sale.nodes, "node")] if sale.nodes != NODES else []
    words += [count(sale.workers, "worker thread")] if sale.workers else []
    words += ["PostgreSQL" if sale.database else "no database"]
    words += ["tokens, TLS and quotas" if sale.secure else "**no** tokens, TLS or quotas"]
    return f"Setup: {', '.join(words)}.{' All tickets were read back.' if sale.check else ''}"


def rounds(part: Any, number: int) -> str:
    settings = part["settings"]
    words = [f"{count(number, 'round')} of {settings['seconds']} s"]
    words += [f"{settings['connections']:,} connections"] if "connections" in settings else []
    words += [f"{PEERS[name]} {version}" for name, version in settings.get("versions", {}).items()]
    return f"Setup: {', '.join(words)}."


def comparison(runs: dict[str, list[Any]], figures: dict[str, str], *further_rows: list[str]) -> str:
    ours, theirs = runs.values()
    rows = [
        [title, *(cell(map(at(path), own)) for own in (ours, theirs)), f"{ratio(ours, theirs, path):.2f}"]
        for title, path in figures.items()
    ]
    return table(["", *(NAMES[side] for side in runs), "ratio"], [*rows, *further_rows])


def sales(part: Any, figures: dict[str, str] | None = None) -> list[str]:
    sale, runs, rows = Sale(**part["settings"][OURS]), part["runs"], []
    totals = {"failed requests in all": at("figures.failed"), "runs that ended early": is_cut_short}
    for title, figure in totals.items():
        if any(sums := [sum(map(figure, own)) for own in runs.values()]):
            rows.append([title, *(f"{total:,.0f}" for total in sums), ""])
    if sale.rate:
        rows.append(["offered requests/s", *(f"{part['settings'][side]['rate']:,}" for side in runs), ""])
    if sale.rate and sale.database:
        passed = [f"{sum(run['sustained'] for run in own)} of {len(own)}" for own in runs.values()]
        rows.append(["runs that sustained the rate", *passed, ""])
    figures = figures or SALE_FIGURES | (SQL_FIGURES if sale.database else {})
    return [f"{scenario(sale)} {count(part['pairs'], 'pair')} of {sale.seconds} s.", comparison(runs, figures, *rows)]


def search(side: str, part: Any) -> list[str]:
    passed, failed = bounds(part["runs"][side])
    highest, lowest = (f"{rate:,} requests/s" if 0 < rate < math.inf else "no rate" for rate in (passed, failed))
    return [f"In probes of {part['settings']['seconds']} s, {NAMES[side]} passed at {highest} and failed at {lowest}."]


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
    [run] = part["runs"][OURS]
    picture = f"![Latency, SQL lag and memory during the run](../pictures/{CHART.name})"
    return [confirmation_text(run), scenario(Sale(**part["settings"][OURS])), picture, memory_text(run)]


def confirm_open(part: Any) -> list[str]:
    return [confirmation_text(part["runs"][OURS][0]), scenario(Sale(**part["settings"][OURS]))]


def saturated(build: str, part: Any) -> list[str]:
    ours, rows = part["runs"][build], []
    for side, own in ({build: ours} | part["runs"]).items():
        row = [NAMES[side]]
        for kind in ("hold", "bid"):
            rate = f"{kind}.requests_per_s"
            row += [cell(map(at(rate), own)), "" if side == build else f"**{ratio(ours, own, rate):.2f}**"]
            row += [cell(map(at(f"{kind}.servers_us"), own))]
        rows.append(row)
    header = [f"profile `{part['origin'][build]['profile']}`", "holds/s", "ratio", "µs", "bids/s", "ratio", "µs"]
    return [rounds(part, part["pairs"]), table(header, rows)]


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


def http(part: Any) -> list[str]:
    runs = {side: [{name: run[name][0] for name in run} for run in own] for side, own in part["runs"].items()}
    return [rounds(part, part["pairs"]), comparison(runs, {name: name for name in runs[OURS][0]})]


def units(part: Any) -> list[str]:
    rows = [[name, cell(values)] for name, values in part["runs"][OURS][0].items()]
    return [rounds(part, part["settings"]["rounds"]), table(["", NAMES[OURS]], rows)]


def stages(part: Any) -> list[str]:
    sale = Sale(**part["settings"])
    return [f"{scenario(sale)} {count(part['pairs'], 'run')} of {sale.seconds} s.", stages_table(part["runs"][OURS])]


SECTIONS: dict[str, Callable[[Any], list[str]]] = {
    **{name: partial(search, side) for names in (SEARCHES, OPEN_SEARCHES) for side, name in names.items()},
    "confirm": confirm,
    "long-sale": partial(sales, figures=LONG_SALE_FIGURES),
    "confirm-open": confirm_open,
    **dict.fromkeys(("sustained", "one-sale", "hundred-sales", "security"), sales),
    "workers": sales,
    "workers-steady": sales,
    "stages": stages,
    "saturated": partial(saturated, OURS),
    "dist": partial(saturated, DIST),
    "same-sale": same_sale,
    "spaces": spaces,
    "http": http,
    "units": units,
}


def provenance(results: Results) -> str:
    if not results:
        return "No part is measured."
    origin = {name: value for part in results.values() for name, value in part["origin"].items()}
    day = time.strftime("%Y-%m-%d", time.gmtime(max(part["at"] for part in results.values())))
    builds = [
        f"{NAMES[side]} (profile `{origin[side]['profile']}`, SHA-256 `{origin[side]['sha256'][:12]}`)"
        for side in (OURS, BEFORE, RELEASED, DIST)
        if side in origin
    ]
    return f"Machine: **{origin['machine']}**, on {day}.\nBinaries: {', '.join(builds)}."


def write_page(results: Results) -> None:
    texts = {"provenance": provenance(results), "baseline": BASELINE}
    for name, section in SECTIONS.items():
        blocks = section(results[name]) if name in results else [f"The part `{name}` is not measured."]
        texts[name.replace("-", "_")] = "\n\n".join(blocks)
    if "confirm" in results:
        CHART.write_text(chart(results["confirm"]["runs"][OURS][0]))
    else:
        CHART.unlink(missing_ok=True)
    PAGE.write_text(Template(Path(__file__).with_name("page.md.in").read_text()).substitute(texts))
