"""Writes the manual's page from its template, which has a marker for each scenario's results."""

from __future__ import annotations

import re
from pathlib import Path

from .sections import Section

PAGE = Path("docs/concepts/microservices.md")
PICTURES = Path("docs/pictures")
TEMPLATE = Path(__file__).with_name("page.md.in")
MARKER = r"<!-- generated: (\w+) -->"
END = "<!-- end -->"


def write_page(measured: dict[str, str]) -> None:
    """The other scenarios keep their published results, because measuring all of them takes long."""
    results = dict(re.findall(rf"(?s){MARKER}\n\n(.*?)\n\n{END}", PAGE.read_text())) | measured

    def filled(marker: re.Match[str]) -> str:
        return "\n\n".join([marker[0], results.get(marker[1], "Not measured yet."), END])

    PAGE.write_text(re.sub(MARKER, filled, TEMPLATE.read_text()))


def write_section(name: str, section: Section, provenance: str) -> None:
    blocks = [section.table]
    if section.chart:
        picture = f"microservices-{name}.svg"
        (PICTURES / picture).write_text(section.chart)
        blocks.append(f"![{section.chart_title}](../pictures/{picture})")
    write_page({name: "\n\n".join([*blocks, f"<sub>`{name}`: {provenance}</sub>"])})
