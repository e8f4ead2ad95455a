"""A hall as `create_event` spells it, read into rows of seats, and who has them."""

from __future__ import annotations

from dataclasses import dataclass
from decimal import Decimal
from typing import Any

Json = dict[str, Any]


@dataclass(eq=False)
class Seat:
    label: str
    price: Decimal
    is_on_sale: bool
    is_for_wheelchair: bool
    is_for_companion: bool
    has_poor_view: bool
    has_aisle_after: bool
    is_taken: bool = False

    @property
    def is_free(self) -> bool:
        return self.is_on_sale and not self.is_taken


@dataclass(eq=False)
class Row:
    section: str
    # The section's rank, then its own: the lower the better.
    worth: tuple[int, int]
    is_standing: bool
    is_table: bool
    seats: list[Seat]


@dataclass(frozen=True)
class Party:
    """Who asks for the best available, with the names that `hold_seats` has."""

    quantity: int
    section: str | None = None
    price: Decimal | None = None
    wheelchairs: int = 0
    apart: bool = False


def stored(name: object) -> str:
    """A row's or a seat's name as labels have it."""
    return str(name).replace("-", "\N{HYPHEN}")


def read_seats(section: Json, row: Json) -> list[Seat]:
    count = row["seats"]
    names = [stored(name) for name in (range(1, count + 1) if isinstance(count, int) else count)]

    def named(field: str) -> set[str]:
        said = row.get(field) or []
        return set(names) if said is True else {stored(name) for name in said}

    prices = {stored(name): other["price"] for other in row.get("prices", []) for name in other["seats"]}
    kept = named("held_back") | named("taken_out")
    accessible, companion, poor_view, aisles = map(named, ("accessible", "companion", "poor_view", "aisles_after"))
    return [
        Seat(
            label=f"{section['name']}-{stored(row['name'])}-{name}",
            price=Decimal(str(prices.get(name, section["price"]))),
            is_on_sale=name not in kept,
            is_for_wheelchair=name in accessible,
            is_for_companion=name in companion,
            has_poor_view=name in poor_view,
            has_aisle_after=name in aisles,
        )
        for name in names
    ]


def read_hall(sections: list[Json]) -> list[Row]:
    """All rows, in the hall's order."""
    return [
        Row(
            section=section["name"],
            worth=(section.get("rank", section_position), row.get("rank", row_position)),
            is_standing=bool(section.get("standing") or row.get("standing")),
            is_table=bool(row.get("table")),
            seats=read_seats(section, row),
        )
        for section_position, section in enumerate(sections, 1)
        for row_position, row in enumerate(section.get("rows") or [{"name": "GA", "seats": section["capacity"]}], 1)
    ]
