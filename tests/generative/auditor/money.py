"""Money at the providers and in the tills."""

from __future__ import annotations

from collections import Counter
from collections.abc import Set
from decimal import Decimal
from typing import Any

from ..run import Run, after
from ..state import LEVEL_PERSONS, Booking, Exchange

TILL_CALLS = {"sell_at_counter", "settle_refund", "record_payment", "record_withdrawal", "mark_sellers_paid"}
REFUND_CALLS = "return_tickets refund_order refund_request"
RESTORES = ("second restore", "restore with losses")


def amount_of(money: Any) -> Decimal:
    return Decimal(money["amount"])


def all_orders(run: Run, event_id: str) -> list[Any]:
    orders: list[Any] = []
    page = {"next": None}
    while "next" in page:
        cursor = {"before": page["next"]} if orders else {}
        exchange = run.attempt(run.auditor, "event_orders", event_id=event_id, **cursor)
        if not exchange.is_ok:
            break
        page = exchange.reply
        orders += exchange.reply["orders"]
    return orders


@after(REFUND_CALLS)
def note_refund(run: Run, exchange: Exchange) -> None:
    """A request that is repeated after a restore has the label of the lost one, and so counts once."""
    fields, order = exchange.fields, exchange.scene["order"]
    named = [one for one in order.get("tickets", []) if one["ticket_id"] in fields.get("tickets", [])]
    value = sum((amount_of(one["price"]) for one in named), Decimal()) or amount_of(order["total"])
    run.memory.claims[fields["order_id"]][exchange.label] = amount_of(fields["money"]) if "money" in fields else value


@after("withdraw")
def note_withdrawal(run: Run, exchange: Exchange) -> None:
    run.memory.claims[exchange.actor.user][exchange.label] = amount_of(exchange.fields["money"])


def paid_at_stripe(run: Run) -> list[Any]:
    with run.world.stripe.lock:
        return [one for one in run.world.stripe.book() if one["state"] == "paid"]


def check_providers(run: Run) -> None:
    claims, unsure, payments = run.memory.claims, run.books.unsure, paid_at_stripe(run)
    for event in run.memory.things["event"]:
        orders = {one["order_id"]: one for one in all_orders(run, event.id)}
        # The grid refunds these by itself.
        has_automatic_refunds = (
            event.is_over or event.details.get("has lost seats") or {"cancel_event", "edit_hall"} & unsure
        )
        for payment in (one for one in payments if one["entity"] == event.id):
            order, paid = orders.get(payment["payment_id"]), Decimal(payment["amount"])
            refunded = sum(Decimal(one["amount"]) for one in payment["refunds"])
            has_bought = order is not None and order["stage"] == "paid"
            is_known = has_bought and not has_automatic_refunds and not unsure.intersection(REFUND_CALLS.split())
            # After a restore, an order can be paid on two pages. The second payment goes back.
            is_known &= sum(one["payment_id"] == payment["payment_id"] for one in payments) == 1
            owed = min(paid, sum(claims[payment["payment_id"]].values())) if is_known else paid
            if refunded > owed:
                run.fail("no refund exceeds what is owed", f"{payment} is owed {owed}; its order is {order}", *RESTORES)
            is_open = order and any(one["stage"] != "sent" for one in order.get("refunds", []))
            if not (has_bought or is_open or refunded == paid or payment["payment_id"] in run.memory.listed_payments):
                run.fail(
                    "whoever paid has tickets or a refund", f"{payment} has the order {order}", *RESTORES, "wrong clock"
                )
    for user in {one.user for one in run.memory.logins} if "withdraw" not in unsure else ():
        paid_out, owed = sum(run.world.bank.amounts(kind="payout", entity=user)), sum(claims[user].values())
        if paid_out > owed:
            run.fail("no payout exceeds what is owed", f"{user} withdrew {owed}, and got {paid_out}", *RESTORES)


@after("edit_hall")
def note_lost_seats(run: Run, exchange: Exchange) -> None:
    exchange.scene["event"].details["has lost seats"] = True


