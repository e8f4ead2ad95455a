"""Computes all of one sale in euros from the inputs of the partitions' logs: python3 reckon.py ENTRIES.jsonl

It was written from docs/guides/saleroom.md, invoices.md and sellers.md, and shares nothing with the grid.
A line is an entry, as
../inputs.rs writes it. What it prints has the fields that gateways tell, with null for one that they leave out.
"""

from __future__ import annotations

import json
import sys
from collections import Counter, defaultdict, deque
from typing import Any

from bidding import Room
from figures import cents, cents_or_none, euros
from ledger import HOUSE, Ledger
from office import Office
from reports import consignor_account, sale_books, tax_by_rate

# The others decide nothing: what they do to a wallet is booked when the sale says it.
LETTERS_THAT_DECIDE = ("HoldDeposit", "DepositHeld", "Collect", "Collected")


class World:
    def __init__(self) -> None:
        self.ledger = Ledger()
        self.office: Office | None = None
        self.partition_of_sale: int | None = None
        self.keys: set[str] = set()

    def can_apply(self, entry: dict[str, Any]) -> bool:
        """Entries of one millisecond in two partitions have no order, but that no letter comes before it was sent."""
        letters = Counter(tuple(it["letter"]) for it in entry["arrivals"] if "letter" in it)
        return all(
            len(self.ledger.letters[kind, sender, addressee]) >= count
            for (kind, sender, addressee), count in letters.items()
            if kind in LETTERS_THAT_DECIDE
        )

    def apply(self, entry: dict[str, Any]) -> None:
        if self.office and entry["partition"] == self.partition_of_sale and not self.office.is_closed:
            self.office.room.pass_time(entry["at"])
            self.office.invoice_if_only_held_lots_are_left()
            self.office.close_if_ended()
        for arrival in entry["arrivals"]:
            if "result" in arrival:
                self.ledger.hear_provider(arrival["of"], arrival["payment"], arrival["result"])
            elif arrival["letter"][0] in LETTERS_THAT_DECIDE:
                kind, sender, addressee = arrival["letter"]
                self.ledger.letters[kind, sender, addressee].popleft()()
        for issued in entry["commands"]:
            if issued["key"] in self.keys:
                continue
            self.keys.add(issued["key"])
            user, name, sent = issued["by"]["user"], issued["name"], issued["sent"]
            if name == "TopUp":
                self.ledger.top_up(user, cents(sent["money"]))
            elif name == "Create":
                self.office = Office(sent["sale_id"], user, Room(sent["terms"], bytes(sent["seed"])), self.ledger)
                self.partition_of_sale = entry["partition"]
            elif self.office:
                carry_out(self.office, issued["by"], name, sent)
                self.office.close_if_ended()


def carry_out(office: Office, by: dict[str, Any], name: str, sent: dict[str, Any]) -> None:
    room, own = office.room, office.paddle_of(by["user"])
    is_staff = by["is_manager"] or by["user"] in (office.host, *room.terms.get("staff", []))
    if name == "Bid":
        if own:
            room.bid(own, room.lots[sent["lot"] - 1], cents_or_none(sent, "amount"), cents_or_none(sent, "maximum"))
    elif name == "WithdrawBid":
        paddle = room.paddles[sent["paddle"] - 1] if is_staff else own
        if paddle:
            room.withdraw_bid(paddle, room.lots[sent["lot"] - 1], is_staff)
    elif name == "Enrol":
        office.register(by["user"], sent["sent"], sent["reputation"])
    elif name == "Pay":
        office.pay(office.invoices[sent["number"] - 1], sent["pay_with"])
    elif name == "Correct":
        invoice = office.invoices[sent["number"] - 1]
        if is_staff or invoice.state == "open":
            office.correct(invoice, sent.get("handover", invoice.handover))
    elif name == "UseDeposit":
        office.use_deposit(office.invoices[sent["number"] - 1], "on request")
    elif name in ("Watch", "Review") or not is_staff:
        return
    elif name == "SetLots":
        for about in sent["lots"]:
            room.add(about)
            if "consignor" in about:
                office.sellers.find_or_add(about["consignor"])
    elif name == "EditLots":
        for edit in sent["lots"] if sent.get("confirm") else []:
            room.edit(edit)
    elif name == "SetConsignors":
        for edit in sent["consignors"]:
            office.sellers.find_or_add(edit["code"]).details.update(edit["details"])
    elif name == "SetExemption":
        office.set_exemption(room.paddles[sent["paddle"] - 1], sent.get("exemption"))
    elif name == "RecordPayment":
        record = office.record_refund if sent.get("is_refund") else office.record_payment
        record(office.invoices[sent["number"] - 1], cents(sent["amount"]))
    elif name == "IssueStatements":
        for code in sent["codes"]:
            office.sellers.issue_statement(office.sellers.find_or_add(code))
    elif name == "MarkSellersPaid":
        office.sellers.pay_out(sent["payouts"])
    elif name == "Publish":
        office.publish()
    elif name == "RunLot":
        room.run(room.lots[sent["lot"] - 1], sent["act"], sent.get("ends_at"))
    elif name == "SetLimit":
        room.paddles[sent["paddle"] - 1].limit = cents_or_none(sent, "limit")
    elif name == "Credit":
        office.credit(office.invoices[sent["number"] - 1], sent.get("lots", []))
    else:
        sys.exit(f"the model does not know {name}: teach it, or leave that out of the sale")


def told(office: Office) -> dict[str, Any]:
    balances, sellers = office.ledger.balances, office.sellers
    people = sorted({owner for (owner, _), amount in balances.items() if amount and owner != HOUSE})
    return {
        "lots": [lot.told() for lot in office.room.lots],
        "paddles": [
            {"paddle": it.number, "user": it.user, "limit": euros(it.limit), "deposit": it.deposit}
            for it in office.room.paddles
        ],
        "uses": [{"used": euros(used)} for used in office.uses],
        "draws": office.room.draws,
        "invoices": [office.told(invoice) for invoice in office.invoices],
        "settlements": [sellers.settlements[lot].row(office.sale_id) for lot in sorted(sellers.settlements)],
        "consignors": [sellers.row(it) for it in sellers.consignors.values()],
        "statements": sellers.statements,
        "sale_books": [sale_books(office)],
        "consignor_accounts": [consignor_account(sellers, it) for it in sellers.consignors.values()],
        "tax_by_rate": tax_by_rate(office),
        "wallets": [
            {"user": it, "available": euros(balances[it, "available"]), "held": euros(balances[it, "held"])}
            for it in people
        ],
        "house": [
            {"account": account, "cents": amount}
            for (owner, account), amount in sorted(balances.items())
            if owner == HOUSE and amount
        ],
        "seen": office.room.seen,
    }


def main(path: str) -> None:
    logs: defaultdict[int, deque[dict[str, Any]]] = defaultdict(deque)
    with open(path, encoding="utf-8") as lines:
        for entry in map(json.loads, lines):
            logs[entry["partition"]].append(entry)
    world = World()
    while waiting := sorted((log for log in logs.values() if log), key=lambda log: log[0]["at"]):
        log = next((log for log in waiting if world.can_apply(log[0])), None)
        if log is None:
            sys.exit(f"a letter arrives that the model has not sent: {waiting[0][0]}")
        world.apply(log.popleft())
    if world.office is None:
        sys.exit("the logs have no sale")
    json.dump(told(world.office), sys.stdout)


if __name__ == "__main__":
    main(sys.argv[1])
