"""The figures that have a goal, and whether they meet it."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from itertools import accumulate
from math import inf
from statistics import linear_regression, median
from typing import Any

from grid_servers import IDEMPOTENCY_LIFETIME_S
from page_tables import at
from tables import table

from .stages import stages_table
from .store import OURS, RELEASED, Results

CONFIRMATION_S = 600
# Over a shorter time, single snapshots and changes of event decide the trend of the memory.
TREND_MIN_S = 120
RATE_GOAL_PER_S = 10_000
P50, P99 = "figures.latency.p50_ms", "figures.latency.p99_ms"
HEAP_PARTS = {
    "records": "idempotency records",
    "feeds": "change feeds",
    "other": "tickets, halls, connections and caches",
    "unallocated": "stacks and the allocator's free pages",
}


@dataclass(frozen=True)
class Goal:
    """A bound for the median ratio of this build to another side."""

    title: str
    part: str
    figure: str
    other_side: str
    least: float = 0
    most: float = inf


WORKER_PARTS = ("workers", "workers-steady")
GOALS = [
    *(Goal("µs beside one worker", part, "nodes_us", "one worker", most=1.1) for part in WORKER_PARTS),
    Goal("peak memory, MB", "long-sale", "peak_mb", RELEASED, most=0.75),
    Goal("nodes, µs", "long-sale", "nodes_us", RELEASED, most=0.85),
    Goal("requests/s beside plain", "security", "succeeded_per_s", "plain", least=0.85),
    *(
        Goal(f"{kind}s/s beside Redis", "saturated", f"{kind}.requests_per_s", "everysec", least=1)
        for kind in ("hold", "bid")
    ),
]


def ratio(ours: list[Any], theirs: list[Any], figure: str) -> float:
    """The median of the pairs' ratios."""
    pairs = zip(map(at(figure), ours), map(at(figure), theirs), strict=True)
    return median(one / other if other else inf for one, other in pairs)


def is_cut_short(run: Any) -> bool:
    return bool(run.get("gave_up") or run.get("ran_out_of_seats"))


def goal_row(goal: Goal, results: Results) -> list[str]:
    title, bound = f"{goal.part}: {goal.title}", f"≥ {goal.least}" if goal.least else f"≤ {goal.most}"
    if goal.part not in results:
        return [title, "", "", "", bound, "", "not measured"]
    ours, theirs = (results[goal.part]["runs"][side] for side in (OURS, goal.other_side))
    found = ratio(ours, theirs, goal.figure)
    verdict = "met" if goal.least <= found <= goal.most else "MISSED"
    if any(is_cut_short(run) or run.get("figures", {}).get("failed") for run in ours + theirs):
        verdict = "OPEN: a run ended early or had failed requests"
    medians = [f"{median(map(at(goal.figure), own)):,.1f}" for own in (ours, theirs)]
    return [title, *medians, f"{found:.2f}", bound, str(len(ours)), verdict]


def slowest_run(part: Any) -> Any:
    return max(part["runs"][OURS], key=at(P99))


def confirmation_text(run: Any) -> str:
    figures = run["figures"]
    return (
        f"The grid {'sustained' if run['sustained'] else '**did not sustain**'} "
        f"**{run['succeeded_per_s']:,.0f} successful requests/s** in a run of {figures['seconds'] / 60:.1f} minutes. "
        f"Latency was {at(P50)(run):,.1f} ms at p50 and {at(P99)(run):,.0f} ms at p99, SQL was "
        f"{run['sql_lag']['p99_ms'] / 1000:.2f} s behind at p99, and {figures['failed']:,} requests failed. "
        f"A request cost the nodes {run['nodes_us']:,.0f} µs."
    )


def after_expiry(series: Iterable[tuple[float, float]]) -> list[tuple[float, float]]:
    return [(at_s, value) for at_s, value in series if at_s >= IDEMPOTENCY_LIFETIME_S]


def trend_per_s(series: Iterable[tuple[float, float]]) -> float:
    times, values = zip(*after_expiry(series), strict=True)
    return linear_regression(times, values).slope


def memory_text(run: Any) -> str:
    memory, windows = run["memory_mb"], run["windows"]
    text = (
        f"The largest node went from {memory[0][1]:,.0f} to {memory[-1][1]:,.0f} MB while {run['tickets']:,} tickets "
        f"were sold, which stay in memory. Idempotency records expire after {IDEMPOTENCY_LIFETIME_S // 60} minutes."
    )
    remaining_s = memory[-1][0] - IDEMPOTENCY_LIFETIME_S
    counts = [count for _, count in after_expiry(run["idempotency_records"])]
    if remaining_s < TREND_MIN_S or not counts:
        return f"{text} The run was too short to show the memory's trend after that."
    ends = accumulate(window["seconds"] for window in windows)
    tickets_per_s = trend_per_s(zip(ends, (window["tickets"] for window in windows), strict=True))
    mb_per_s = trend_per_s(memory)
    per_ticket = f", or {1e6 * mb_per_s / tickets_per_s:+,.0f} bytes per ticket sold" if tickets_per_s else ""
    return (
        f"{text}\nIn the {remaining_s / 60:.1f} minutes after that, the memory's linear trend was "
        f"{60 * mb_per_s:+,.1f} MB a minute{per_ticket}. A node's records went from {counts[0]:,.0f} to "
        f"{counts[-1]:,.0f} in that time, with a peak of {max(counts):,.0f}."
    )


def heap_cell(runs: list[Any], name: str) -> str:
    """Older builds report only some parts."""
    return f"{median(run['heap_mb'][name] for run in runs):,.0f}" if name in runs[0]["heap_mb"] else ""


def heap_table(runs: dict[str, list[Any]]) -> str:
    rows = [[title, *(heap_cell(runs[side], name) for side in (OURS, RELEASED))] for name, title in HEAP_PARTS.items()]
    return table(["MB at the end of `long-sale`", "this build", "other"], rows)


def goals_text(results: Results) -> str:
    header = ["figure", "this build", "other", "ratio", "goal", "pairs", ""]
    lines = [table(header, [goal_row(goal, results) for goal in GOALS], left=(0, 6))]
    if "stages" in results:
        lines.append(stages_table(results["stages"]["runs"][OURS]))
    if "long-sale" in results:
        lines.append(heap_table(results["long-sale"]["runs"]))
    if "confirm" in results:
        run, sale = slowest_run(results["confirm"]), results["confirm"]["settings"][OURS]
        runs = results["confirm"]["runs"][OURS]
        is_held = all(one["sustained"] and one["succeeded_per_s"] >= RATE_GOAL_PER_S for one in runs)
        verdict = "met" if is_held and sale["seconds"] >= CONFIRMATION_S else "MISSED"
        lines += [confirmation_text(run), memory_text(run), f"ten minutes at {RATE_GOAL_PER_S:,} requests/s: {verdict}"]
    else:
        lines.append("confirm: not measured")
    return "\n".join(lines).replace("**", "")
