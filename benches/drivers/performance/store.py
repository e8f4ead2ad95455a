"""Each part's runs as a JSON file, with the builds and the machine that produced them."""

from __future__ import annotations

import hashlib
import json
import os
import platform
import re
import subprocess
import time
from collections.abc import Callable, Iterable
from functools import cache
from pathlib import Path
from typing import Any

from results import say

from .deployment import generator

# The builds, by the variables that name their programs.
OURS, RELEASED = "GRID", "RELEASED"
# The stored documents, by the names of their parts.
Results = dict[str, Any]


@cache
def sha256(program: str) -> str:
    return hashlib.sha256(Path(program).read_bytes()).hexdigest()


def machine() -> str:
    model = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text())
    memory_gib = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30
    processor = f"{len(os.sched_getaffinity(0))} cores of {model[1] if model else platform.machine()}"
    return f"{processor}, {memory_gib:.0f} GiB, Linux {platform.release().partition('-')[0]}"


def build(program: str, profile: str) -> dict[str, str]:
    # scripts/build-dist leaves its training's result beside the program's folder.
    if profile == "dist" and not (Path(program).parent.parent / "pgo/merged.profdata").exists():
        profile = "dist --no-pgo"
    version = subprocess.check_output([program, "--version"], text=True).strip()
    return {"sha256": sha256(program), "profile": profile, "version": version}


def origin(sides: Iterable[str], profile: str) -> dict[str, Any]:
    builds = {side: build(os.environ[side], profile) for side in sides if side in (OURS, RELEASED)}
    return {"machine": machine(), **builds, "generator": sha256(generator())}


class Record:
    """Continues a stored part if its origin and settings are the same, and otherwise renames the old file."""

    def __init__(self, path: Path, source: dict[str, Any], settings: dict[str, Any], again: bool) -> None:
        self._path, self._header = path, {"origin": source, "settings": settings}
        self.runs: dict[str, list[Any]] = {}
        if not path.exists():
            return
        stored = json.loads(path.read_text())
        changed = [key for name, own in self._header.items() for key in own if stored[name].get(key) != own[key]]
        if changed or again:
            old = path.rename(path.with_suffix(f".{stored['at']:.0f}.old"))
            say(f"  starting again (changed: {', '.join(changed) or 'nothing'}); the earlier runs are in {old}")
        else:
            self.runs = stored["runs"]

    def add(self, side: str, run: Any) -> None:
        self.runs.setdefault(side, []).append(run)
        self._path.parent.mkdir(parents=True, exist_ok=True)
        temporary = self._path.with_suffix(".new")
        temporary.write_text(json.dumps({**self._header, "at": time.time(), "runs": self.runs}))
        temporary.replace(self._path)

    def alternate(self, sides: dict[str, Callable[[], Any]], pairs: int) -> None:
        """Makes the missing runs. The order alternates, so that a drift of the machine favours no side."""
        for side in sides:
            self.runs.setdefault(side, [])
        for pair in range(pairs):
            for side in reversed(sides) if pair % 2 else sides:
                if len(self.runs[side]) <= pair:
                    say(f"  {time.strftime('%X')} {self._path.stem}, {pair + 1} of {pairs}: {side}")
                    self.add(side, sides[side]())


def read_results(directory: Path) -> tuple[Results, list[str]]:
    """Returns the complete pairs of the parts that share the newest origin, and a message for each other part."""
    stored = {path: json.loads(path.read_text()) for path in directory.glob("*.json")}
    newest: dict[str, Any] = {}
    results, conflicts = {}, []
    for path, part in sorted(stored.items(), key=lambda item: -item[1]["at"]):
        if other := [name for name, value in part["origin"].items() if newest.get(name, value) != value]:
            conflicts.append(f"{path} is from another {' and '.join(other)}")
            continue
        newest |= part["origin"]
        if pairs := min(map(len, part["runs"].values())):
            runs = {side: own[:pairs] for side, own in part["runs"].items()}
            results[path.stem] = part | {"pairs": pairs, "runs": runs}
    return results, conflicts
