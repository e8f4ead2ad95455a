"""The scenario `tuning`: the microservices from a first draft to their tuned settings, one step at a time."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from .sale import sell
from .scenarios import SATURATED, STEADY, WARM_UP
from .side import Side
from .stack import TUNED, Tuning

FIRST_DRAFT = Tuning(
    batch_requests_max=1,
    batches_in_flight=128,
    batch_interval_ms=0,
    pool_connections=32,
    prepares_statements=False,
    indexes_unsold_seats=False,
    publishes_on_commit=False,
    background_interval_ms=0,
)
# The settings that each step changes to their tuned values.
STEPS = {
    "a transaction per request, large pools, a polled outbox": [],
    "a partial index of unsold seats": ["indexes_unsold_seats"],
    "small pools": ["pool_connections"],
    "prepared statements with fixed plans": ["prepares_statements"],
    "batches of requests": ["batch_requests_max", "batches_in_flight"],
    "publishing on commit": ["publishes_on_commit"],
    "spaced batches, merged background work": ["batch_interval_ms", "background_interval_ms"],
}
# The first draft cannot sustain the rate of the other scenarios.
LIGHT = replace(STEADY, seconds=4, rate=500)


def settings() -> dict[str, Tuning]:
    found, current = {}, FIRST_DRAFT
    for step, names in STEPS.items():
        found[step] = current = replace(current, **{name: getattr(TUNED, name) for name in names})
    return found


def measure(side: Side) -> Any:
    sell(side, WARM_UP)
    return {"light": sell(side, LIGHT), "saturated": sell(side, SATURATED)}
