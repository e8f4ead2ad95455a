"""The support desk."""

from __future__ import annotations

from ..run import Run, after
from ..state import Exchange, Fields
from ..step import Feature, Step
from .basics import remember
from .tickets import an_order

DESK = Feature("desk")


def a_request(step: Step) -> Fields:
    request = step.thing("request")
    return {"request_id": request.id, "client": request.owner, "upto": 1, "request": request}


@after("file_request")
def remember_request(run: Run, exchange: Exchange) -> None:
    remember(run, exchange, "request", exchange.reply["request_id"])


@after("cancel_request")
def end_request(run: Run, exchange: Exchange) -> None:
    exchange.scene["request"].is_over = True


@DESK.call("refund_request", by="manager", subject=an_order("paid"), weight=1.5)
def a_complaint(step: Step, scene: Fields) -> Fields:
    about = {"kind": "order", "id": scene["order_id"], "event_id": scene["event_id"]}
    filed = step.call(scene["holder"], "file_request", subject="Refund", text="Please", about=about)
    return {"request_id": filed["request_id"], "order_id": scene["order_id"]}


def a_webhook(step: Step) -> Fields:
    receiver = step.choose(step.call(step.run.auditor, "webhooks")["receivers"])
    return {
        "receiver": receiver["receiver"],
        "number": step.choose(one["number"] for one in receiver["signals"] if one["stage"] == "given_up"),
    }


@DESK.call("set_receivers", by="manager", weight=0.4)
def a_receiver(step: Step, _: Fields) -> Fields:
    return {"receivers": [{"name": "crm", "url": f"{step.run.world.stripe.url}/no-such-page"}]}


@DESK.call("set_desk", by="manager", weight=0.4)
def the_staff(step: Step, _: Fields) -> Fields:
    return {
        "staff": [
            {"user": step.login(role).user, "role": step.one_of("agent", "lead")} for role in ("manager", "cashier")
        ]
    }


DESK.calls("file_request", "buyer", weight=2)
DESK.calls("write_message mark_read", "client", a_request)
DESK.calls("cancel_request", "client", a_request, weight=0.4)
DESK.calls("write_note assign", "manager", a_request, weight=0.7)
DESK.calls("set_status", "manager", a_request, lambda step, _: {"status": step.one_of("open", "waiting", "solved")})
DESK.calls("be_present", "manager")
DESK.calls("resend_webhook", "manager", a_webhook)
DESK.queries("desk desk_figures desk_requests webhooks", "manager")
DESK.queries("requests archived_requests", "buyer")
DESK.queries("request", "client", a_request)
