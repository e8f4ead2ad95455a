"""Writes a scenario's results between its markers in the manual."""

from __future__ import annotations

from pathlib import Path

from .sections import Section

PAGE = Path("docs/concepts/microservices.md")
PICTURES = Path("docs/pictures")


def write_section(name: str, section: Section, provenance: str) -> None:
    before, opening, rest = PAGE.read_text().partition(f"<!-- generated: {name} -->")
    _, closing, after = rest.partition("<!-- end -->")
    if not closing:
        raise SystemExit(f"{PAGE} has no markers for {name}: restore them, and run again with --redraw")
    blocks = [section.table]
    if section.chart:
        picture = f"microservices-{name}.svg"
        (PICTURES / picture).write_text(section.chart)
        blocks.append(f"![{section.chart_title}](../pictures/{picture})")
    PAGE.write_text("\n\n".join([before + opening, *blocks, f"<sub>`{name}`: {provenance}</sub>", closing + after]))
