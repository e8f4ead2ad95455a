"""What follows a sale: invoices, payments at the desk, consignors, and reputation."""

from __future__ import annotations

from decimal import Decimal

from ..state import Fields
from ..step import Feature, Step, Subject, euros
from .sales import SALES, a_sale

INVOICES = Feature("invoices", needs=[SALES])


def an_invoice(*states: str) -> Subject:
    def subject(step: Step) -> Fields:
        scene = a_sale("open", "ended")(step)
        pages = step.call(scene["host"], "sale_invoices", sale_id=scene["id"])["invoices"]
        page = step.choose(one for one in pages if one["invoice"]["state"] in states)
        invoice = page["invoice"]
        payer = next((one for one in step.memory.logins if one.user == invoice["buyer"]), scene["staff"])
        return scene | {"page": page, "invoice": invoice, "number": invoice["number"], "payer": payer}

    return subject


def a_consignor(step: Step) -> Fields:
    scene = a_sale("open", "ended")(step)
    return scene | {
        "consignor": step.choose(step.call(scene["host"], "sale_consignors", sale_id=scene["id"])["consignors"])
    }


@INVOICES.call("record_payment", by="staff", subject=an_invoice("open", "paid"), weight=10)
def a_payment_or_its_reversal(step: Step, scene: Fields) -> Fields:
    subject = (scene["id"], "paddle", str(scene["invoice"]["paddle"]))
    earlier = [one.fields for one in step.run.books.bookings if one.subject == subject]
    if earlier and step.chance(0.35):
        reversal = step.choose(earlier) | {"is_reversal": True, "number": scene["number"], "reference": None}
        booked = [one for one in scene["page"].get("payments", []) if one["amount"] == reversal["amount"]]
        if step.chance(0.6) and (booked := [one for one in booked if one["method"] == reversal["method"]]):
            original = step.choose(booked)
            reversal["reverses"] = {"at": original["at"], "by": original["by"]}
        return reversal
    due = Decimal(scene["invoice"]["due"]["amount"])
    amount = step.one_of(10, 10, 10, due) if due > 10 else due or 5
    return {"amount": euros(amount), "method": step.one_of("cash", "cash", "cheque"), "is_refund": not due}


@INVOICES.call("mark_sellers_paid", by="staff", subject=a_consignor, weight=2)
def a_payout(step: Step, scene: Fields) -> Fields:
    consignor = scene["consignor"]
    amount = step.choose(one for one in [Decimal(consignor["due"]["amount"])] if one > 0)
    return {"payouts": [{"code": consignor["code"], "amount": euros(amount)}], "method": "cash", "is_repayment": None}


@INVOICES.call("set_consignors", by="staff", subject=a_consignor, weight=0.5)
def a_consignors_details(step: Step, scene: Fields) -> Fields:
    return {"consignors": [{"code": scene["consignor"]["code"], "details": step.party()}]}


@INVOICES.call("invoice_paddle", by="staff", subject=a_sale("open"), weight=3)
def a_winner(step: Step, scene: Fields) -> Fields:
    lines = step.call(scene["host"], "sale_paddles", sale_id=scene["id"])["paddles"]
    return {"paddle": step.choose(one["paddle"]["paddle"] for one in lines if one.get("uninvoiced"))}


def a_mark(step: Step) -> Fields:
    bidder = step.login("bidder")
    marks = step.call(bidder, "reputation")["marks"]
    return {"marked": bidder} | dict(step.choose(one for one in marks if one["deed"]["kind"] != "paid"))


def an_objection(step: Step) -> Fields:
    return dict(step.choose(step.call(step.run.auditor, "objections")["marks"]))


INVOICES.calls(
    "pay_invoice", "payer", an_invoice("open"), lambda step, _: {"pay_with": step.one_of("provider", "wallet")}, 1.5
)
INVOICES.calls("correct_invoice", "staff", an_invoice("open", "paid"), lambda step, _: {"billing": step.party()}, 2)
INVOICES.calls("credit_invoice", "manager", an_invoice("open", "paid"), weight=0.5)
INVOICES.calls(
    "note_invoice", "staff", an_invoice("paid"), lambda step, _: {step.one_of("is_disputed", "is_handed_over"): True}
)
INVOICES.calls("set_due_date", "staff", an_invoice("open"), lambda step, _: {"due_at": step.time(9 * 86_400)}, 0.5)
INVOICES.calls("use_deposit", "staff", an_invoice("open"), weight=0.5)
INVOICES.calls("issue_statements", "staff", a_consignor, lambda _, scene: {"codes": [scene["consignor"]["code"]]}, 0.4)
INVOICES.calls("object_to_mark", "marked", a_mark, weight=2)
INVOICES.calls("decide_objection", "manager", an_objection)
INVOICES.queries("sale_invoices sale_account sale_consignors", "staff", a_sale("open", "ended"))
INVOICES.queries("invoice", "staff", an_invoice("open", "paid", "credited", "credit_note"))
INVOICES.queries("statement", "staff", lambda step: a_sale("ended")(step) | {"number": 1})
INVOICES.queries("reputation", "bidder")
INVOICES.queries("objections", "manager")
