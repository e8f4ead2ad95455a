"""What buyers are promised, checked on an answer itself, so that a mistake which grid and model share is found too.

A row is looked at as a picture, such as `..x|.##.`: a seat that the party could have, one that it could not, an aisle,
and the seats that it got.
"""

from __future__ import annotations

import re
from collections.abc import Collection

from hall import Party, Row, Seat

# A single seat beside the party, and no other beyond it.
LONE = re.compile(r"(?<!\.)\.(?=#)|(?<=#)\.(?!\.)")


def picture(row: Row, party: Party, with_poor_view: bool, got: Collection[Seat] = ()) -> str:
    def sign(seat: Seat) -> str:
        if seat in got:
            return "#"
        is_special = seat.is_for_wheelchair or seat.is_for_companion or (seat.has_poor_view and not with_poor_view)
        is_wished = party.section in (None, row.section) and party.price in (None, seat.price)
        return "." if seat.is_free and is_wished and not is_special else "x"

    return "".join(sign(seat) + "|" * seat.has_aisle_after for seat in row.seats)


def choices(row: Row, party: Party, with_poor_view: bool) -> list[int]:
    """How many lone seats each way of seating the party in a row would leave."""
    drawn, size = picture(row, party, with_poor_view), party.quantity
    if row.is_standing:
        return [0] if drawn.count(".") >= size else []
    if row.is_table:
        return [0] if drawn.count(".") == size == sum(seat.is_free for seat in row.seats) else []
    starts = (at for at in range(len(drawn)) if drawn.startswith("." * size, at))
    return [len(LONE.findall(drawn[:at] + "#" * size + drawn[at + size :])) for at in starts]


def row_of_all(rows: list[Row], party: Party, got: list[Seat]) -> Row | None:
    """The row in which they are next to each other, if they are."""
    row = next(row for row in rows if got[0] in row.seats)
    drawn = picture(row, party, True, got)
    is_together = drawn.count("#") == len(got) if row.is_standing or row.is_table else "#" * len(got) in drawn
    return row if is_together else None


def broken_by_refusal(rows: list[Row], party: Party) -> str | None:
    if any(choices(row, party, True) for row in rows):
        return "they are refused, and there is room"
    if party.apart and sum(picture(row, party, True).count(".") for row in rows if not row.is_table) >= party.quantity:
        return "they are refused, and would sit apart"
    return None


def broken_promise(rows: list[Row], party: Party, got: list[Seat] | None) -> str | None:
    """What is wrong with an answer, in the hall as it was before."""
    if got is None:
        return None if party.wheelchairs else broken_by_refusal(rows, party)
    if len(set(got)) != party.quantity or not all(seat.is_free for seat in got):
        return "these are not so many free seats"
    own = row_of_all(rows, party, got)
    if own is None and not party.apart:
        return "they sit apart, or across an aisle"
    if party.wheelchairs:
        places = sum(seat.is_for_wheelchair for seat in got)
        return None if places == party.wheelchairs else f"they have {places} places for wheelchairs"
    if own is None:
        return "they sit apart, and there is room" if any(choices(row, party, True) for row in rows) else None
    poor = any(seat.has_poor_view for seat in got)
    if poor and any(choices(row, party, False) for row in rows):
        return "they see poorly, and there is room where they would not"
    if any(choices(row, party, poor) for row in rows if row.worth < own.worth):
        return "there is room further in front"
    lone = 0 if own.is_standing or own.is_table else len(LONE.findall(picture(own, party, poor, got)))
    if any(other < lone for row in rows if row.worth == own.worth for other in choices(row, party, poor)):
        return "a lone seat is left that a choice of equal worth avoids"
    return None
