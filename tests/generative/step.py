"""One step's choices. They depend on the step's seed, so they stay much the same when other steps are removed."""

from __future__ import annotations

import hashlib
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from random import Random
from typing import TypeVar

from .run import Run
from .state import Fields, Login, LoginKind, NotReady, Thing

# How likely a step picks a cancelled event or an erased user, compared with another.
WEIGHT_IF_OVER = 0.04

Item = TypeVar("Item")
Labelled = TypeVar("Labelled", Login, Thing)


def euros(amount: object) -> Fields:
    return {"amount": f"{amount:.2f}", "currency": "EUR"}


class Step:
    def __init__(self, run: Run, seed: str) -> None:
        self.run, self.seed, self.random = run, seed, Random(seed)
        self.call, self.memory, self.time = run.call, run.memory, run.clocks.text
        self._texts = 0

    def chance(self, probability: float) -> bool:
        return self.random.random() < probability

    def choose(self, items: Iterable[Item]) -> Item:
        listed = list(items)
        if not listed:
            raise NotReady
        return listed[int(self.random.random() * len(listed))]

    def one_of(self, *items: Item) -> Item:
        return self.choose(items)

    def pick(self, candidates: Iterable[Labelled]) -> Labelled:
        """Rendezvous hashing: the choice changes only if the chosen candidate is missing."""
        salt, is_careless = self.random.random(), self.chance(WEIGHT_IF_OVER)
        listed: list[Labelled] = [one for one in candidates if is_careless or not one.is_over]
        if not listed:
            raise NotReady
        return max(listed, key=lambda one: hashlib.sha256(f"{salt}{one.label}".encode()).digest())

    def thing(self, kind: str, fits: Callable[[Thing], object] = bool) -> Thing:
        return self.pick(filter(fits, self.memory.things[kind]))

    def limit(self, kind: str, most: int) -> None:
        """Keeps things few, so that steps meet at them."""
        if sum(not thing.is_over for thing in self.memory.things[kind]) >= most:
            raise NotReady

    def login(self, role: str = "", kind: LoginKind | None = None) -> Login:
        logins = self.memory.logins
        return self.pick(one for one in logins if (not role or role in one.roles) and kind in (None, one.kind))

    def buyer(self) -> Login:
        return self.pick(one for one in self.memory.logins if one.roles & {"bidder", "buyer"})

    def text(self) -> str:
        self._texts += 1
        return f"q{self.seed}{self._texts:03x}"

    def party(self) -> Fields:
        return {"name": self.text(), "address": "1 Quay"}


# Picks what a call is about. Its values fill required fields of the same name; its logins can be named as the caller.
Subject = Callable[[Step], Fields]
Arguments = Callable[[Step, Fields], Fields]


@dataclass(frozen=True)
class Recipe:
    """How to make a call that is likely to succeed."""

    by: str
    subject: Subject
    arguments: Arguments
    weight: float


@dataclass
class Feature:
    """Calls and other steps that a seed switches on together."""

    name: str
    needs: Sequence[Feature] = ()
    recipes: dict[str, Recipe] = field(default_factory=dict)
    # Each returns a description of what it did.
    actions: dict[str, tuple[Callable[[Step], str], float]] = field(default_factory=dict)

    def calls(
        self,
        names: str,
        by: str,
        subject: Subject = lambda _: {},
        arguments: Arguments = lambda _step, _scene: {},
        weight: float = 1,
    ) -> None:
        """`by` is a login of the subject, a role, `buyer`, `admin` or `nobody`."""
        for name in names.split():
            self.recipes[name] = Recipe(by, subject, arguments, weight)

    def queries(self, names: str, by: str, subject: Subject = lambda _: {}) -> None:
        self.calls(names, by, subject, weight=0.15)

    def call(
        self, names: str, by: str, subject: Subject = lambda _: {}, weight: float = 1
    ) -> Callable[[Arguments], Arguments]:
        def register(arguments: Arguments) -> Arguments:
            self.calls(names, by, subject, arguments, weight)
            return arguments

        return register

    def action(self, weight: float) -> Callable[[Callable[[Step], str]], Callable[[Step], str]]:
        def register(perform: Callable[[Step], str]) -> Callable[[Step], str]:
            self.actions[perform.__name__] = perform, weight
            return perform

        return register
