"""Wallets, the house's accounts, and what waits for a letter or a provider."""

from __future__ import annotations

from collections import Counter, defaultdict, deque
from dataclasses import dataclass
from typing import Callable

HOUSE = "house"


@dataclass
class Payment:
    """At the provider. `then` is told how it ended."""

    then: Callable[[str], None]
    has_ended: bool = False


class Ledger:
    def __init__(self) -> None:
        # By owner and account.
        self.balances: Counter[tuple[str, str]] = Counter()
        # What each does when it arrives, by kind, sender and addressee.
        self.letters: defaultdict[tuple[str, str, str], deque[Callable[[], None]]] = defaultdict(deque)
        # By whose they are, in the order of opening.
        self.payments: defaultdict[str, list[Payment]] = defaultdict(list)

    def book(self, amount: int, source: str, target: str, person: str = HOUSE) -> None:
        for account, change in ((source, -amount), (target, amount)):
            self.balances[person if account in ("available", "held") else HOUSE, account] += change

    def available(self, person: str) -> int:
        return self.balances[person, "available"]

    def ask_wallet(
        self, kinds: tuple[str, str], sale: str, person: str, there: Callable[[], bool], back: Callable[[bool], None]
    ) -> None:
        """A request and its answer: the wallet decides when the one arrives, the sale goes on when the other does."""

        def arrive() -> None:
            was_enough = there()
            self.letters[kinds[1], person, sale].append(lambda: back(was_enough))

        self.letters[kinds[0], sale, person].append(arrive)

    def hold(self, sale: str, person: str, amount: int, back: Callable[[bool], None]) -> None:
        def there() -> bool:
            is_enough = self.available(person) >= amount
            self.book(amount if is_enough else 0, "available", "held", person)
            return is_enough

        self.ask_wallet(("HoldDeposit", "DepositHeld"), sale, person, there, back)

    def open_payment(self, owner: str, then: Callable[[str], None]) -> Payment:
        self.payments[owner].append(Payment(then))
        return self.payments[owner][-1]

    def hear_provider(self, owner: str, place: int, result: str) -> None:
        payment = self.payments[owner][place]
        if result in ("Paid", "Held", "Declined", "Lapsed") and not payment.has_ended:
            payment.has_ended = True
            payment.then(result)

    def top_up(self, person: str, amount: int) -> None:
        self.open_payment(person, lambda end: self.book(amount if end == "Paid" else 0, "cash", "available", person))
