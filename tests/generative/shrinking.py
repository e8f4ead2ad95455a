"""Removes steps from a failure while it still occurs, and stores it as a file that can be replayed."""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Callable, Iterator
from pathlib import Path

from .generator import Line, Result
from .state import Violation

FEATURES_LINE = "features "


def halves(count: int) -> Iterator[set[int]]:
    """Ranges of indexes, from halves down to single steps, the last first."""
    size = count // 2
    while size:
        yield from (set(range(start, start + size)) for start in reversed(range(0, count, size)))
        size //= 2


def guesses(failure: Result, violation: Violation) -> Iterator[set[str]]:
    """Large sets of steps that probably do not matter, by their seeds."""
    lines = failure.lines
    last = next((index for index, line in enumerate(lines) if line.seed == violation.step), len(lines))
    yield {line.seed for line in lines[last + 1 :]}
    yield {line.seed for line in lines if line.is_needless}
    named = {one for line in lines for one in line.ids if one in violation.text or line.seed == violation.step}
    yield {line.seed for line in lines if named and line.ids and not line.ids & named}
    yield {line.seed for line in lines if line.name == "pass_time"}


def shrink(failure: Result, violation: Violation, replay: Callable[[list[Line]], Result], seconds: float) -> Result:
    """Each trial needs a new world, so the likeliest large cuts come first."""
    deadline = time.monotonic() + seconds

    def try_without(seeds: set[str]) -> None:
        nonlocal failure
        kept = [line for line in failure.lines if line.seed not in seeds or line.seed == violation.step]
        if len(kept) < len(failure.lines) and time.monotonic() < deadline:
            result = replay(kept)
            if any(one.kind == violation.kind for one in result.violations):
                failure = result

    for seeds in guesses(failure, violation):
        try_without(seeds)
    # The frequent names come first, and are tried last: they are the main business of their features.
    names = [name for name, _ in Counter(line.name for line in failure.lines).most_common()]
    for indexes in halves(len(names)):
        try_without({line.seed for line in failure.lines if names.index(line.name) in indexes})
    lines = failure.lines
    for indexes in halves(len(lines)):
        try_without({line.seed for index, line in enumerate(lines) if index in indexes})
    return failure


def text_of(result: Result, kind: str) -> str:
    [violation] = [one for one in result.violations if one.kind == kind]
    head = "".join(f"# {line}\n" for line in f"Broken: {kind}\n{violation.text}".splitlines())
    steps = "".join(f"{line.name} {line.seed}  # {line.description}\n" for line in result.lines)
    return f"{head}{FEATURES_LINE}{' '.join(result.features)}\n{steps}"


def read_steps(path: Path) -> tuple[list[str], list[Line]]:
    rows = [words for text in path.read_text().splitlines() if (words := text.partition("#")[0].split())]
    if not rows or rows[0][0] != FEATURES_LINE.strip() or any(len(words) != 2 for words in rows[1:]):
        raise SystemExit(f"{path}: expected a line `features NAME…`, and then a name and a seed on each line")
    return rows[0][1:], [Line(name, seed) for name, seed in rows[1:]]
