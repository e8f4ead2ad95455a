"""Events, holds, orders and tickets."""

from __future__ import annotations

import base64
from decimal import Decimal
from typing import Any

from ..requests import filled
from ..run import Run, after
from ..state import Exchange, Fields, LoginKind, NotReady, Thing
from ..step import Feature, Step, Subject, euros
from ..world.clocks import seconds_of
from .basics import remember

DAY_S = 86_400
SEATS = [f"A-{row}-{number}" for row in (1, 2, 3) for number in range(1, 13)]
TICKETS = Feature("tickets")


def about(event: Thing) -> Fields:
    return {"event": event, "event_id": event.id, "id": event.id, "host": event.owner, "entity": event.id}


def an_event(step: Step) -> Fields:
    return about(step.thing("event"))


def a_hold(step: Step) -> Fields:
    hold = step.thing("hold", lambda hold: step.run.clocks.now() < hold.details["until"] or step.chance(0.02))
    assert hold.parent
    return about(hold.parent) | {"hold": hold, "hold_id": hold.id, "holder": hold.owner}


def an_order(*stages: str) -> Subject:
    def subject(step: Step) -> Fields:
        scene = an_event(step)
        listed = step.call(step.run.auditor, "event_orders", event_id=scene["id"])["orders"]
        order = step.choose(one for one in reversed(listed) if one["stage"] in stages and one["seats"])
        buyer = step.pick(one for one in step.memory.logins if one.user == order["buyer"])
        return scene | {"order": order, "order_id": order["order_id"], "holder": buyer}

    return subject


def a_ticket(step: Step) -> Fields:
    holders = {one.owner for one in step.memory.things["order"]} | {step.buyer()}
    holder = step.pick(holders)
    ticket = step.choose(sorted(step.call(holder, "own_tickets")["items"], key=lambda ticket: ticket["seat"]))
    if not (event := step.memory.find("event", ticket["event_id"])):
        raise NotReady
    return about(event) | dict(ticket) | {"holder": holder}


def some_tickets(step: Step, scene: Fields) -> Fields:
    tickets = [one["ticket_id"] for one in scene["order"].get("tickets", []) if "passed_to" not in one]
    return {"tickets": [step.choose(tickets)]} if step.chance(0.8) else {}


@TICKETS.call("create_event", by="host", weight=4)
def new_event(step: Step, _: Fields) -> Fields:
    step.limit("event", 2)
    rows = [{"name": str(row), "seats": 12} for row in (1, 2, 3)]
    sections = [{"name": "A", "price": step.one_of("20.00", "35.50"), "rows": rows}]
    times = {"on_sale_at": step.time(step.one_of(-60, -60, -60, 60)), "starts_at": step.time(step.one_of(3, 9) * DAY_S)}
    offers = {
        "codes": [{"code": "FRIENDS", "off": {"percent": 10}, "early": True}],
        "billing": {"issuer": step.party()},
    }
    return {"sections": sections} | times | offers


@after("create_event add_date")
def remember_event(run: Run, exchange: Exchange) -> None:
    remember(run, exchange, "event", exchange.reply["event_id"])


@TICKETS.call("hold_seats", by="buyer", subject=an_event, weight=9)
def some_seats(step: Step, scene: Fields) -> Fields:
    wish: Fields = {"seats": [step.choose(SEATS)]} if step.chance(0.2) else {"quantity": step.one_of(1, 2, 3)}
    if (visitors := scene["event"].details.get("room")) is not None and step.chance(0.95):
        scene["caller"] = step.pick(visitors)
        wish["pass"] = step.choose(
            filter(None, [step.call(scene["caller"], "queue_place", id=scene["id"]).get("pass")])
        )
    return wish | {"code": "FRIENDS" if step.chance(0.1) else None, "apart": None}


@after("hold_seats leave_seats")
def remember_hold(run: Run, exchange: Exchange) -> None:
    if "hold_id" in exchange.reply:
        hold = remember(run, exchange, "hold", exchange.reply["hold_id"], exchange.scene["event"])
        hold.details = {"seats": exchange.reply.get("seats", []), "until": seconds_of(exchange.reply["expires_at"])}


