"""Wallets, exchange rates and gifts."""

from __future__ import annotations

from ..run import Run, after
from ..state import Exchange, Fields, NotReady
from ..step import Feature, Step, euros
from .basics import a_user, remember
from .tickets import a_ticket

WALLETS = Feature("wallets")


def a_balance(step: Step) -> Fields:
    owner = step.buyer()
    wallets = step.call(owner, "wallets")["wallets"]
    if not any(float(one["balance"]["available"]["amount"]) >= 10 for one in wallets) and step.chance(0.95):
        raise NotReady
    return {"owner": owner, "user": owner.user, "money": euros(step.one_of(5, 10)), "sell": euros(5), "buy": "USD"}


def an_open_payment(step: Step) -> Fields:
    owner = step.buyer()
    payments = [one for one in step.call(owner, "wallets")["payments"] if one["stage"] in ("open", "opening")]
    return {"owner": owner, "payment_id": step.choose(payments)["payment_id"]}


def a_quote(step: Step) -> Fields:
    scene = a_balance(step)
    return scene | {"quote_id": step.call(scene["owner"], "quote", sell=scene["sell"], buy="USD")["quote_id"]}


@WALLETS.call("set_rates", by="manager")
def some_rates(step: Step, _: Fields) -> Fields:
    return {"base": "EUR", "date": step.time(0)[:10], "rates": {"USD": step.one_of("1.10", "1.11")}}


@WALLETS.call("offer_gift", by="owner", subject=a_balance, weight=2)
def money_or_a_ticket(step: Step, scene: Fields) -> Fields:
    if step.memory.things["order"] and step.chance(0.6):
        ticket = a_ticket(step)
        scene["caller"] = ticket["holder"]
        return {"ticket": {name: ticket[name] for name in ("event_id", "ticket_id")}}
    return {"money": scene["money"]}


@after("offer_gift")
def remember_gift(run: Run, exchange: Exchange) -> None:
    remember(run, exchange, "gift", exchange.reply["gift_id"]).details = exchange.reply


def a_gift(step: Step) -> Fields:
    gift = step.thing("gift")
    return gift.details | {"gift": gift, "sender": gift.owner}


@after("take_gift withdraw_gift")
def end_gift(run: Run, exchange: Exchange) -> None:
    exchange.scene["gift"].is_over = True


WALLETS.calls("top_up", "buyer", arguments=lambda step, _: {"money": euros(step.one_of(50, 200))}, weight=4)
WALLETS.calls("end_payment", "owner", an_open_payment)
WALLETS.calls("withdraw", "owner", a_balance, weight=3)
WALLETS.calls("transfer", "owner", a_balance, lambda step, _: {"to": step.buyer().user}, weight=2)
WALLETS.calls("quote", "owner", a_balance, weight=0.5)
WALLETS.calls("exchange", "owner", a_quote)
WALLETS.calls("record_withdrawal", "manager", a_balance)
WALLETS.calls("take_gift", "buyer", a_gift, weight=1.5)
WALLETS.calls("withdraw_gift", "sender", a_gift, weight=0.7)
WALLETS.queries("wallets gifts rates", "buyer")
WALLETS.queries("gift", "nobody", a_gift)
WALLETS.calls("find_recipient", "buyer", a_user, lambda _, scene: {"user": scene["user"]}, 0.15)
