"""The scenario `check`: both sides follow the same rules, and the check notices a side that does not."""

from __future__ import annotations

import random
import unittest
from contextlib import closing
from typing import Any

from .client import Buyer, Event
from .sale import CheckFailed, Load, sell
from .scenarios import failure, kill_leader
from .side import Side
from .spacegrid import running_spacegrid
from .stack import running_stack
from .tests.rules import Rules
from .variants import WITHOUT_LOCKING, deployed

# Few seats for many buyers, so that requests collide and the event sells out.
CONTENDED = Load(10, rate=3000, seats=5000, paying_percent=50)
SCRIPTED_REQUESTS = 600


def scripted_responses(side: Side) -> list[object]:
    """Fills and fragments a hall with a fixed sequence of requests."""
    choices = random.Random(1)
    event = Event(side.urls[0], [choices.randint(3, 30) for _ in range(30)], max_seats_per_buyer=1000)
    holds: list[Any] = []
    responses: list[object] = []
    with closing(Buyer(event)) as buyer:
        for _ in range(SCRIPTED_REQUESTS):
            if holds and choices.random() < 0.3:
                response = buyer.release(holds.pop(choices.randrange(len(holds))))
            elif (response := buyer.hold(quantity=choices.randint(1, 7)))["code"] == "ok":
                holds.append(response)
            responses.append([response.get(name) for name in ("code", "seats", "total", "released")])
    return responses


def check() -> Any:
    reports, responses = {}, []
    for start in (running_spacegrid, running_stack):
        with start() as side:
            Rules.side = side
            if (
                not unittest.TextTestRunner()
                .run(unittest.defaultTestLoader.loadTestsFromTestCase(Rules))
                .wasSuccessful()
            ):
                raise RuntimeError(f"{side.name} breaks a rule")
            responses.append(scripted_responses(side))
            reports[f"{side.name}, with a kill"] = failure(kill_leader, side, CONTENDED)
    for number, (ours, theirs) in enumerate(zip(*responses, strict=True)):
        if ours != theirs:
            raise RuntimeError(f"request {number}: Spacegrid responds {ours}, the microservices {theirs}")
    with running_stack() as stack, deployed(stack, WITHOUT_LOCKING):
        try:
            sell(stack, CONTENDED)
        except CheckFailed as failed:
            return {**reports, "microservices without `FOR UPDATE SKIP LOCKED`": failed.report}
    raise RuntimeError("the check passed although locking was removed")
