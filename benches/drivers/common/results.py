"""A workload's results on all sides, as text and as JSON."""

from __future__ import annotations

import sys
from dataclasses import asdict, dataclass

from layers import Layer
from runs import Work
from tables import COMPARED, Figures, Runs, comparison_text, figures_of, figures_text, layers_text, medians, ratios


@dataclass(frozen=True)
class Result:
    text: str
    document: dict[str, object]


def say(text: str) -> None:
    """Progress, which is no part of the result."""
    print(text, file=sys.stderr, flush=True)


def of_figures(work: Work, found: dict[str, list[Figures]]) -> Result:
    ours, *others = found
    document: dict[str, object] = {
        "medians": {name: medians(own) for name, own in found.items()},
        "ratios": {name: ratios(found[ours], found[name], found[ours][0]) for name in others},
        "runs": found,
    }
    return Result(figures_text(work.title, found), document)


def of_runs(work: Work, runs: Runs, layers: dict[str, Layer] | None) -> Result:
    ours, *others = runs
    middle = {name: medians(figures_of(own)) for name, own in runs.items()}
    document: dict[str, object] = {
        "medians": middle,
        "ratios": {name: ratios(figures_of(runs[ours]), figures_of(runs[name]), COMPARED) for name in others},
        "layers": layers and {name: asdict(layer) for name, layer in layers.items()},
        "runs": {name: [asdict(run) for run in own] for name, own in runs.items()},
    }
    text = comparison_text(work.title, runs)
    if layers:
        text += f"\n\n{layers_text(work.kind, layers, middle[ours]['servers_us'])}"
    return Result(text, document)
