"""Turns a scenario's runs into its table and chart."""

from __future__ import annotations

from dataclasses import dataclass
from functools import partial
from typing import Any

from page_tables import Figure, at, cell, number, table

from .charts import Points, stacked_bars, timeline
from .code_size import PARTS, lines_of
from .scenarios import BURST, FAULT, FAULT_AT_S, SATURATED, STEADY
from .tuning import LIGHT

# The results of each side, or of each tuning step.
Runs = dict[str, list[Any]]


@dataclass(frozen=True)
class Section:
    table: str
    chart_title: str = ""
    chart: str = ""


def rows_of(runs: Runs, figures: dict[str, Figure]) -> list[list[str]]:
    return [[label, *(cell(map(figure, own)) for own in runs.values())] for label, figure in figures.items()]


def part(runs: Runs, name: str) -> Runs:
    return {side: [run[name] for run in own] for side, own in runs.items()}


def latency(kind: str, statistic: str) -> Figure:
    return at(f"figures.latency_by_kind.{kind}.{statistic}_ms")


def per_request_us(run: Any, component: str | None = None) -> float:
    used = run["processor_s"]
    return float(1e6 * (used[component] if component else sum(used.values())) / run["figures"]["requests"])


def parts_us(run: Any) -> dict[str, float]:
    return {component: per_request_us(run, component) for component in run["processor_s"]}


def median_run(runs: list[Any], figure: Figure) -> Any:
    return sorted(runs, key=figure)[len(runs) // 2]


def per_purchase_ms(run: Any) -> float:
    return float(1e3 * sum(run["processor_s"].values()) / run["figures"]["succeeded"]["confirm"])


RATE = at("figures.requests_per_s")
ERRORS = {"retries": at("figures.retries"), "failed requests": at("figures.failed")}


def sales(runs: Runs) -> Section:
    saturated, steady, rate = part(runs, "saturated"), part(runs, "steady"), f"{STEADY.rate:,}/s"
    processor: dict[str, Figure] = {
        "processor µs per request": per_request_us,
        "of which in Rust or JavaScript": partial(per_request_us, component="application"),
        "processor ms per purchase": per_purchase_ms,
    }
    rates = {
        f"**saturated for {SATURATED.seconds} s:** requests/s": RATE,
        "background work afterwards, s": at("catch_up_s"),
    }
    latencies = {
        f"**at {rate}:** hold p50, ms": latency("hold", "p50"),
        "hold p99, ms": latency("hold", "p99"),
        "purchase p50, ms": latency("confirm", "p50"),
        "purchase p99, ms": latency("confirm", "p99"),
    }
    bars = {
        f"{side}, {load}": parts_us(median_run(own, per_request_us))
        for load, sides in (("saturated", saturated), (rate, steady))
        for side, own in sides.items()
    }
    title = "Processor time per request, µs"
    rows = rows_of(saturated, rates | processor) + rows_of(steady, latencies | processor)
    rows += rows_of(
        runs, {"failed requests in both": lambda run: sum(sale["figures"]["failed"] for sale in run.values())}
    )
    return Section(table(["", *runs], rows), title, stacked_bars(title, bars))


def successes(runs: list[Any]) -> Points:
    run = median_run(runs, at("figures.latency.max_ms"))
    points, elapsed = [], 0.0
    for window in run["windows"]:
        if window["seconds"]:
            rate = window["succeeded"] / window["seconds"]
            points += [(elapsed, rate), (elapsed + window["seconds"], rate)]
            elapsed += window["seconds"]
    return points


def over_time(subject: str, runs: Runs, figures: dict[str, Figure]) -> Section:
    title = f"Successful requests per second: {subject}"
    chart = timeline(title, {side: successes(own) for side, own in runs.items()})
    return Section(table([subject, *runs], rows_of(runs, figures | ERRORS)), title, chart)


def burst(runs: Runs) -> Section:
    figures = {
        "p50, ms": at("figures.latency.p50_ms"),
        "p99, ms": at("figures.latency.p99_ms"),
        "last response after, s": at("figures.seconds"),
        "age of the seat map p50, ms": at("seat_map_age.p50_ms"),
        "age of the seat map p99, ms": at("seat_map_age.p99_ms"),
    }
    return over_time(f"{BURST.rate:,} requests/s for {BURST.seconds} s", runs, figures)


def failure(fault: str, runs: Runs) -> Section:
    figures = {
        "longest time without a success, ms": at("figures.longest_gap_ms"),
        "slowest purchase, ms": latency("confirm", "max"),
        "connections lost": at("figures.disconnects"),
    }
    return over_time(f"{fault} at {FAULT_AT_S} s, under {FAULT.rate:,} requests/s", runs, figures)


def rule_change(runs: Runs) -> Section:
    rows = []
    for name, label in (("in_place", "a unit or a stored function"), ("restart", "a rolling restart")):
        figures = {
            f"**{label}:** duration, s": at("change_s"),
            "slowest response, ms": at("figures.latency.max_ms"),
            "connections moved": at("figures.goodbyes"),
        }
        rows += rows_of(part(runs, name), figures | ERRORS)
    return Section(table([f"under {STEADY.rate:,} requests/s", *runs], rows))


def footprint(runs: Runs) -> Section:
    figures: dict[str, Figure] = {
        "memory when idle, MiB": lambda run: sum(run["idle"].values()),
        "memory with a million seats, MiB": lambda run: sum(run["filled"].values()),
        "of which PostgreSQL": at("filled.PostgreSQL"),
        "servers to operate": at("servers"),
        "processes, with PostgreSQL's children": at("processes"),
        "the ad-hoc query, ms": at("query_ms"),
    }
    code = [[label, *(number(lines_of(patterns)) for patterns in sides)] for label, sides in PARTS.items()]
    return Section(table(["", *runs], rows_of(runs, figures) + code))


def check(reports: dict[str, Any]) -> Section:
    counts = ("acknowledged", "sold_twice", "held_twice", "acknowledged_but_missing")
    rows = [
        [name, *(number(report["check"][count]) for count in counts), "passes" if report["ok"] else "**fails**"]
        for name, report in reports.items()
    ]
    return Section(table(["", "tickets", "sold twice", "held twice", "missing", "check"], rows))


def tuning(runs: Runs) -> Section:
    saturated: dict[str, Figure] = {"saturated requests/s": RATE, "processor µs per request": per_request_us}
    light = {f"at {LIGHT.rate}/s: hold p50, ms": latency("hold", "p50"), "purchase p50, ms": latency("confirm", "p50")}
    columns = [["step", *runs], *rows_of(part(runs, "saturated"), saturated), *rows_of(part(runs, "light"), light)]
    header, *rows = map(list, zip(*columns, strict=True))
    return Section(table(header, rows))
