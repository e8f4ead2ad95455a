"""One person under several IDs: guests who merge into accounts, and erasures at any moment."""

from __future__ import annotations

from ..requests import make_request
from ..run import Run, after
from ..state import Exchange, Fields, Login, LoginKind, NotReady
from ..step import Feature, Step
from .accounts import ACCOUNTS
from .auctions import AUCTIONS
from .sales import SALES
from .wallets import WALLETS

# An erasure takes some tens of milliseconds.
RACE_DELAYS_S = (0, 0.002, 0.005, 0.01, 0.02, 0.04)
ERASURE = Feature("erasure")
PERSONS = Feature("persons", needs=[ERASURE, ACCOUNTS, AUCTIONS, SALES, WALLETS])


def erased_by(run: Run, exchange: Exchange) -> list[Login]:
    """The login that a successful `forget_person` has erased, and those that were merged into it."""
    if exchange.reply["needs_code"] or exchange.body is not None:
        return []
    user = exchange.fields.get("user", exchange.actor.user)
    named = [one for one in run.memory.logins if one.user == user]
    return named + [one for one in run.memory.logins if one.account in named and one not in named]


@ERASURE.call("forget_person", by="buyer", weight=1.2)
def oneself_or_by_a_manager(step: Step, scene: Fields) -> Fields:
    if step.chance(0.75):
        return {}
    user, scene["caller"] = scene["caller"].user, step.login("manager")
    return {"user": user}


@after("forget_person")
def forget(run: Run, exchange: Exchange) -> None:
    for login in erased_by(run, exchange):
        # The user of a token can begin again.
        login.is_over = login.kind is not LoginKind.KEY


def request(step: Step, feature: Feature, name: str) -> Exchange:
    return make_request(step, step.run.table.calls[name], feature.recipes[name])


@PERSONS.action(weight=6)
def merge_a_guest(step: Step) -> str:
    exchange = request(step, ACCOUNTS, "log_in")
    if not any(one.kind is LoginKind.GUEST and not one.is_over for one in step.memory.logins):
        step.call(None, "guest")
    guest = exchange.by = step.login(kind=LoginKind.GUEST)
    if not step.run.send(exchange).is_ok:
        raise NotReady
    # The first login with an address turns the guest into its account.
    guest.is_over = guest.kind is LoginKind.GUEST
    guest.roles.add("bidder")
    return f"{guest.label} logs in as {exchange.fields['who']}"


@PERSONS.action(weight=3)
def erase_during_a_call(step: Step) -> str:
    """Only an account's ID ends with its erasure. Another user's later call would rightly succeed."""
    feature, name = step.one_of((AUCTIONS, "place_bid"), (SALES, "bid_on_lot"), (WALLETS, "offer_gift"))
    racer = request(step, feature, name)
    if name == "place_bid":
        racer.by = step.login(kind=LoginKind.ACCOUNT)
    if racer.actor.kind is not LoginKind.ACCOUNT:
        raise NotReady
    step.run.log_in(racer.actor)
    erasure = Exchange(step.run.table.calls["forget_person"], racer.actor, {}, label=f"{step.seed}-erasure")
    step.run.send_together(racer, erasure, step.choose(RACE_DELAYS_S))
    return f"{racer.actor.label}: forget_person -> {erasure.status}, with {name} -> {racer.status}"
