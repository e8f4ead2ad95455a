"""What the tester remembers of a run: its users, their things, and the auditor's books."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Set
from dataclasses import dataclass, field
from decimal import Decimal
from enum import Enum, auto
from typing import Any

from .table import Call

Fields = dict[str, Any]
LEVEL_PERSONS = 37
LEVEL_QUEUES = 38


class NotReady(Exception):
    """A step lacks something, such as an order to refund. It is skipped."""


class LoginKind(Enum):
    # Has tokens of the grid's own key.
    KEY = auto()
    GUEST = auto()
    ACCOUNT = auto()
    # An account's token for a guest's user ID that was merged into it.
    MERGED = auto()


@dataclass(eq=False)
class Login:
    label: str
    kind: LoginKind
    user: str
    roles: set[str]
    token: str = ""
    expires_at: float = 0
    mail: str = ""
    refresh_token: str = ""
    totp_key: str = ""
    totp_step: int = 0
    account: Login | None = None
    is_over: bool = False

    @property
    def person(self) -> Login:
        return self.account or self


@dataclass(eq=False)
class Thing:
    """An event, an order, a sale or the like. Its label names the step that made it, and is the same in a replay."""

    label: str
    id: str
    owner: Login
    parent: Thing | None = None
    details: Fields = field(default_factory=dict)
    is_over: bool = False


@dataclass
class Exchange:
    call: Call
    by: Login | None
    fields: Fields
    # A body that replaces the one made of `fields`.
    body: Any = None
    # What the step had picked.
    scene: Fields = field(default_factory=dict)
    label: str = ""
    # The label of the lost request that this one repeats.
    repeats: str = ""
    # Zero without a response.
    status: int = 0
    reply: Any = None
    attempts: int = 0
    node: int = 0
    token: str = ""
    # The idempotency key; a new one if it is empty.
    key: str = ""

    @property
    def is_ok(self) -> bool:
        return 200 <= self.status < 400

    @property
    def is_rejected(self) -> bool:
        """Whether it is certain that no attempt took effect."""
        return 400 <= self.status < 500 and self.attempts == 1

    @property
    def code(self) -> str:
        return str(self.reply.get("code", "")) if isinstance(self.reply, dict) and not self.is_ok else ""

    @property
    def actor(self) -> Login:
        if self.by is None:
            raise NotReady
        return self.by


@dataclass
class Booking:
    """Money that a cashier took, or paid out if it is negative."""

    subject: tuple[str, ...]
    cashier: str
    method: str
    amount: Decimal
    # The request, for a reversal.
    fields: Fields
    # For a booking on an invoice.
    lots: Set[int]


@dataclass
class Books:
    """What the grid has acknowledged. A restore that loses data puts back an earlier copy."""

    bookings: list[Booking] = field(default_factory=list)
    # Each token with the reason why it must never work again.
    dead_tokens: dict[str, str] = field(default_factory=dict)
    # By kind and ID: the time before which it must not end by itself.
    deadlines: dict[tuple[str, str], float] = field(default_factory=dict)
    # By event: how many its room had admitted when the on-sale stopped.
    stopped_rooms: dict[str, int] = field(default_factory=dict)
    # Each destructive act with its target.
    acts: list[tuple[str, str]] = field(default_factory=list)
    # By key: the value or `None`, and when it expires.
    entries: dict[str, tuple[Any, float]] = field(default_factory=dict)
    # The texts of the bids' receipts.
    receipts: set[str] = field(default_factory=set)
    # The calls that had a request with an unknown outcome.
    unsure: set[str] = field(default_factory=set)


@dataclass
class Memory:
    """What users remember. It outlives a restore."""

    logins: list[Login] = field(default_factory=list)
    things: defaultdict[str, list[Thing]] = field(default_factory=lambda: defaultdict(list))
    # The successful commands since the last backup, and those that a restore has lost.
    recent: list[Exchange] = field(default_factory=list)
    lost: list[Exchange] = field(default_factory=list)
    # By order or user, and by request: the most money that it may send out of the provider.
    claims: defaultdict[str, dict[str, Decimal]] = field(default_factory=lambda: defaultdict(dict))
    # Every ticket that a user has seen, by its code.
    tickets: dict[str, Any] = field(default_factory=dict)
    # Every receipt that a user has seen, by its text.
    receipts: dict[str, str] = field(default_factory=dict)
    # The texts of rejected requests, with their calls.
    rejected_texts: dict[str, str] = field(default_factory=dict)
    # The payments that the reconciliation has shown to the operator.
    listed_payments: set[str] = field(default_factory=set)

    def find(self, kind: str, thing_id: str) -> Thing | None:
        return next((thing for thing in self.things[kind] if thing.id == thing_id), None)


@dataclass(frozen=True)
class Violation:
    # The invariant, and after a colon the circumstances that tell one fault from another.
    kind: str
    text: str
    # The seed of the step that broke it; empty if an audit found it.
    step: str
