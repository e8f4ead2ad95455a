"""The rows that a sale's SQL reports must have, by docs/reference/reports.md. Amounts are in cents."""

from __future__ import annotations

from collections import Counter, defaultdict
from typing import Any

from office import Office
from sellers import Consignor, Sellers
from taxes import Taxed


def sale_books(office: Office) -> dict[str, int]:
    settled = [it for it in office.sellers.settlements.values() if not it.is_reversed]
    unpaid = [invoice for invoice in office.invoices if invoice.state == "open"]
    paid = [line for invoice in office.invoices if invoice.state == "paid" for line in invoice.standing()]
    paid_out = sum(consignor.paid_out for consignor in office.sellers.consignors.values())
    return {
        "due": sum(invoice.due() for invoice in unpaid),
        "paid": sum(line.cost.total + line.promoter for line in paid),
        "proceeds": sum(it.proceeds for it in settled),
        "fees": sum(it.fees for it in settled),
        "tax": sum(it.tax for it in settled),
        "escrow": office.ledger.balances["house", "escrow"],
        "prepaid": sum(invoice.prepaid() for invoice in unpaid),
        "refund_due": sum(invoice.refund_due for invoice in office.invoices),
        "recorded": sum(invoice.recorded + invoice.refund_due for invoice in office.invoices),
        "payable": sum(it.proceeds for it in settled if it.is_payable) - paid_out,
        "off": 0,
    }


def consignor_account(sellers: Sellers, consignor: Consignor) -> dict[str, int]:
    settlements = [it for it in sellers.settlements.values() if it.consignor == consignor.number]
    # Of a seller with an account, the report has only the lots that were paid.
    lots = [lot for lot in sellers.lots_of(consignor) if "consignor" in lot.about] or [it.lot for it in settlements]
    sold, settled = [lot for lot in lots if lot.state == "sold"], [it for it in settlements if not it.is_reversed]
    return {
        "consignor": consignor.number,
        "lots": len(lots),
        "sold": len(sold),
        "hammer": sum(lot.price for lot in sold),
        "commission": sum(it.commission.net for it in settled),
        "commission_tax": sum(it.commission.tax for it in settled),
        "proceeds": sum(it.proceeds for it in settled),
        "paid_out": consignor.paid_out,
        "payable": sum(it.proceeds for it in settled if it.is_payable) - consignor.paid_out,
    }


def tax_by_rate(office: Office) -> list[dict[str, Any]]:
    sums: defaultdict[tuple[str, int], Counter[str]] = defaultdict(Counter)

    def add_lot(rule: str, parts: list[Taxed], sign: int) -> None:
        for rate in {part.rate.thousandths() for part in parts}:
            sums[rule, rate]["lots"] += sign
        for part in parts:
            sums[rule, part.rate.thousandths()].update(net=sign * part.net, tax=sign * part.tax)

    for invoice in office.invoices:
        for line in invoice.lines:
            add_lot(line.cost.rule, line.cost.parts(), -1 if invoice.state == "credit_note" else 1)
    for settlement in office.sellers.settlements.values():
        add_lot("commission", [settlement.commission], 0 if settlement.is_reversed else 1)
    return [{"tax_rule": rule, "thousandths": rate, **sums[rule, rate]} for rule, rate in sorted(sums)]
