"""Who may have a seat, a bid or a debt."""

from __future__ import annotations

from collections import Counter

from ..features.persons import erased_by
from ..run import Run, after
from ..state import LEVEL_PERSONS, Exchange, Login

OWNED = "every balance, bid and debt has an owner"


@after("place_bid place_bid_again register_to_bid bid_on_lot bid_live")
def check_bidder(run: Run, exchange: Exchange) -> None:
    offer, bidder = exchange.scene.get("auction") or exchange.scene["sale"], exchange.actor
    if offer.id in exchange.fields.values() and bidder.person is offer.owner.person:
        kind = "merged ID" if bidder.account else "own ID"
        run.fail(
            f"nobody bids in their own sale:{kind}", f"{bidder.label} is {offer.owner.label}, the host of {offer.label}"
        )


@after("forget_person")
def check_erased_user(run: Run, exchange: Exchange) -> None:
    for login in erased_by(run, exchange):
        check_bids_and_debts(run, login)
        # Money that arrives after an erasure is listed as unclaimed, and does not prevent a second one.
        erased = run.operations.setdefault("erased users", set())
        if login.user not in erased and "user" not in exchange.fields:
            wallets = run.call(run.auditor, "personal_data", user=login.user)["overview"]["wallets"]
            if any(float(money["amount"]) for wallet in wallets for money in wallet["balance"].values()):
                run.fail(f"{OWNED}:wallet", f"{login.label} has erased themselves with {wallets}")
        erased.add(login.user)


def check_bids_and_debts(run: Run, erased: Login) -> None:
    # The older build asks fewer domains, and does not stop the user's calls meanwhile.
    is_complete = run.has_level(LEVEL_PERSONS)
    for auction in run.memory.things["auction"] if is_complete else ():
        bids = [one for one in run.memory.things["bid"] if one.parent is auction and one.owner.user == erased.user]
        view = run.call(None, "auction", id=auction.id) if bids else {}
        leads = any(one.details.get("amount") == view["current_price"] and not one.is_over for one in bids)
        if leads and view["status"] == "open":
            run.fail(f"{OWNED}:single auction", f"the erased {erased.label} leads {auction.label}")
    for sale in run.memory.things["sale"]:
        for page in run.call(run.auditor, "sale_invoices", sale_id=sale.id)["invoices"]:
            if (page["invoice"]["buyer"], page["invoice"]["state"]) == (erased.user, "open"):
                run.fail(f"{OWNED}:invoice", f"the erased {erased.label} owes {page['invoice']}")
        lines = run.call(run.auditor, "sale_paddles", sale_id=sale.id)["paddles"] if is_complete else []
        for paddle in (one["paddle"]["paddle"] for one in lines if one["paddle"]["user"] == erased.user):
            for lot in run.call(run.auditor, "catalogue", sale_id=sale.id)["lots"]:
                if (lot["now"]["state"], lot["now"].get("leader")) == ("open", paddle):
                    run.fail(f"{OWNED}:lot", f"the erased {erased.label} leads {lot}")


@after("delete_event")
def check_deleted_event(run: Run, exchange: Exchange) -> None:
    event_id = exchange.fields["event_id"]
    if run.attempt(None, "event", id=event_id).is_ok:
        run.fail("a deleted event is gone", f"anybody can read {event_id}")
    if any(ticket["event_id"] == event_id for ticket in run.memory.tickets.values()) and not run.world.old_sites:
        run.fail("no event with a ticket is deleted", event_id)


@after("place_bid")
def note_bid(run: Run, exchange: Exchange) -> None:
    if bid := run.memory.find("bid", exchange.reply["bid_id"]):
        bid.details["amount"] = exchange.reply["amount"]


@after("withdraw_bid")
def note_withdrawn_bid(run: Run, exchange: Exchange) -> None:
    if bid := run.memory.find("bid", exchange.fields["bid_id"]):
        bid.is_over = True


def check_seats(run: Run) -> None:
    """Tries every code that a user has ever seen at the door."""
    for event in run.memory.things["event"]:
        listed = run.attempt(run.auditor, "tickets", id=event.id, limit=1000)
        tickets = listed.reply["items"] if listed.is_ok else []
        for seat, count in Counter(one["seat"] for one in tickets).items():
            if count > 1:
                run.fail("no seat is valid twice", f"{event.label} has {count} tickets for {seat}")
        valid = {one["ticket_id"] for one in tickets}
        for code, ticket in list(run.memory.tickets.items()):
            has_ended = ticket["event_id"] == event.id and ticket["ticket_id"] not in valid
            if has_ended and run.attempt(run.auditor, "check_in", event_id=event.id, code=code).is_ok:
                run.fail(
                    "no seat is valid twice", f"the door accepts {ticket}, which the event does not list", "restore"
                )
