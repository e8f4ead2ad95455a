"""A space with a cache and a queue, and a deployed unit."""

from __future__ import annotations

from pathlib import Path

from ..run import Run, after
from ..state import Exchange, Fields, NotReady
from ..step import Feature, Step
from .basics import remember

SPACE = "things"
COUNTER = Path(__file__).resolve().parents[3] / "testing/modules/counter.wasm"
SPACES = Feature("spaces")


def set_up(run: Run) -> None:
    run.world.site.admin("space", "create", SPACE, "--read=bidder", "--write=bidder", "--take=bidder")
    run.world.site.admin("unit", "deploy", str(COUNTER))


def an_entry(step: Step) -> Fields:
    return {"space": SPACE, "key": f"cache/{step.one_of(1, 2, 3)}"}


def a_job(step: Step) -> Fields:
    return {"space": SPACE, "key": f"job/{step.one_of(1, 2, 3)}", "by": 1}


def a_lease(step: Step) -> Fields:
    lease = step.thing("lease")
    lease.is_over = True
    return lease.details | {"space": SPACE, "worker": lease.owner}


def a_counter(step: Step) -> Fields:
    name = step.one_of("a", "b")
    return {"unit": "counter", "entity": f"counter/counter/{name}", "name": "get"}


def a_counters_route(step: Step) -> Fields:
    return {"unit": "counter", "entity": "counter", "entity_id": step.one_of("a", "b"), "name": "get"}


@SPACES.call("space_write", by="bidder", subject=an_entry, weight=4)
def a_value(step: Step, _: Fields) -> Fields:
    return {"value": {"text": step.text()}, "ttl_ms": step.one_of(None, 2000, 15_000, 300_000)}


@SPACES.call("space_batch", by="bidder", subject=a_job, weight=2)
def a_new_job(step: Step, scene: Fields) -> Fields:
    return {"operations": [{"op": "write", "key": scene["key"], "value": {"tries": 0}}]}


@after("space_take")
def remember_lease(run: Run, exchange: Exchange) -> None:
    if not (entry := exchange.reply["entry"]):
        raise NotReady
    remember(run, exchange, "lease", exchange.label).details = entry


SPACES.calls("space_read", "bidder", an_entry, weight=6)
SPACES.calls("space_delete", "bidder", an_entry, weight=0.5)
SPACES.calls("space_patch", "bidder", a_job, lambda step, _: {"patch": {"note": step.text()}})
SPACES.calls("space_increment", "bidder", a_job, lambda *_: {"field": "tries"})
SPACES.calls("space_touch", "bidder", a_job, lambda step, _: {"ttl_ms": step.one_of(0, 300_000)}, 0.5)
SPACES.calls("space_take", "bidder", a_job, lambda *_: {"prefix": "job/", "lease_ms": 60_000, "create": None}, 3)
SPACES.calls("space_ack space_release space_renew", "worker", a_lease)
SPACES.calls("put_entry patch_entry", "bidder", a_job, lambda *_: {"body": {"tries": 0}}, 0.4)
SPACES.calls("delete_entry get_entry", "bidder", a_job, weight=0.2)
SPACES.queries("space_query space_count describe_space list_entries space_openapi", "bidder", an_entry)
SPACES.queries("space_status space_limits inspect_entries inspect_entry", "admin", an_entry)
SPACES.calls("unit_command", "bidder", a_counter, lambda *_: {"name": "add", "input": {"amount": 2}})
SPACES.calls("command_unit_entity", "bidder", a_counters_route, lambda *_: {"name": "add", "body": {"amount": 1}})
SPACES.queries("unit_query units unit unit_asyncapi unit_openapi", "bidder", a_counter)
SPACES.queries("query_unit_entity", "bidder", a_counters_route)
SPACES.queries("unit_description unit_limits unit_logs unit_requests unit_failed_tasks", "admin", a_counter)
