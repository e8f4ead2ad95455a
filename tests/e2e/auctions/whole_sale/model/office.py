"""Deposits, invoices and where their money goes, by docs/guides/invoices.md. No invoice lapses here."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

from bidding import Lot, Paddle, Room
from figures import cents, cents_or_none, euros
from ledger import Ledger, Payment
from sellers import Sellers
from taxes import Cost, RunningTotals, lot_cost


@dataclass
class Line:
    lot: Lot
    hammer: int
    promoter: int
    cost: Cost


@dataclass
class Invoice:
    number: int
    paddle: Paddle
    handover: str
    lines: list[Line]
    state: str = "open"
    credited: list[int] = field(default_factory=list)
    corrects: int | None = None
    reason: str | None = None
    paid_with: str | None = None
    exemption: str | None = None
    # The prepayments that count, and recorded money that the staff has yet to send back.
    recorded: int = 0
    from_deposit: int = 0
    refund_due: int = 0
    # The payment from a wallet or at the provider, less its refunds.
    collected: int = 0

    def prepaid(self) -> int:
        return self.recorded + self.from_deposit

    def standing(self) -> list[Line]:
        return [line for line in self.lines if line.lot.number not in self.credited]

    def due(self) -> int:
        return sum(line.cost.total for line in self.standing()) - self.prepaid() if self.state == "open" else 0


class Office:
    def __init__(self, sale_id: str, host: str, room: Room, ledger: Ledger) -> None:
        self.sale_id, self.host, self.room, self.ledger = sale_id, host, room, ledger
        self.deposit = cents_or_none(room.terms, "deposit") or 0
        self.invoices: list[Invoice] = []
        self.sellers = Sellers(sale_id, host, room, ledger)
        # By paddle: the deposits that were left at the provider.
        self.card_deposits: dict[int, Payment] = {}
        self.is_closed = False
        # Of limits, as the sale left them.
        self.uses: list[int] = []

    def publish(self) -> None:
        self.room.opened_at = self.room.now
        if "promoter" in self.room.terms:
            budget = cents(self.room.terms["promoter"]["budget"])

            def back(is_held: bool) -> None:
                self.room.budget = budget if is_held else 0

            self.ledger.hold(self.sale_id, self.host, budget, back)

    def paddle_of(self, user: str) -> Paddle | None:
        return next((paddle for paddle in self.room.paddles if paddle.user == user), None)

    def register(self, user: str, sent: dict[str, Any], marks: dict[str, int]) -> None:
        known = self.paddle_of(user)
        paddle = known or Paddle(len(self.room.paddles) + 1, user, cents_or_none(self.room.terms, "limit"))
        paddle.handover, paddle.agrees = sent["handover"], sent.get("agrees_to_promoter", False)
        faults = 3 * marks.get("unpaid", 0) + 2 * marks.get("disputed", 0) + marks.get("withdrawn", 0)
        paddle.reputation = 100 * (marks.get("paid", 0) + 1) // (marks.get("paid", 0) + 2 + faults)
        if not known:
            self.room.paddles.append(paddle)
        if not self.deposit or (known and paddle.deposit != "failed"):
            return

        def from_wallet(is_held: bool) -> None:
            paddle.deposit = "in_wallet" if is_held else "failed"
            self.room.seen[f"deposits {paddle.deposit}"] += 1

        def from_provider(end: str) -> None:
            paddle.deposit = {"Held": "on_card", "Paid": "charged"}.get(end, "failed")
            self.room.seen[f"deposits {paddle.deposit}"] += 1
            self.ledger.book(self.deposit if end == "Paid" else 0, "cash", "escrow")

        if sent["deposit_with"] == "wallet":
            paddle.deposit = "asked"
            self.card_deposits.pop(paddle.number, None)
            self.ledger.hold(self.sale_id, user, self.deposit, from_wallet)
        else:
            paddle.deposit = "paying"
            self.card_deposits[paddle.number] = self.ledger.open_payment(self.sale_id, from_provider)

    def open_invoices(self, paddle: Paddle) -> int:
        return sum(invoice.paddle is paddle and invoice.state == "open" for invoice in self.invoices)

    def release_deposit(self, paddle: Paddle) -> None:
        if paddle.deposit == "in_wallet":
            self.ledger.book(self.deposit, "held", "available", paddle.user)
        elif paddle.deposit == "charged":
            self.ledger.book(self.deposit, "escrow", "cash")
        elif paddle.deposit != "on_card":
            return
        paddle.deposit = "returned"

    def release_if_nothing_is_owed(self, paddle: Paddle) -> None:
        if self.is_closed and not self.open_invoices(paddle):
            self.release_deposit(paddle)

    def write(self, paddle: Paddle, handover: str, lines: list[Line]) -> Invoice:
        self.invoices.append(Invoice(len(self.invoices) + 1, paddle, handover, lines))
        return self.invoices[-1]

    def issue(self, paddle: Paddle, handover: str, lots: list[Lot]) -> Invoice:
        lines, sums, seen = [], RunningTotals(), self.room.seen
        for lot in lots:
            promoter = lot.promised()
            cost = lot_cost(self.room.terms, lot.about, lot.price - promoter, handover, paddle.exemption, sums)
            lines.append(Line(lot, lot.price - promoter, promoter, cost))
            alone = lot_cost(self.room.terms, lot.about, lines[-1].hammer, handover, paddle.exemption, RunningTotals())
            seen["taxes changed by rounding once"] += alone.shown != cost.shown
            seen["lots with their own premium and fee"] += "premium" in lot.about and "fee" in lot.about
            seen["lots with two tax rates"] += len({part.rate for part in cost.parts()}) == 2
        invoice = self.write(paddle, handover, lines)
        invoice.exemption = paddle.exemption
        if paddle.exemption:
            seen[f"invoices exempt as {paddle.exemption}"] += 1
        return invoice

    def invoice_sold_lots(self) -> None:
        invoiced = {line.lot.number for invoice in self.invoices for line in invoice.lines}
        sold = [lot for lot in self.room.lots if lot.state == "sold" and lot.number not in invoiced]
        ready = [lot for lot in sold if self.is_closed or not lot.promised()]
        for paddle in self.room.paddles:
            if lots := [lot for lot in ready if lot.leader and lot.leader.paddle is paddle]:
                self.issue(paddle, paddle.handover, lots)
                self.room.seen["invoices while only held lots are left"] += not self.is_closed

    def invoice_if_only_held_lots_are_left(self) -> None:
        states = {lot.state for lot in self.room.lots}
        if self.room.has_closed_lot and "held_back" in states and "open" not in states:
            self.invoice_sold_lots()

    def close_if_ended(self) -> None:
        if self.is_closed or not self.room.has_ended():
            return
        self.is_closed = True
        self.uses = [paddle.used() for paddle in self.room.paddles]
        won = [(lot, lot.leader) for lot in self.room.lots if lot.state == "sold" and lot.leader]
        self.ledger.book(sum(bid.added for _, bid in won), "held", "escrow", self.host)
        self.ledger.book(self.ledger.balances[self.host, "held"], "held", "available", self.host)
        self.invoice_sold_lots()
        for paddle in self.room.paddles:
            self.release_if_nothing_is_owed(paddle)

    def pay(self, invoice: Invoice, pay_with: str) -> None:
        paddle, due = invoice.paddle, invoice.due()
        may_use_deposit = self.is_closed and paddle.deposit == "in_wallet" and self.open_invoices(paddle) == 1

        def there() -> bool:
            if self.ledger.available(paddle.user) + (self.deposit if may_use_deposit else 0) < due:
                self.room.seen["wallets with too little"] += 1
                return False
            self.room.seen["deposits needed to pay"] += self.ledger.available(paddle.user) < due
            if may_use_deposit:
                self.release_deposit(paddle)
            self.ledger.book(due, "available", "escrow", paddle.user)
            return True

        def back(is_paid: bool) -> None:
            if is_paid:
                self.take_payment(invoice, due, pay_with)

        def from_provider(end: str) -> None:
            self.ledger.book(due if end == "Paid" else 0, "cash", "escrow")
            back(end == "Paid")

        if invoice.state == "open" and pay_with == "wallet":
            self.ledger.ask_wallet(("Collect", "Collected"), self.sale_id, paddle.user, there, back)
        elif invoice.state == "open":
            self.ledger.open_payment(self.sale_id, from_provider)

    def send_back(self, amount: int, paddle: Paddle, paid_with: str | None) -> None:
        self.ledger.book(amount, "escrow", "available" if paid_with == "wallet" else "cash", paddle.user)

    def take_payment(self, invoice: Invoice, amount: int, pay_with: str) -> None:
        if invoice.state != "open":
            self.send_back(amount, invoice.paddle, pay_with)
            return
        invoice.collected = amount
        self.complete(invoice, pay_with)

    def complete(self, invoice: Invoice, pay_with: str) -> None:
        invoice.state, invoice.paid_with = "paid", pay_with
        self.room.seen[f"invoices paid by {pay_with}"] += 1
        for line in invoice.standing():
            self.sellers.settle(line.lot, line.cost, invoice.number, invoice.recorded > 0)
            self.room.seen[f"lots settled by {line.cost.shown['tax_rule']}"] += 1
            self.room.seen["lots settled with the promoter's part"] += line.promoter > 0
        self.release_if_nothing_is_owed(invoice.paddle)

    def record_payment(self, invoice: Invoice, amount: int) -> None:
        if not 0 < amount <= invoice.due():
            self.room.seen["overpayments rejected"] += 1
            return
        self.ledger.book(amount, "bank", "escrow")
        invoice.recorded += amount
        if not invoice.due():
            self.complete(invoice, "recorded")
            return
        self.room.seen["partial payments"] += 1
        if invoice.due() <= self.deposit:
            self.use_deposit(invoice, "after a recorded payment")

    def record_refund(self, invoice: Invoice, amount: int) -> None:
        if amount <= invoice.refund_due:
            invoice.refund_due -= amount
            self.room.seen["refunds recorded after a credit note"] += 1
        elif invoice.state == "open" and amount <= invoice.recorded:
            invoice.recorded -= amount
            self.room.seen["recorded payments taken back"] += 1
        else:
            return
        self.ledger.book(amount, "escrow", "bank")

    def use_deposit(self, invoice: Invoice, cause: str) -> None:
        paddle = invoice.paddle

        def apply() -> None:
            amount = min(self.deposit, invoice.due())
            paddle.deposit, invoice.from_deposit = "applied", amount
            self.return_deposit(paddle, self.deposit - amount)
            self.room.seen[f"deposits applied {cause}"] += 1
            if not invoice.due():
                self.complete(invoice, "deposit")

        def charged(end: str) -> None:
            assert end == "Paid", f"charging a hold on a card ended with {end}"
            self.ledger.book(self.deposit, "cash", "escrow")
            self.room.seen["holds on cards charged"] += 1
            apply()

        if invoice.state != "open":
            return
        if paddle.deposit == "on_card":
            hold = self.card_deposits[paddle.number]
            hold.then, hold.has_ended = charged, False
        elif paddle.deposit == "in_wallet":
            self.ledger.book(self.deposit, "held", "escrow", paddle.user)
            apply()
        elif paddle.deposit == "charged":
            apply()

    def return_deposit(self, paddle: Paddle, amount: int) -> None:
        self.send_back(amount, paddle, "provider" if paddle.number in self.card_deposits else "wallet")

    def refund_excess(self, invoice: Invoice) -> None:
        """Refunds the payments beyond the remaining lines: the completing payment, the deposit, then recorded money."""
        excess = max(0, invoice.collected + invoice.prepaid() - sum(line.cost.total for line in invoice.standing()))
        collected = min(excess, invoice.collected)
        deposit = min(excess - collected, invoice.from_deposit)
        recorded = excess - collected - deposit
        self.send_back(collected, invoice.paddle, invoice.paid_with)
        self.return_deposit(invoice.paddle, deposit)
        invoice.collected -= collected
        invoice.from_deposit -= deposit
        invoice.recorded -= recorded
        invoice.refund_due += recorded
        if invoice.state == "open" and not invoice.due():
            self.complete(invoice, "recorded" if invoice.recorded else "deposit")
        for other in self.invoices:
            if other.paddle is invoice.paddle and (amount := min(invoice.refund_due, other.due())):
                invoice.refund_due -= amount
                other.recorded += amount
                if not other.due():
                    self.complete(other, "recorded")

    def set_exemption(self, paddle: Paddle, exemption: str | None) -> None:
        paddle.exemption = exemption
        for invoice in [it for it in self.invoices if it.paddle is paddle and it.state == "open"]:
            self.correct(invoice, invoice.handover)

    def write_credit_note(self, invoice: Invoice, lines: list[Line], reason: str) -> None:
        note = self.write(invoice.paddle, invoice.handover, lines)
        note.state, note.corrects, note.reason = "credit_note", invoice.number, reason
        note.exemption = invoice.exemption
        self.room.seen["credit notes"] += 1
        invoice.credited += [line.lot.number for line in lines]
        if not invoice.standing():
            invoice.state = "credited"

    def correct(self, invoice: Invoice, handover: str) -> None:
        state, lines = invoice.state, invoice.standing()
        if state not in ("open", "paid"):
            return
        self.write_credit_note(invoice, lines, "corrected")
        if state == "open":
            new = self.issue(invoice.paddle, handover, [line.lot for line in lines])
        else:
            new = self.write(invoice.paddle, handover, lines)
            new.state, new.paid_with, new.exemption = "paid", invoice.paid_with, invoice.exemption
            self.room.seen["paid invoices renamed"] += 1
            for line in lines:
                self.sellers.settlements[line.lot.number].invoice = new.number
        new.recorded, new.from_deposit, new.collected = invoice.recorded, invoice.from_deposit, invoice.collected
        invoice.recorded = invoice.from_deposit = invoice.collected = 0
        self.refund_excess(new)

    def credit(self, invoice: Invoice, lots: list[int]) -> None:
        lines = [line for line in invoice.standing() if line.lot.number in lots or not lots]
        for line in lines:
            if invoice.state == "paid":
                self.sellers.reverse(line.lot)
                self.room.seen["lots taken back when paid"] += 1
            self.ledger.book(line.promoter, "escrow", "available", self.host)
            line.lot.state = "withdrawn"
        self.write_credit_note(invoice, lines, "taken_back")
        self.refund_excess(invoice)
        self.release_if_nothing_is_owed(invoice.paddle)

    def told(self, invoice: Invoice) -> dict[str, Any]:
        lines = [
            {
                "lot": line.lot.number,
                "label": line.lot.about["label"],
                "title": line.lot.about["title"],
                "cost": line.cost.shown,
                **({"promoter": euros(line.promoter)} if line.promoter else {}),
            }
            for line in invoice.lines
        ]
        return {
            "number": invoice.number,
            "reference": f"{self.sale_id.replace('-', '')[:12].upper()}-{invoice.number:04}",
            "paddle": invoice.paddle.number,
            "buyer": invoice.paddle.user,
            "handover": invoice.handover,
            "lines": lines,
            "total": euros(sum(line.cost.total for line in invoice.lines)),
            "state": invoice.state,
            "due": euros(invoice.due()),
            "credited": invoice.credited or None,
            "corrects": invoice.corrects,
            "reason": invoice.reason,
            "paid_with": invoice.paid_with,
            "prepaid": euros(invoice.prepaid() or None),
            "refund_due": euros(invoice.refund_due or None),
            "exemption": invoice.exemption,
        }
