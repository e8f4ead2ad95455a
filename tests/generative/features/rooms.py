"""Waiting rooms, and the limits of buyers' origins."""

from __future__ import annotations

from ..run import Run, after
from ..state import Exchange, Fields
from ..step import Feature, Step
from .tickets import ORGANISER, TICKETS, about, an_event

ROOMS = Feature("rooms", needs=[TICKETS, ORGANISER])


def a_room(step: Step) -> Fields:
    return about(step.thing("event", lambda event: "room" in event.details))


def a_place(step: Step) -> Fields:
    scene = a_room(step)
    return scene | {"visitor": step.pick(scene["event"].details["room"])}


ROOMS.calls(
    "create_waiting_room",
    "host",
    lambda step: about(step.thing("event", lambda it: "room" not in it.details)),
    lambda step, _: {"opens_at": step.time(30) if step.chance(0.4) else None},
    2,
)
ROOMS.calls("join_queue", "buyer", a_room, weight=6)
ROOMS.calls("take_place", "buyer", a_room, weight=2)
ROOMS.calls("queue_place find_place", "visitor", a_place)
ROOMS.calls("leave_queue", "visitor", a_place)
ROOMS.calls("open_waiting_room rate_waiting_room", "host", a_room, weight=0.5)
ROOMS.calls("pause_waiting_room", "host", a_room, weight=0.2)
ROOMS.calls("resume_waiting_room", "host", a_room, weight=1.5)
ROOMS.queries("waiting_room waiting_order queue_marker", "nobody", a_room)


@after("create_waiting_room")
def remember_room(run: Run, exchange: Exchange) -> None:
    exchange.scene["event"].details.setdefault("room", set())


@after("join_queue take_place")
def remember_place(run: Run, exchange: Exchange) -> None:
    exchange.scene["event"].details["room"].add(exchange.actor)


@ROOMS.call("remove_origin", by="host", subject=an_event, weight=0.4)
def an_origin(step: Step, scene: Fields) -> Fields:
    origins = step.call(scene["host"], "event_origins", event_id=scene["id"])["origins"]
    return {"origin_id": step.choose(origins)["origin_id"]}