@after("check_out release_hold confirm_hold leave_seats")
def end_hold(run: Run, exchange: Exchange) -> None:
    exchange.scene["hold"].is_over = True


@after("check_out")
def remember_order(run: Run, exchange: Exchange) -> None:
    remember(run, exchange, "order", exchange.reply["order_id"], exchange.scene["event"])


@after("own_tickets")
def remember_tickets(run: Run, exchange: Exchange) -> None:
    run.memory.tickets.update({ticket["code"]: ticket for ticket in exchange.reply["items"]})


@after("cancel_event delete_event")
def end_event(run: Run, exchange: Exchange) -> None:
    if event := run.memory.find("event", exchange.fields["event_id"]):
        event.is_over = True


TICKETS.calls("check_out", "holder", a_hold, weight=9)
TICKETS.calls("release_hold choose_prices", "holder", a_hold, weight=0.7)
TICKETS.calls("follow", "holder", a_hold, lambda _, scene: {key: scene[key] for key in ("event_id", "hold_id")}, 0.3)
TICKETS.calls(
    "leave_seats", "holder", a_hold, lambda step, it: {"seats": [step.choose(it["hold"].details["seats"])]}, 0.7
)
TICKETS.calls("confirm_hold", "cashier", a_hold, weight=0.5)
TICKETS.calls("refresh_order", "holder", an_order("open", "opening", "paid"))
TICKETS.calls("return_tickets", "holder", an_order("paid"), some_tickets, weight=2.5)
TICKETS.calls("invoice_order", "holder", an_order("paid"), weight=0.5)
TICKETS.calls("send_tickets retry_refunds", "host", an_order("paid"), weight=0.4)
TICKETS.calls("refund_order", "host", an_order("paid"), lambda step, _: {"money": euros(step.one_of(1, 5))})
TICKETS.calls("transfer_ticket", "holder", a_ticket, lambda step, _: {"to": step.buyer().user})
TICKETS.calls("check_in", "host", a_ticket, lambda _, scene: {"code": scene["code"]}, weight=0.7)
TICKETS.calls(
    "set_returns",
    "host",
    an_event,
    lambda step, _: {"steps": [{"hours_before": 1, "percent": step.one_of(50, 100)}]},
    1.5,
)
TICKETS.calls("cancel_event", "host", an_event, weight=0.15)
TICKETS.queries(
    "event layout overview sale_rules show event_page door_page edit_event_page sale_page", "nobody", an_event
)
TICKETS.queries("seats", "nobody", lambda step: an_event(step) | {"section": "A"})
TICKETS.queries("events shows archived_events", "nobody")
TICKETS.queries("orders own_holds own_tickets archived_orders archived_tickets", "buyer")
TICKETS.queries("event_orders event_figures event_office find_orders event_origins checkout_queue", "host", an_event)
TICKETS.queries("tickets", "manager", an_event)
TICKETS.queries("holders history", "admin", an_event)
TICKETS.queries("hold_prices", "holder", a_hold)
TICKETS.queries("ticket_invoice order_pages", "holder", an_order("paid"))
TICKETS.queries("return_terms ticket_picture ticket_for_calendars ticket_page", "holder", a_ticket)


def a_used_ticket(step: Step) -> Fields:
    used = step.thing("check-in")
    used.is_over = True
    return used.details


@after("check_in")
def remember_check_in(run: Run, exchange: Exchange) -> None:
    if exchange.scene:
        remember(run, exchange, "check-in", exchange.label).details = exchange.scene


TICKETS.calls("undo_check_in", "host", a_used_ticket)

