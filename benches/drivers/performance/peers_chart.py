"""One chart of Spacegrid's rate divided by that of each other system."""

from __future__ import annotations

from math import log2

from microservices.charts import CHARACTER_WIDTH, GRID_COLOUR, SIDE_COLOURS, WIDTH, box, document, text

ROW_HEIGHT = 22
TOP = 56
LABEL_WIDTH = 44


def ratio_bars(title: str, groups: dict[str, dict[str, float]]) -> str:
    """The scale is logarithmic, so that half and twice a rate have bars of the same length."""
    lengths = [0, *(log2(ratio) for ratios in groups.values() for ratio in ratios.values())]
    left = 24 + CHARACTER_WIDTH * max(len(name) for ratios in groups.values() for name in ratios) + LABEL_WIDTH
    scale = (WIDTH - left - LABEL_WIDTH) / max(max(lengths) - min(lengths), 1)
    equal = left - min(lengths) * scale
    faster, slower = SIDE_COLOURS
    shapes, y = [], TOP
    for heading, ratios in groups.items():
        shapes.append(text(12, y + 14, heading, weight="bold"))
        y += ROW_HEIGHT
        for name, ratio in ratios.items():
            end, label = equal + log2(ratio) * scale, f"{ratio:.2f}"
            shapes += [text(24, y + 12, name), box(equal, y - 3, 1, ROW_HEIGHT, GRID_COLOUR)]
            shapes.append(box(min(equal, end), y, abs(end - equal), 16, faster if ratio >= 1 else slower))
            shapes.append(text(end + 6, y + 12, label) if ratio >= 1 else text(end - 6, y + 12, label, "end"))
            y += ROW_HEIGHT
    return document(title, y + 8, {"Spacegrid is faster": faster, "Spacegrid is slower": slower}, shapes)
