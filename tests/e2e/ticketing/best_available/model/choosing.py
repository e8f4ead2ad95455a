"""Which seats are the best available: every placement is listed, and the least is taken.

It was written from the rules in words, without a look at the grid's code. It is slow on purpose.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace

from hall import Party, Row, Seat


@dataclass
class Placement:
    seats: list[Seat]
    # Less is better. A table or a standing area has the best value that seats can have.
    gaps: tuple[int, bool, int, int] = (0, False, -1, -1)
    # In half seats.
    from_middle: int = 0


def suits(row: Row, seat: Seat, party: Party, allows_poor_view: bool) -> bool:
    return (
        seat.is_free
        and party.price in (None, seat.price)
        and party.section in (None, row.section)
        and (party.wheelchairs > 0 or not (seat.is_for_wheelchair or seat.is_for_companion))
        and (allows_poor_view or not seat.has_poor_view)
    )


def has_its_wheelchairs(seats: list[Seat], party: Party) -> bool:
    return sum(seat.is_for_wheelchair for seat in seats) == party.wheelchairs


def left_beside(row: Row, suiting: list[bool], edge: int, step: int) -> int:
    """How many suiting seats follow a placement's outermost seat in one direction."""
    count, here = 0, edge
    while 0 <= here + step < len(row.seats):
        if row.seats[min(here, here + step)].has_aisle_after or not suiting[here + step]:
            break
        count, here = count + 1, here + step
    return count


def gaps_left(quantity: int, sides: list[int]) -> tuple[int, bool, int, int]:
    """Lone seats, whether an exact fill is spoilt, and the added gaps of odd length and of four or five seats."""
    run = quantity + sum(sides)
    return (
        sides.count(1),
        run % quantity == 0 and any(side % quantity for side in sides),
        sum(side % 2 for side in sides) - run % 2,
        sum(side in (4, 5) for side in sides) - (run in (4, 5)),
    )


def placements(row: Row, party: Party, allows_poor_view: bool) -> Iterator[Placement]:
    suiting = [suits(row, seat, party, allows_poor_view) for seat in row.seats]
    usable = [seat for seat, does in zip(row.seats, suiting) if does]
    if len(usable) < party.quantity:
        return
    if row.is_standing:
        if not party.wheelchairs:
            yield Placement(usable[: party.quantity])
    elif row.is_table:
        free = [seat for seat in row.seats if seat.is_free]
        if len(free) == party.quantity and has_its_wheelchairs(free, party):
            yield Placement(free)
    else:
        for first in range(len(row.seats) - party.quantity + 1):
            last = first + party.quantity - 1
            seats = row.seats[first : last + 1]
            is_split = any(seat.has_aisle_after for seat in seats[:-1])
            if all(suiting[first : last + 1]) and not is_split and has_its_wheelchairs(seats, party):
                sides = [left_beside(row, suiting, first, -1), left_beside(row, suiting, last, 1)]
                yield Placement(seats, gaps_left(party.quantity, sides), abs(first + last - (len(row.seats) - 1)))


def together(rows: list[Row], party: Party) -> list[Seat] | None:
    for allows_poor_view in (False, True):
        for worth in sorted({row.worth for row in rows}):
            found = [it for row in rows if row.worth == worth for it in placements(row, party, allows_poor_view)]
            if found:
                # Of equals `min` takes the first, which is the earliest in the hall.
                return min(found, key=lambda it: (it.gaps, it.from_middle)).seats
    return None


def best_available(rows: list[Row], party: Party) -> list[Seat] | None:
    """The party's seats, or none for `not_enough_seats`. The hall is left as it was."""
    if not party.apart:
        return together(rows, party)
    chosen: list[Seat] = []
    size = party.quantity
    while size > 0 and len(chosen) < party.quantity:
        size = min(size, party.quantity - len(chosen))
        piece = together(rows, replace(party, quantity=size, wheelchairs=0 if chosen else party.wheelchairs))
        if piece is None:
            size -= 1
            continue
        for seat in piece:
            seat.is_taken = True
        # That the wheelchairs' piece is small says nothing of the room for the others.
        if party.wheelchairs and not chosen:
            size = party.quantity
        chosen += piece
    for seat in chosen:
        seat.is_taken = False
    return chosen if len(chosen) == party.quantity else None