def book(run: Run, exchange: Exchange, subject: tuple[str, ...], amount: Decimal, lots: Set[int] = frozenset()) -> None:
    """A reversal removes the mistaken booking from its cashier's book, whoever reverses it."""
    fields, cashier, bookings = exchange.fields, exchange.actor.user, run.books.bookings
    if not fields.get("is_reversal"):
        bookings.append(Booking(subject, cashier, fields.get("method", ""), amount, fields, lots))
        return
    equal = [one for one in bookings if (one.subject, one.amount) == (subject, amount)]
    equal = [one for one in equal if not lots or one.lots & lots]
    equal = [one for one in equal if one.method == fields.get("method")] or equal
    cashier = fields["reverses"]["by"] if "reverses" in fields else cashier
    equal = [one for one in equal if one.cashier == cashier] or equal
    # Below that level, the tills of a sale guess the booking.
    is_exact = run.has_level(LEVEL_PERSONS)
    if len({one.cashier for one in equal}) == 1 and is_exact:
        bookings.remove(equal[-1])
    else:
        run.books.unsure.add(exchange.call.name)


@after("sell_at_counter")
def book_counter_sale(run: Run, exchange: Exchange) -> None:
    if order := exchange.reply.get("order"):
        book(run, exchange, (order["order_id"],), amount_of(order["total"]))


@after("settle_refund")
def book_refund(run: Run, exchange: Exchange) -> None:
    """A request that is repeated after a restore can find its refund settled, and then books nothing."""
    subject = (exchange.fields["refund_id"],)
    if exchange.fields.get("is_reversal") or all(one.subject != subject for one in run.books.bookings):
        book(run, exchange, subject, -exchange.scene["amount"])


def may_have_carried_money(page: Any) -> bool:
    """Whether the invoice has more than its own recorded payments, as it has after a refund was set off against it."""
    received = sum(amount_of(page["invoice"][name]) for name in ("prepaid", "refund_due") if name in page["invoice"])
    return received > sum(amount_of(one["amount"]) for one in page.get("payments", []))


@after("record_payment")
def book_payment(run: Run, exchange: Exchange) -> None:
    fields, invoice = exchange.fields, exchange.scene["invoice"]
    is_unnamed_reversal = fields.get("is_reversal") and not fields.get("is_refund") and "reverses" not in fields
    if is_unnamed_reversal and may_have_carried_money(exchange.scene["page"]):
        # The grid may then choose a payment on another of the paddle's invoices.
        run.books.unsure.add(exchange.call.name)
        return
    # A correction gives the invoice another number, so its lots tell it from the paddle's other invoices.
    subject, lots = (fields["sale_id"], "paddle", str(invoice["paddle"])), {line["lot"] for line in invoice["lines"]}
    book(run, exchange, subject, amount_of(fields["amount"]) * (-1 if fields.get("is_refund") else 1), lots)


@after("record_withdrawal")
def book_withdrawal(run: Run, exchange: Exchange) -> None:
    book(run, exchange, (exchange.fields["user"],), -amount_of(exchange.fields["money"]))


@after("mark_sellers_paid")
def book_payouts(run: Run, exchange: Exchange) -> None:
    for payout in exchange.fields["payouts"]:
        book(run, exchange, (exchange.fields["sale_id"], payout["code"]), -amount_of(payout["amount"]))


def check_tills(run: Run) -> None:
    if TILL_CALLS & run.books.unsure:
        return
    cents: Counter[str] = Counter()
    for booking in run.books.bookings:
        cents[booking.cashier] += int(100 * booking.amount)
    rows = run.sql("SELECT cashier, (100 * sum(net))::bigint FROM report_tills GROUP BY cashier")
    reported = {cashier: int(net) for cashier, net in rows if int(net)}
    if reported != (counted := {cashier: net for cashier, net in cents.items() if net}):
        run.fail("each till equals its cash book", f"the cents are {counted}, and SQL has {reported}")
