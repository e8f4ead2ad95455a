"""Tax rates and the cost of an invoice's lots, in cents, by "What a lot costs" in docs/guides/invoices.md."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, replace
from fractions import Fraction
from typing import Any

from figures import cents, euros, rounded, share, tiered


@dataclass(frozen=True)
class Rate:
    percent: str
    is_included: bool = False

    def tax_on(self, amount: int) -> int:
        rate = share(self.percent)
        return rounded(amount * rate / (1 + rate) if self.is_included else amount * rate)

    def thousandths(self) -> int:
        return int(Fraction(self.percent) * 1000)

    def row(self) -> dict[str, Any]:
        return {"percent": self.percent, **({"is_included": True} if self.is_included else {})}


@dataclass
class Taxed:
    rate: Rate
    net: int
    tax: int

    def row(self) -> dict[str, Any]:
        return {**self.rate.row(), "net": euros(self.net), "tax": euros(self.tax)}


class RunningTotals:
    """Rounds once for each rate: an amount gets the tax on the running total, less the tax of the earlier amounts."""

    def __init__(self) -> None:
        self.amounts: Counter[tuple[Rate, bool]] = Counter()
        self.taxes: Counter[tuple[Rate, bool]] = Counter()

    def add(self, rate: Rate, amount: int, is_margin: bool = False) -> Taxed:
        key = rate, is_margin
        self.amounts[key] += amount
        tax = rate.tax_on(self.amounts[key]) - self.taxes[key]
        self.taxes[key] += tax
        return Taxed(rate, amount - tax if rate.is_included else amount, tax)

    def put(self, taxed: Taxed, sign: int = 1) -> Taxed:
        """Adds an amount whose tax is already fixed, or with the sign -1 removes it."""
        key = taxed.rate, False
        self.amounts[key] += sign * (taxed.net + (taxed.tax if taxed.rate.is_included else 0))
        self.taxes[key] += sign * taxed.tax
        return taxed


@dataclass
class Cost:
    rule: str
    hammer: Taxed | None
    # Premium, fee and shipping together.
    premium: Taxed
    hammer_owed_by: str
    total: int
    shown: dict[str, Any]

    def parts(self) -> list[Taxed]:
        return [self.hammer, self.premium] if self.hammer else [self.premium]


def separate_rate(owner: dict[str, Any], part: str) -> Rate | None:
    """The rate in the `taxes` of a sale's terms or of a lot."""
    fields = owner.get("taxes", {}).get(part)
    return Rate(**fields) if fields else None


def rate_of(terms: dict[str, Any], about: dict[str, Any], part: str) -> Rate | None:
    rule, percent = about.get("tax_rule", terms["tax_rule"]), about.get("tax", terms["tax"])
    if of_lot := separate_rate(about, part):
        return of_lot
    if (of_sale := separate_rate(terms, part)) and rule == terms["tax_rule"]:
        return of_sale if percent == terms["tax"] else replace(of_sale, percent=percent)
    if part == "hammer" and rule in ("premium_only", "margin"):
        return None
    return Rate(percent, rule == "included")


def lot_cost(
    terms: dict[str, Any], about: dict[str, Any], price: int, handover: str, exemption: str | None, sums: RunningTotals
) -> Cost:
    """The cost of an invoice's next line. `sums` has the earlier lines."""
    merged, taxes = {**terms, **about}, {**terms.get("taxes", {}), **about.get("taxes", {})}
    hammer_rate, rate = rate_of(terms, about, "hammer"), rate_of(terms, about, "premium")
    assert rate
    if hammer_rate:
        rule = "included" if hammer_rate.is_included and rate.is_included else "standard"
    else:
        rule = merged["tax_rule"]
    is_margin = rule == "margin"
    amounts = [
        tiered(merged.get("premium", []), price) + (cents(merged["fee"]) if "fee" in merged else 0),
        cents(about["shipping"]) if handover == "shipping" and "shipping" in about else 0,
    ]
    if exemption and not (is_margin and exemption == "intra_community"):
        if rate.is_included:
            amounts = [amount - rate.tax_on(amount) for amount in amounts]
        hammer_rate, rate = Rate("0") if hammer_rate else None, Rate("0")

    hammer = sums.add(hammer_rate, price) if hammer_rate else None
    parts = [sums.add(rate, amount, is_margin) for amount in amounts]
    premium = Taxed(rate, sum(part.net for part in parts), sum(part.tax for part in parts))
    if is_margin:
        amounts = [part.net + part.tax for part in parts]
    total = (hammer.net + hammer.tax if hammer else price) + premium.net + premium.tax
    owed_by = taxes.get("hammer_owed_by", "seller")
    shown = {
        "hammer": euros(price),
        "premium": euros(amounts[0]),
        "shipping": euros(amounts[1]),
        "tax": euros(0 if is_margin else premium.tax + (hammer.tax if hammer else 0)),
        "tax_rule": rule,
        "tax_percent": rate.percent,
        "total": euros(total),
        "taxes": {
            **({"hammer": hammer.row()} if hammer else {}),
            "premium": premium.row(),
            "hammer_owed_by": owed_by,
            **({"margin_goods": taxes.get("margin_goods", "second_hand")} if is_margin else {}),
        },
    }
    return Cost(rule, hammer, premium, owed_by, total, shown)