ORGANISER = Feature("organiser", needs=[TICKETS])
ORGANISER.calls("set_payments set_time_zone", "host", an_event, weight=0.5)
ORGANISER.calls(
    "move_event", "host", an_event, lambda step, _: {"starts_at": step.time(step.one_of(4, 12) * DAY_S)}, 0.5
)
ORGANISER.calls("move_ticket", "host", a_ticket, lambda step, _: {"to": step.choose(SEATS[24:])})
ORGANISER.calls(
    "find_event_staff", "host", an_event, lambda step, _: {"who": step.login(kind=LoginKind.ACCOUNT).mail}, 0.3
)
ORGANISER.calls("delete_event", "host", an_event, weight=0.5)
ORGANISER.calls("set_budget", "manager", an_event, weight=0.2)
ORGANISER.calls("set_artist", "host", weight=0.3)
ORGANISER.queries("artists", "nobody")
ORGANISER.queries(
    "artist artist_page", "nobody", lambda step: dict.fromkeys(("artist_id", "id"), step.thing("artist").id)
)


@after("set_artist")
def remember_artist(run: Run, exchange: Exchange) -> None:
    remember(run, exchange, "artist", exchange.reply["artist_id"])


@ORGANISER.call("edit_event", by="host", subject=an_event, weight=3)
def an_edit(step: Step, _: Fields) -> Fields:
    edits: list[Fields] = [
        {"sale": "close"},
        {"sale": "open"},
        {"sale": "open"},
        {"sale": "open", "confirmed_buyers": step.chance(0.2)},
        {"about": filled(step, "AboutEvent")},
        {"staff": [{"user": step.login("cashier").user, "may": ["counter", "orders", "refunds", "doors"]}]},
    ]
    return step.choose(edits)


@ORGANISER.call("add_date", by="host", subject=an_event, weight=0.3)
def another_date(step: Step, _: Fields) -> Fields:
    step.limit("event", 3)
    return {"starts_at": step.time(20 * DAY_S), "on_sale_at": step.time(-1), "draft": False}


@ORGANISER.call("edit_hall", by="host", subject=an_event)
def a_change_of_seats(step: Step, _: Fields) -> Fields:
    use = step.one_of("on_sale", "held_back", "taken_out")
    change = {"section": "A", "row": step.one_of("1", "3"), "seats": [step.one_of("1", "6", "7")], "seat_use": use}
    return {"changes": [change], "buyers": step.one_of("move", "refund")}


@ORGANISER.call("read_plan", by="host", weight=0.2)
def a_plan(_step: Step, _scene: Fields) -> Fields:
    return {"file": upload("section,row,seat,price\nA,1,1,20\nA,1,2,20\n")}


def upload(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


@ORGANISER.call("set_host", by="manager", subject=an_event, weight=0.3)
def another_host(step: Step, scene: Fields) -> Fields:
    scene["heir"] = step.login("host")
    return {"kind": "event", "who": scene["heir"].user}


@after("set_host")
def change_host(run: Run, exchange: Exchange) -> None:
    exchange.scene["event"].owner = exchange.scene["heir"]


COUNTER = Feature("counter", needs=[TICKETS])


@COUNTER.call("sell_at_counter", by="host", subject=an_event, weight=2.5)
def a_sale_at_the_counter(step: Step, _: Fields) -> Fields:
    buyer = step.buyer().user if step.chance(0.8) else None
    return {"way": step.one_of("cash", "terminal"), "wish": {"quantity": step.one_of(1, 2)}, "buyer": buyer}


def a_refund_at_the_counter(step: Step) -> Fields:
    scene = an_event(step)
    orders = step.call(step.run.auditor, "event_orders", event_id=scene["id"])["orders"]
    refunds: list[Any] = [(order, one) for order in orders if "counter" in order for one in order.get("refunds", [])]
    order, refund = step.choose(refunds)
    ids = {"order_id": order["order_id"], "refund_id": refund["refund_id"]}
    return scene | ids | {"order": order, "refund": refund, "amount": Decimal(refund["money"]["amount"])}


@COUNTER.call("settle_refund", by="host", subject=a_refund_at_the_counter, weight=3)
def pay_back_or_reverse(_: Step, scene: Fields) -> Fields:
    return {"is_reversal": scene["refund"]["stage"] == "sent", "method": None}
