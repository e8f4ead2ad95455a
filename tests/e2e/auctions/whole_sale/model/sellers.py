"""Commission, settlements, statements and payouts, in cents, by docs/guides/sellers.md."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import Any

from bidding import Lot, Room
from figures import cents, euros, rounded, share, tiered
from ledger import Ledger
from taxes import Cost, Rate, RunningTotals, Taxed, rate_of, separate_rate


@dataclass
class Settlement:
    lot: Lot
    invoice: int
    seller: str
    consignor: int | None
    is_payable: bool
    hammer: int
    # Added to the hammer price, and owed by the seller.
    hammer_tax: int
    house_hammer_tax: int | None
    commission: Taxed
    proceeds: int
    fees: int
    tax: int
    is_reversed: bool = False

    def signed_proceeds(self) -> int:
        return -self.proceeds if self.is_reversed else self.proceeds

    def row(self, sale_id: str) -> dict[str, Any]:
        return {
            "sale_id": sale_id,
            "lot": self.lot.number,
            "invoice": self.invoice,
            "seller": self.seller,
            "consignor": self.consignor,
            "is_payable": self.is_payable or None,
            "is_reversed": self.is_reversed or None,
            "hammer": euros(self.hammer),
            "hammer_tax": euros(self.hammer_tax),
            "house_hammer_tax": euros(self.house_hammer_tax),
            "commission": euros(self.commission.net),
            "commission_tax": euros(self.commission.tax),
            "commission_rate": self.commission.rate.row(),
            "proceeds": euros(self.proceeds),
            "fees": euros(self.fees),
            "tax": euros(self.tax),
        }


@dataclass
class Consignor:
    number: int
    code: str
    details: dict[str, Any] = field(default_factory=dict)
    commission_taxes: RunningTotals = field(default_factory=RunningTotals)
    unstated: list[Settlement] = field(default_factory=list)
    statements: list[int] = field(default_factory=list)
    # The unpaid balance of the statements.
    balance: int = 0
    paid_out: int = 0

    def due(self) -> int:
        return self.balance + min(0, sum(line.signed_proceeds() for line in self.unstated if line.is_payable))


def code_key(code: str) -> str:
    return code.replace(" ", "").lower()


class Sellers:
    def __init__(self, sale_id: str, host: str, room: Room, ledger: Ledger) -> None:
        self.sale_id, self.host, self.room, self.ledger = sale_id, host, room, ledger
        self.consignors: dict[str, Consignor] = {}
        self.settlements: dict[int, Settlement] = {}
        self.statements: list[dict[str, Any]] = []

    def find_or_add(self, code: str) -> Consignor:
        return self.consignors.setdefault(code_key(code), Consignor(len(self.consignors) + 1, code))

    def code_of(self, lot: Lot) -> str:
        return str(lot.about.get("consignor", lot.about.get("seller", self.host)))

    def lots_of(self, consignor: Consignor) -> list[Lot]:
        return [lot for lot in self.room.lots if code_key(self.code_of(lot)) == code_key(consignor.code)]

    def commission(self, lot: Lot, cost: Cost, consignor: Consignor | None, sellers_part: int) -> Taxed:
        terms, own, seen = self.room.terms, consignor.details if consignor else {}, self.room.seen
        tiers = own.get("commission", terms.get("commission_tiers"))
        amount = tiered(tiers, lot.price) if tiers else rounded(lot.price * share(terms["commission"]))
        minimum = {**terms, **own}.get("commission_minimum")
        seen["commissions by a consignor's tiers"] += "commission" in own
        if minimum and amount < cents(minimum):
            amount = cents(minimum)
            seen["minimum commissions"] += 1
        premium_rate = rate_of(terms, lot.about, "premium")
        rate = (
            separate_rate(lot.about, "commission")
            or (Rate("0") if cost.rule == "margin" and premium_rate and premium_rate.percent == "0" else None)
            or separate_rate(terms, "commission")
            or Rate(terms["tax"])
        )
        sums = consignor.commission_taxes if consignor else RunningTotals()
        taxed = sums.add(rate, amount)
        if taxed.net + taxed.tax <= sellers_part:
            return taxed
        seen["commissions capped at the hammer price"] += 1
        sums.put(taxed, -1)
        tax = replace(rate, is_included=True).tax_on(sellers_part)
        return sums.put(Taxed(rate, sellers_part - tax, tax))

    def settle(self, lot: Lot, cost: Cost, invoice: int, has_recorded_payment: bool) -> None:
        seller, is_payable = lot.about.get("seller", self.host), has_recorded_payment or "consignor" in lot.about
        has_account = is_payable or seller != self.host or self.host in self.consignors
        consignor = self.find_or_add(self.code_of(lot)) if has_account else None
        sellers_part, hammer_tax, house_hammer_tax = lot.price, 0, None
        if cost.hammer and cost.hammer_owed_by == "house":
            house_hammer_tax = cost.hammer.tax or None
            sellers_part -= cost.hammer.tax if cost.hammer.rate.is_included else 0
        elif cost.hammer and not cost.hammer.rate.is_included:
            hammer_tax = cost.hammer.tax
        commission = self.commission(lot, cost, consignor, sellers_part)
        settlement = self.settlements[lot.number] = Settlement(
            lot=lot,
            invoice=invoice,
            seller=seller,
            consignor=consignor.number if consignor else None,
            is_payable=is_payable,
            hammer=lot.price,
            hammer_tax=hammer_tax,
            house_hammer_tax=house_hammer_tax,
            commission=commission,
            proceeds=sellers_part + hammer_tax - commission.net - commission.tax,
            fees=cost.premium.net + commission.net,
            tax=cost.premium.tax + commission.tax + (house_hammer_tax or 0),
        )
        self.book(settlement, 1)
        if consignor:
            consignor.unstated.append(settlement)
        self.room.seen["hammer taxes owed by the house"] += bool(house_hammer_tax)
        self.room.seen["hammer taxes owed by the seller"] += bool(hammer_tax)
        self.room.seen["account holders on the payout list"] += is_payable and "consignor" not in lot.about

    def book(self, settlement: Settlement, sign: int) -> None:
        account = "payable" if settlement.is_payable else "available"
        self.ledger.book(sign * settlement.proceeds, "escrow", account, settlement.seller)
        self.ledger.book(sign * settlement.fees, "escrow", "fees")
        self.ledger.book(sign * settlement.tax, "escrow", "tax")

    def reverse(self, lot: Lot) -> None:
        settlement = self.settlements[lot.number]
        settlement.is_reversed = True
        self.book(settlement, -1)
        if settlement.consignor is None:
            return
        consignor = self.find_or_add(self.code_of(lot))
        consignor.commission_taxes.put(settlement.commission, -1)
        if settlement in consignor.unstated:
            consignor.unstated.remove(settlement)
            self.room.seen["reversals before a statement"] += 1
        else:
            consignor.unstated.append(settlement)
            self.room.seen["reversals after a statement"] += 1

    def issue_statement(self, consignor: Consignor) -> None:
        if not consignor.unstated:
            return
        lines, consignor.unstated, number = consignor.unstated, [], len(self.statements) + 1
        proceeds = sum(line.signed_proceeds() for line in lines)
        in_wallet = sum(line.signed_proceeds() for line in lines if not line.is_payable)
        brought_forward = consignor.balance
        consignor.balance += proceeds - in_wallet
        consignor.statements.append(number)
        self.room.seen["statements"] += 1
        self.room.seen["statements with a balance brought forward"] += brought_forward != 0
        self.statements.append(
            {
                "number": number,
                "reference": f"{self.sale_id.replace('-', '')[:12].upper()}-S{number:04}",
                "consignor": consignor.number,
                "lines": [self.statement_line(line) for line in lines],
                "proceeds": euros(proceeds),
                "in_wallet": euros(in_wallet),
                "brought_forward": euros(brought_forward),
                "balance": euros(consignor.balance),
            }
        )

    def statement_line(self, line: Settlement) -> dict[str, Any]:
        settlement = {name: value for name, value in line.row(self.sale_id).items() if value is not None}
        return {"label": line.lot.about["label"], "title": line.lot.about["title"], "settlement": settlement}

    def pay_out(self, payouts: list[dict[str, Any]]) -> None:
        amounts = [(self.consignors[code_key(payout["code"])], cents(payout["amount"])) for payout in payouts]
        if not all(0 < amount <= consignor.balance for consignor, amount in amounts):
            self.room.seen["payouts rejected"] += 1
            return
        for consignor, amount in amounts:
            consignor.balance -= amount
            consignor.paid_out += amount
            self.ledger.book(amount, "payable", "bank")
            self.room.seen["payouts"] += 1

    def row(self, consignor: Consignor) -> dict[str, Any]:
        lots = self.lots_of(consignor)
        sold = [lot for lot in lots if lot.state == "sold"]
        return {
            "number": consignor.number,
            "code": consignor.code,
            "lots": len(lots),
            "sold": len(sold),
            "hammer": euros(sum(lot.price for lot in sold)),
            "unpaid": euros(sum(lot.price for lot in sold if lot.number not in self.settlements)),
            "unstated": len(consignor.unstated),
            "due": euros(consignor.due()),
            "statements": consignor.statements,
        }
