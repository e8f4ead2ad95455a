"""Line and bar charts as SVG."""

from __future__ import annotations

import math
from html import escape

WIDTH = 760
TIMELINE_HEIGHT = 220
# Distinguishable with colour blindness.
SIDE_COLOURS = ("#0072b2", "#d55e00")
PART_COLOURS = ("#009e73", "#56b4e9", "#e69f00", "#cc79a7")
GRID_COLOUR = "#dddddd"
TICKS_MAX = 7
CHARACTER_WIDTH = 7

Points = list[tuple[float, float]]


def text(x: float, y: float, content: str, anchor: str = "start", weight: str = "normal") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" text-anchor="{anchor}" font-weight="{weight}">{escape(content)}</text>'


def box(x: float, y: float, width: float, height: float, colour: str) -> str:
    return f'<rect x="{x:.1f}" y="{y:.1f}" width="{width:.1f}" height="{height:.1f}" fill="{colour}"/>'


def document(title: str, height: int, legend: dict[str, str], shapes: list[str]) -> str:
    size = f'width="{WIDTH}" height="{height}" viewBox="0 0 {WIDTH} {height}"'
    lines = [f'<svg xmlns="http://www.w3.org/2000/svg" {size} font-family="sans-serif" font-size="12" fill="#222222">']
    lines += [f"<title>{escape(title)}</title>", box(0, 0, WIDTH, height, "white"), text(12, 20, title, weight="bold")]
    x = 12
    for name, colour in legend.items():
        lines += [box(x, 31, 11, 11, colour), text(x + 16, 41, name)]
        x += 36 + CHARACTER_WIDTH * len(name)
    return "\n".join([*lines, *shapes, "</svg>\n"])


def ticks(largest: float) -> list[int]:
    """Round numbers from zero to at least `largest`."""
    largest = max(largest, 1)
    power = 10 ** max(0, math.floor(math.log10(largest / TICKS_MAX)))
    step = next(power * factor for factor in (1, 2, 5, 10) if power * factor * TICKS_MAX >= largest)
    return [step * index for index in range(math.ceil(largest / step) + 1)]


def timeline(title: str, series: dict[str, Points]) -> str:
    """Each point is a time in seconds and a value."""
    left, right, top, bottom = 62, WIDTH - 24, 58, TIMELINE_HEIGHT - 30
    times, values = (ticks(max(point[axis] for own in series.values() for point in own)) for axis in (0, 1))
    per_second, per_value = (right - left) / times[-1], (bottom - top) / values[-1]
    shapes = [text(left + time * per_second, bottom + 18, f"{time} s", "middle") for time in times]
    for value in values:
        y = bottom - value * per_value
        shapes += [box(left, y, right - left, 1, GRID_COLOUR), text(left - 6, y + 4, f"{value:,}", "end")]
    colours = dict(zip(series, SIDE_COLOURS[: len(series)], strict=True))
    for name, own in series.items():
        points = " ".join(f"{left + time * per_second:.0f},{bottom - value * per_value:.0f}" for time, value in own)
        shapes.append(f'<polyline points="{points}" fill="none" stroke="{colours[name]}" stroke-width="2"/>')
    return document(title, TIMELINE_HEIGHT, colours, shapes)


def column(timelines: list[str]) -> str:
    """One picture with the timelines below each other."""
    shapes = [f'<g transform="translate(0 {row * TIMELINE_HEIGHT})">{one}</g>' for row, one in enumerate(timelines)]
    return document("", len(timelines) * TIMELINE_HEIGHT, {}, shapes)


def stacked_bars(title: str, bars: dict[str, dict[str, float]]) -> str:
    left, top, pitch = 20 + CHARACTER_WIDTH * max(map(len, bars)), 56, 28
    scale = (WIDTH - left - 56) / max(sum(parts.values()) for parts in bars.values())
    colours = dict(zip(dict.fromkeys(name for parts in bars.values() for name in parts), PART_COLOURS, strict=False))
    shapes = []
    for index, (label, parts) in enumerate(bars.items()):
        x, y = float(left), top + index * pitch
        shapes.append(text(left - 8, y + 14, label, "end"))
        for name, value in parts.items():
            shapes.append(box(x, y, value * scale, 20, colours[name]))
            x += value * scale
        shapes.append(text(x + 6, y + 14, f"{sum(parts.values()):,.0f}"))
    return document(title, top + len(bars) * pitch + 4, colours, shapes)
