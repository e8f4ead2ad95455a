"""Small halls with everything that a hall can have, and more of it than real ones."""

from __future__ import annotations

from random import Random

from hall import Json

PRICES = ("20.00", "35.50", "60.00")
# In so many of a hundred rows some seats are that.
MARKS_PERCENT = {"held_back": 20, "taken_out": 8, "accessible": 20, "companion": 15, "poor_view": 25}
# Standing places are all alike otherwise, in price too.
MARKS_OF_STANDING = ("held_back", "taken_out")


def random_row(random: Random, number: int) -> Json:
    kind = random.choices(("seats", "table", "standing"), (8, 1, 1))[0]
    count = random.randint(2, 6) if kind == "table" else random.randint(1, 16)
    names = [str(seat) for seat in range(1, count + 1)]
    row: Json = {"name": random.choice((f"{number}", f"R-{number}")), "seats": count}
    if kind != "seats":
        row[kind] = True
    elif random.random() < 0.2:
        # As in houses with odd seats on the left and even ones on the right: names say nothing about neighbours.
        names = row["seats"] = names[::2][::-1] + names[1::2]
    if kind == "seats" and count > 1 and random.random() < 0.6:
        row["aisles_after"] = random.sample(names[:-1], min(count - 1, random.randint(1, 2)))

    def some() -> list[str]:
        first = random.randrange(count)
        return names[first : first + random.randint(1, 3)]

    for mark, percent in MARKS_PERCENT.items():
        if random.randrange(100) < percent and (kind != "standing" or mark in MARKS_OF_STANDING):
            row[mark] = some()
    if random.random() < 0.3 and kind != "standing":
        row["prices"] = [{"price": random.choice(PRICES), "seats": some()}]
    if random.random() < 0.4:
        row["rank"] = random.randint(1, 3)
    return row


def random_hall(random: Random) -> list[Json]:
    sections = []
    for number in range(1, random.randint(1, 4) + 1):
        section: Json = {"name": f"Block-{number}", "price": random.choice(PRICES)}
        if random.random() < 0.15:
            section |= {"standing": True, "capacity": random.randint(1, 20)}
        else:
            section["rows"] = [random_row(random, row) for row in range(1, random.randint(1, 5) + 1)]
        if random.random() < 0.6:
            section["rank"] = random.randint(1, 2)
        sections.append(section)
    return sections
