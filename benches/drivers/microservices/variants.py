"""Changed versions of the inventory's stored functions."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

from .stack import Stack, sql_of

# The file, a text that occurs in it once, and its replacement.
WITHOUT_LOCKING = ("inventory/seating", " FOR UPDATE SKIP LOCKED", "")
AT_MOST_SIX_SEATS_PER_HOLD = ("inventory/holds", "_quantity > _limit", "_quantity > _limit OR _quantity > 6")


@contextmanager
def deployed(stack: Stack, variant: tuple[str, str, str]) -> Iterator[None]:
    name, old, new = variant
    original = sql_of(name)
    if original.count(old) != 1:
        raise ValueError(f"{name}.sql must contain {old!r} once: update variants.py")
    stack.databases["inventory"].migrate(original.replace(old, new))
    try:
        yield
    finally:
        stack.databases["inventory"].migrate(original)
