"""Amounts, shares and times as the log has them, in cents."""

from __future__ import annotations

from datetime import datetime, timedelta, timezone
from fractions import Fraction
from math import floor
from typing import Any

EPOCH = datetime(1970, 1, 1, tzinfo=timezone.utc)


def cents(money: dict[str, str]) -> int:
    return int(Fraction(money["amount"]) * 100)


def cents_or_none(fields: dict[str, Any], name: str) -> int | None:
    return cents(fields[name]) if name in fields else None


def euros(amount: int | None) -> dict[str, str] | None:
    if amount is None:
        return None
    return {"amount": f"{'-' * (amount < 0)}{abs(amount) // 100}.{abs(amount) % 100:02}", "currency": "EUR"}


def share(percent: str) -> Fraction:
    return Fraction(percent) / 100


def rounded(exact: Fraction) -> int:
    return floor(exact + Fraction(1, 2))


def ms(moment: str) -> int:
    return (datetime.fromisoformat(moment.replace("Z", "+00:00")) - EPOCH) // timedelta(milliseconds=1)


def moment(at: int) -> str:
    return (EPOCH + timedelta(milliseconds=at)).isoformat(timespec="milliseconds").replace("+00:00", "Z")


def tiered(tiers: list[dict[str, Any]], hammer: int) -> int:
    exact, rest = Fraction(0), hammer
    for tier in reversed(tiers):
        part = max(0, rest - cents(tier["from"]))
        exact += part * share(tier["percent"])
        rest -= part
    return rounded(exact)
