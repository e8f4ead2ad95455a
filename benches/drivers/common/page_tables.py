"""Markdown tables of runs, for the generated pages of the manual."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from statistics import median
from typing import Any

Figure = Callable[[Any], float]


def number(value: float) -> str:
    return f"{value:,.0f}" if value >= 10 or value == round(value) else f"{value:#.2g}".rstrip(".")


def cell(values: Iterable[float]) -> str:
    """The median and the range."""
    ordered = sorted(values)
    low, middle, high = map(number, (ordered[0], median(ordered), ordered[-1]))
    return middle if low == high else f"{middle} ({low} to {high})"


def table(header: list[str], rows: list[list[str]]) -> str:
    head, *body = (f"| {' | '.join(row)} |" for row in [header, *rows])
    return "\n".join([head, "|" + "---|" * len(header), *body])


def at(path: str) -> Figure:
    def read(value: Any) -> float:
        for key in path.split("."):
            value = value[key]
        return float(value)

    return read
