"""The measurements. Each function runs once on a newly started side."""

from __future__ import annotations

import time
from collections.abc import Callable
from contextlib import ExitStack, closing
from dataclasses import replace
from typing import Any

from .client import Buyer, Event
from .process_tree import frozen, kill, memory_mib, with_descendants
from .sale import Load, Sale, sell
from .side import Side
from .spacegrid import Spacegrid
from .stack import Stack
from .variants import AT_MOST_SIX_SEATS_PER_HOLD, deployed

# Lets the JIT compiler, the pools and the plan caches reach their steady state.
WARM_UP = Load(3, seats=30_000)
# Large enough not to sell out, which would change the mix of requests.
SATURATED = Load(6, seats=200_000)
STEADY = Load(6, rate=2000, seats=20_000)
SMALL_EVENTS = 100
BURST = Load(5, rate=10_000, seats=50_000, watches_seat_map=True, idle_before_s=5)
FAULT = replace(STEADY, seconds=12)
FAULT_AT_S = 2
DATABASE_AWAY_S = 4
# It is stopped shortly after the change.
DURING_CHANGE = replace(STEADY, seconds=120, seats=50_000)
MILLION_SEATS = replace(STEADY, events=10, seats=100_000)
IDLE_S = 2


def sales(events: int, side: Side) -> Any:
    sell(side, WARM_UP)
    loads = {"steady": STEADY, "saturated": SATURATED}
    return {name: sell(side, replace(load, events=events, seats=load.seats // events)) for name, load in loads.items()}


def burst(side: Side) -> Any:
    sell(side, WARM_UP)
    return sell(side, BURST)


def kill_leader(side: Side, sale: Sale) -> None:
    kill(side.leader(sale.event))


def freeze_databases(side: Side, _: Sale) -> None:
    with frozen(side.components()["PostgreSQL"]):
        time.sleep(DATABASE_AWAY_S)


def crash_order_logic(side: Side, _: Sale) -> None:
    kill(side.order_logic())


def failure(fault: Callable[[Side, Sale], None], side: Side, load: Load = FAULT) -> Any:
    def inject(sale: Sale) -> None:
        time.sleep(FAULT_AT_S)
        fault(side, sale)

    sell(side, WARM_UP)
    return sell(side, load, inject)


def during_sale(side: Side, change: Callable[[], object]) -> Any:
    timing = {}

    def apply(sale: Sale) -> None:
        time.sleep(1)
        start = time.monotonic()
        change()
        timing["change_s"] = time.monotonic() - start
        time.sleep(1)
        sale.stop()

    report = sell(side, DURING_CHANGE, apply)
    return {**report, **timing}


def replace_function(stack: Stack) -> Any:
    def hold_seven() -> Any:
        with closing(Buyer(Event(stack.urls[0], [7]))) as buyer:
            return buyer.hold(quantity=7)["code"]

    before = hold_seven()
    with ExitStack() as undo:
        report = during_sale(stack, lambda: undo.enter_context(deployed(stack, AT_MOST_SIX_SEATS_PER_HOLD)))
        if (before, hold_seven()) != ("ok", "too_many_seats"):
            raise RuntimeError("the new rule did not take effect")
    return report


def replace_unit(grid: Spacegrid) -> Any:
    def deploy(version: int) -> None:
        grid.command("unit", "deploy", f"testing/modules/parking-{version}.wasm", "--webhook", "full=")

    deploy(1)
    return during_sale(grid, lambda: deploy(2))


def rule_change(side: Spacegrid | Stack) -> Any:
    sell(side, WARM_UP)
    in_place = replace_function(side) if isinstance(side, Stack) else replace_unit(side)
    return {"in_place": in_place, "restart": during_sale(side, side.restart_rolling)}


def footprint(side: Side) -> Any:
    def memory() -> dict[str, float]:
        time.sleep(IDLE_S)
        return {name: memory_mib(pids) for name, pids in side.components().items()}

    idle = memory()
    report = sell(side, MILLION_SEATS)
    filled = memory()
    servers = [pid for pids in side.components().values() for pid in pids]
    counts = {"servers": len(servers), "processes": len(list(with_descendants(servers)))}
    start = time.monotonic()
    tickets = side.tickets_by_section("load").total()
    query_ms = 1000 * (time.monotonic() - start)
    if tickets != report["check"]["acknowledged"]:
        raise RuntimeError(f"SQL has {tickets} tickets, but {report['check']['acknowledged']} were acknowledged")
    return {"idle": idle, "filled": filled, "query_ms": query_ms, **counts}
