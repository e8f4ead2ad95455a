"""The comparison for people: plain tables, numbers to the right."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import asdict
from math import inf
from statistics import median

from layers import Layer
from runs import Run

Runs = dict[str, list[Run]]
Figures = dict[str, float]
COMPARED = ("requests_per_s", "p50_ms", "p99_ms", "servers_us")
# Only the largest parts of a layer are listed.
PARTS_MAX = 4
PART_PERCENT_MIN = 0.5


def figures_of(runs: list[Run]) -> list[Figures]:
    return [{name: value for name, value in asdict(run).items() if name != "span"} for run in runs]


def medians(runs: list[Figures]) -> Figures:
    """Of every figure, the run in the middle."""
    return {name: median(run[name] for run in runs) for name in runs[0]}


def ratios(ours: list[Figures], theirs: list[Figures], names: Iterable[str]) -> Figures:
    """Ours by theirs, pair by pair, so that a slow minute of the machine is in both; then the pair in the middle."""
    pairs = list(zip(ours, theirs, strict=True))
    return {name: median(one[name] / other[name] if other[name] else inf for one, other in pairs) for name in names}


def table(header: list[str], rows: list[list[str]], left: tuple[int, ...] = (0,)) -> str:
    """Columns to the right, but for some."""
    widths = [max(map(len, column)) for column in zip(header, *rows, strict=True)]
    lines = []
    for row in [header, *rows]:
        cells = [
            cell.ljust(width) if place in left else cell.rjust(width)
            for place, (cell, width) in enumerate(zip(row, widths, strict=True))
        ]
        lines.append("  ".join(cells).rstrip())
    return "\n".join(lines)


def comparison_text(title: str, runs: Runs) -> str:
    """One kind of work: the medians of each side, then ours beside each of the others."""
    ours, *others = runs
    has_database = any(run.database_us for run in runs[ours])
    header = [f"{title}, medians", "requests/s", "accepted", "p50 ms", "p99 ms", "µs of the servers", "µs of the load"]
    rows = []
    for name, own in runs.items():
        middle = medians(figures_of(own))
        row = [name, f"{middle['requests_per_s']:,.0f}", f"{middle['accepted_percent']:.0f} %"]
        row += [f"{middle['p50_ms']:.2f}", f"{middle['p99_ms']:.1f}"]
        row += [f"{middle['servers_us']:.1f}", f"{middle['loader_us']:.1f} ({middle['loader_percent']:.0f} %)"]
        rows.append(row)
    text = table(header, rows)
    if has_database:
        text += f"\nPostgreSQL beside it: {medians(figures_of(runs[ours]))['database_us']:.1f} µs an operation"
    for name in others:
        ratio = ratios(figures_of(runs[ours]), figures_of(runs[name]), COMPARED)
        text += (
            f"\n{ours} beside {name}: {ratio['requests_per_s']:.2f} times the rate, "
            f"{ratio['p50_ms']:.2f} times the p50, {ratio['p99_ms']:.2f} times the p99, "
            f"{ratio['servers_us']:.2f} times the processor time"
        )
    return text


def figures_text(title: str, found: dict[str, list[Figures]]) -> str:
    """The medians of two sides' figures, and their ratios."""
    ours, theirs = found.values()
    names = list(ours[0])
    lines = {side: medians(own) for side, own in found.items()} | {"times": ratios(ours, theirs, names)}
    rows = [[side, *(f"{figures[name]:,.2f}" for name in names)] for side, figures in lines.items()]
    return table([f"{title}, medians", *names], rows)


def layers_text(kind: str, layers: dict[str, Layer], servers_us: float) -> str:
    """The nodes' processor time per request, by layer; `servers_us` is the total."""
    rows = []
    for name, layer in layers.items():
        told = [f"{part} {percent:.1f}" for part, percent in layer.parts.items() if percent >= PART_PERCENT_MIN]
        parts = ", ".join(told[:PARTS_MAX])
        rows.append([name, f"{layer.percent * servers_us / 100:.1f}", f"{layer.percent:.1f} %", parts])
    return table([f"a {kind}, by layer", "µs", "of all", "most of it, in % of all"], rows, left=(0, 3))
