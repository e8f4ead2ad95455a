#!/usr/bin/env python3
"""Verifies a folder of `grid audit dispute` offline. It needs only Python, and the two other scripts beside it.

    python3 verify_dispute.py FOLDER PUBLIC_KEY... [RECEIPT_KEY... --receipts FILE...]

A PUBLIC_KEY is 64 hexadecimal digits, as `grid audit key` shows it. A RECEIPT_KEY begins with `spacegrid-receipts+`,
and is in the conditions of sale. Get both from a source that you trust, not from the folder. Give several if the
operator has changed a key. A FILE has a bidder's receipts; keep it outside the folder.

The exit code is 0 if the folder is valid and includes every receipt, 1 if it is not valid, 2 if the arguments or the
receipts cannot be used, and 3 if a receipt is not included.
"""

from __future__ import annotations

import gc
import hashlib
import json
import os
import re
import sys
from collections.abc import Callable, Iterator
from datetime import datetime, timedelta
from itertools import zip_longest
from pathlib import Path
from typing import Any

# In the folder itself, a cache of compiled code would be an extra file.
sys.dont_write_bytecode = True

from verify_proof import leaf_of, wrong_with  # noqa: E402
from verify_receipts import KEY, SealedLot, UnusableError, read_notes, seal_problems  # noqa: E402

FORMAT = "spacegrid-dispute-1"
CHECKSUMS = "SHA256SUMS"
TEXTS = ("README.txt", "timeline.txt")
COMMITMENTS = "commitments.txt"
# Folders of earlier versions lack these, and a lot without a seal has no commitments.
OPTIONAL = ("verify_dispute.py", "verify_proof.py", "verify_receipts.py", COMMITMENTS)
HASH = re.compile("[0-9a-f]{64}")
MONEY_FIELDS = {"amount", "currency"}
EPOCH = datetime(1970, 1, 1)
# A shorter time between two segments is no interruption.
GAP_MIN = timedelta(seconds=1)
# The steps of a live lot that only a clerk can cause.
CLERK_EVENTS = ("called", "skipped", "ask_changed", "paused", "resumed", "undone", "reopened", "ended")
# The kinds of staff entry whose number is not a lot's.
PADDLE_ENTRIES = ("paddle_number", "early_invoice")

# For each type of change: the templates of its line, with the paths of their values. `{text}` is quoted free text.
PHRASES = {
    "Listed": [
        ("catalogue entry of lot number {}", "lot"),
        (": label {text}", "about/label"),
        (", title {text}", "about/title"),
        (", starting price {}", "about/start"),
        (", closing {}", "about/closing"),
    ],
    "Opened": [("the sale is published: ask {}", "now/ask")],
    "Step": [
        ("step {}", "now/step"),
        (": {}", "event"),
        (" of paddle {}", "paddle"),
        (" for {}", "amount"),
        ("; the lot is {}", "now/state"),
        (", phase {}", "now/live/phase"),
        (", paddle {} leads", "now/leader"),
        (" ({})", "now/live/channel"),
        (" at {}", "now/price"),
        (", price rule: {}", "now/why"),
        (", reserve met: {}", "now/reserve_met"),
        (", ask {}", "now/ask"),
        (", no hammer before {}", "now/live/hammer_from"),
    ],
    "LiveBid": [
        ("online bid of paddle {}", "paddle"),
        (" for {}", "amount"),
        (": {}", "outcome"),
        ("; received at {}", "received_at"),
        (", the bidder had seen step {}", "seen_step"),
        (", the lot was at step {}", "found_step"),
    ],
    "Clerk": [
        ("clerk: {}", "request/action"),
        (", paddle {}", "request/paddle"),
        (", amount {}", "request/amount"),
        ("; caused step {}", "step"),
        (", the clerk had seen step {}", "request/step"),
        (", user {}", "by"),
    ],
    "Paddle": [
        ("registration of paddle {}", "paddle"),
        (": user {}", "user"),
        (", kind {}", "kind"),
        (", limit {}", "limit"),
        (", deposit {}", "deposit"),
    ],
    "Corrected": [
        ("staff entry: {}", "kind"),
        (", paddle {}", "paddle"),
        (" in place of paddle {}", "previous_paddle"),
        (" at {}", "amount"),
        (", reason {text}", "reason"),
        ("; user {}", "by"),
    ],
    "Ring": [("auctioneer's message: {text}", "notices/message/text")],
    "Recorded": [
        ("video segment {text}", "file"),
        (" of ring {}", "ring"),
        (" from {}", "started_at"),
        (" to {}", "ended_at"),
        (", SHA-256 {}", "sha256"),
    ],
    "Sealed": [
        ("seal {}", "number"),
        (" of step {}", "step"),
        (": the lot is {}", "state"),
        (" to paddle {}", "winner"),
        (" at {}", "price"),
        ("; bids: {}", "size"),
        (", of which public: {}", "public_bids"),
        (", root {}", "root"),
    ],
}
# The path of the lot's number, for the types of change that belong to one lot.
LOT_PATHS = {"Listed": "lot", "Opened": "now/lot", "Step": "now/lot", "LiveBid": "lot", "Clerk": "lot", "Sealed": "lot"}


class InvalidError(Exception):
    """The folder fails verification, for the reasons in `args`."""


class Change:
    """The content of a valid proof."""

    def __init__(self, fact: Any) -> None:
        ((self.type, body),) = json.loads(fact["payload"])["Domain"]["Saleroom"].items()
        self.place = (int(fact["partition"]), int(fact["log_index"]), int(fact["seq"]))
        self.name = "{}-{}-{}".format(*self.place)
        self.at = EPOCH + timedelta(milliseconds=fact["at_ms"])
        self.sale_id: str = fact["entity"]
        # Returns the value at a path such as `now/price`, or None.
        self.get: Callable[[str], Any] = by_path(body).get
        self.line = line_of(self) if self.type in PHRASES else ""


def by_path(body: dict[str, Any], prefix: str = "") -> dict[str, Any]:
    """A sum of money is one value. Any other object is only `True`, beside the paths of its fields."""
    values = {}
    for key, value in body.items():
        path = sys.intern(prefix + key)
        if type(value) is dict and value.keys() != MONEY_FIELDS:
            values[path] = True
            values.update(by_path(value, path + "/"))
        else:
            values[path] = value
    return values


def require_none(problems: list[str]) -> None:
    if problems:
        raise InvalidError(*problems)


def blocks_of(path: str) -> Iterator[bytes]:
    """Uses no file object, which would take longer than reading a proof does."""
    file = os.open(path, os.O_RDONLY | getattr(os, "O_BINARY", 0))
    try:
        while block := os.read(file, 1 << 16):
            yield block
    finally:
        os.close(file)


def hash_file(path: str) -> str:
    digest = hashlib.sha256()
    for block in blocks_of(path):
        digest.update(block)
    return digest.hexdigest()


def files_in(folder: str, prefix: str = "") -> Iterator[tuple[str, str]]:
    """Yields the name and the path of each file."""
    for entry in os.scandir(folder):
        if entry.is_dir(follow_symlinks=False):
            yield from files_in(entry.path, f"{prefix}{entry.name}/")
        elif entry.is_file(follow_symlinks=False):
            yield prefix + entry.name, entry.path
        else:
            # A link could show other content later, and a device might never end.
            raise InvalidError(f"{prefix}{entry.name} is not a regular file")


def format_time(at: datetime) -> str:
    return at.isoformat(timespec="milliseconds") + "Z"


def parse_time(text: str) -> datetime:
    return datetime.fromisoformat(text.removesuffix("Z"))


def check_files(folder: Path) -> dict[str, str]:
    """Returns the listed hash of each file, and checks it unless `read_proof` will."""
    found = dict(files_in(str(folder)))
    if found.pop(CHECKSUMS, None) is None:
        raise InvalidError(f"{CHECKSUMS} is missing from {folder}")
    lines = (folder / CHECKSUMS).read_text(encoding="utf-8").splitlines()
    listed = {name: digest for digest, _, name in (line.partition("  ") for line in lines)}
    problems = []
    for name in sorted({*found, *listed, *TEXTS}):
        if name not in found:
            problems.append(f"{name} is missing")
        elif name not in listed or not (name in TEXTS + OPTIONAL or name.startswith(("proofs/", "video/"))):
            problems.append(f"{name} is extra")
        elif not name.startswith("proofs/") and hash_file(found[name]) != listed[name]:
            problems.append(f"{name} was changed")
    require_none(problems)
    return listed


class Proofs:
    """Checks many proofs. Those under one root share its signature, and most of their paths."""

    def __init__(self, keys: list[bytes]) -> None:
        self.keys = keys
        # By a root's hash: its fields, and the hashes known to be in its tree, by their height and position.
        self.trees: dict[str, tuple[Any, dict[tuple[int, int], bytes]]] = {}

    def wrong_with(self, proof: Any) -> str | None:
        root, nodes = self.trees.get(proof["root"]["root"], (None, {}))
        fact = proof["fact"]
        is_plain = isinstance(fact["payload"], str) and "\n" not in fact["kind"] + fact["entity"]
        if root == proof["root"] and is_plain and fact["partition"] == root["partition"]:
            is_known, path = self.climb(proof, nodes)
            if is_known and proof["format"] == "spacegrid-proof-1":
                nodes.update(path)
                return None
        signer = bytes.fromhex(proof["root"]["public_key"])
        if wrong := wrong_with(proof, signer if signer in self.keys else self.keys[0]):
            return wrong
        self.trees[proof["root"]["root"]] = (proof["root"], self.climb(proof, {})[1])
        return None

    @staticmethod
    def climb(proof: Any, known: dict[tuple[int, int], bytes]) -> tuple[bool, dict[tuple[int, int], bytes]]:
        """Hashes upwards from a leaf. Returns whether that meets a known hash, and the hashes on the way."""
        place, last, node = proof["leaf_index"], proof["root"]["leaves"] - 1, leaf_of(proof["fact"])
        height, siblings, path = 0, iter(proof["path"]), {}
        while (height, place) not in known and 0 <= place <= last:
            path[height, place] = node
            if last == 0:
                break
            if place ^ 1 <= last:
                other = path[height, place ^ 1] = bytes.fromhex(next(siblings, ""))
                if len(other) != len(node):
                    return False, path
                node = hashlib.sha256(b"\x01" + (other + node if place % 2 else node + other)).digest()
            height, place, last = height + 1, place // 2, last // 2
        return known.get((height, place)) == node, path


def read_proof(folder: str, name: str, listed_hash: str, proofs: Proofs) -> Change:
    content = b"".join(blocks_of(f"{folder}/{name}"))
    if hashlib.sha256(content).hexdigest() != listed_hash:
        raise InvalidError(f"{name} was changed")
    try:
        proof = json.loads(content)
        if wrong := proofs.wrong_with(proof):
            raise InvalidError(f"{name}: {wrong}")
        change = Change(proof["fact"])
    except (ValueError, KeyError, TypeError, AttributeError) as error:
        raise InvalidError(f"{name} is no proof of a sale's change: {error!r}") from error
    if change.type not in PHRASES or name != f"proofs/{change.name}.json":
        raise InvalidError(f"{name} is extra")
    return change


def check_subject(changes: list[Change]) -> None:
    lots = {change.get(LOT_PATHS[change.type]) for change in changes if change.type in LOT_PATHS}
    lots |= {it.get("number") for it in changes if it.type == "Corrected" and it.get("kind") not in PADDLE_ENTRIES}
    if not any(change.type == "Listed" for change in changes):
        raise InvalidError("the proof of the lot's catalogue entry is missing")
    if len(lots) > 1 or len({change.sale_id for change in changes}) > 1:
        raise InvalidError("the proofs are of several lots or sales")


def words(value: Any) -> str:
    if isinstance(value, bool):
        return "yes" if value else "no"
    if isinstance(value, dict):
        return f"{value['amount']} {value['currency']}"
    return str(value).replace("_", " ")


def is_absentee_bid(change: Change) -> bool:
    return bool(change.get("event") == "bid" and change.get("now/live/phase") == "waiting")


def line_of(change: Change) -> str:
    line = f"{format_time(change.at)}  {change.name:<12}  "
    for template, path in PHRASES[change.type]:
        if (value := change.get(path)) is None:
            continue
        if "{text}" in template:
            line += template.replace("{text}", json.dumps(value, ensure_ascii=False))
        elif path == "event" and is_absentee_bid(change):
            line += template.replace("{}", "absentee bid")
        else:
            line += template.replace("{}", words(value))
    return line


def check_timeline(folder: Path, changes: list[Change]) -> None:
    expected = [f"{FORMAT}, sale {changes[0].sale_id}", "", *(change.line for change in changes), ""]
    lines = (folder / "timeline.txt").read_bytes().decode(errors="replace").split("\n")
    for number, (line, proved) in enumerate(zip_longest(lines, expected), 1):
        if line != proved:
            raise InvalidError(f"line {number} of timeline.txt disagrees with the proofs, which say: {proved or '-'}")


def omissions(changes: list[Change]) -> Iterator[str]:
    """Finds the changes that others refer to, and that have no proof."""
    steps = {0} | {change.get("now/step") for change in changes if change.type in ("Opened", "Step")}
    caused = {change.get("step") for change in changes if change.type == "Clerk"}
    # An online bid and its step have the same log index.
    accepted = {change.place[:2] for change in changes if change.get("outcome") == "accepted"}
    placed = {change.place[:2] for change in changes if change.get("event") == "bid"}
    entries = {change.place[:2] for change in changes if change.type == "Corrected"}
    bids, previous = 0, None
    for change in changes:
        named = []
        if change.type == "LiveBid":
            named = [change.get("found_step")]
            if change.get("outcome") == "accepted" and change.place[:2] not in placed:
                yield f"the step of the accepted bid {change.name} is missing"
        elif change.type == "Clerk":
            # Before these actions, the ring may have shown another lot.
            is_opening = change.get("request/action") == "open" or change.get("request/lot")
            named = [change.get("step")] + ([] if is_opening else [change.get("request/step")])
        elif change.type == "Step":
            step, event = change.get("now/step"), change.get("event")
            is_live_bid = event == "bid" and not is_absentee_bid(change)
            # After an outage, the grid itself repeats a fair warning.
            is_first_warning = event == "fair_warning" and previous != event
            needs_cause = change.get("now/live") and (is_live_bid or is_first_warning or event in CLERK_EVENTS)
            if needs_cause and step not in caused and change.place[:2] not in accepted:
                yield f"the clerk's action or online bid that caused step {step} is missing"
            is_hammer = event == "ended" and change.get("now/state") == "sold"
            is_below_reserve = is_hammer and change.get("now/reserve_met") is False
            if (is_below_reserve or event in ("buyer_changed", "sold_afterwards")) and change.place[:2] not in entries:
                yield f"the staff entry for step {step} is missing"
            if change.get("now/bids") > bids + (event == "bid"):
                yield f"a bid before step {step} is missing"
            bids, previous = change.get("now/bids"), event
        yield from (f"step {step} is missing, which {change.name} refers to" for step in named if step not in steps)


def open_times(changes: list[Change]) -> Iterator[tuple[int, datetime, datetime]]:
    """Yields the ring, start and end of each time during which the lot was open."""
    opened = None
    steps = [change for change in changes if change.type == "Step"]
    for step in steps:
        is_open = step.get("now/live/phase") in ("open", "fair_warning", "paused")
        if is_open and not opened:
            opened = step
        if opened and (not is_open or step is steps[-1]):
            yield opened.get("now/live/ring"), opened.at, step.at
            opened = None


def check_video(hashes: dict[str, str], changes: list[Change]) -> list[str]:
    """Compares the video files with their logged hashes. Returns notes on the video that the folder lacks."""
    notes = []
    logged: dict[str, Change] = {}
    for change in (change for change in changes if change.type == "Recorded"):
        name = f"video/ring-{change.get('ring')}-{change.get('file')}"
        if logged.setdefault(name, change).get("sha256") != change.get("sha256"):
            notes.append(f"{name} was logged again with another hash; the first one counts")
    files = [name for name in hashes if name.startswith("video/")]
    require_none([f"{name} is extra: no proof has its hash" for name in files if name not in logged])
    require_none(
        [f"{name} differs from its logged hash" for name in files if hashes[name] != logged[name].get("sha256")]
    )
    notes += [f"{name} was recorded, but is not in the folder" for name in logged if name not in hashes]
    for ring, begin, end in open_times(changes):
        reached = begin
        segments = (logged[name] for name in files if logged[name].get("ring") == ring)
        covered = sorted((parse_time(it.get("started_at")), parse_time(it.get("ended_at"))) for it in segments)
        for start, stop in [*covered, (end, end)]:
            if min(start, end) - reached >= GAP_MIN:
                notes.append(f"there is no video from {format_time(reached)} to {format_time(min(start, end))}")
            reached = max(reached, stop)
    return notes


def read_commitments(folder: Path, hashes: dict[str, str]) -> list[bytes]:
    lines = (folder / COMMITMENTS).read_text(encoding="utf-8").splitlines() if COMMITMENTS in hashes else []
    if not all(map(HASH.fullmatch, lines)):
        raise InvalidError(f"{COMMITMENTS} has a line that is no hash")
    return list(map(bytes.fromhex, lines))


def seal_line(lot: SealedLot) -> str:
    if not lot.listed.get("has_receipts"):
        return "This lot has no seal, because its sale was created before there were receipts."
    if not lot.seals:
        return "The folder has no result of this lot, and so no seal."
    return f"The folder has every bid of seal {lot.seals[-1].get('number')}: {lot.seals[-1].get('size')} in all."


def verify(folder: Path, keys: list[bytes]) -> tuple[SealedLot, list[str]]:
    """Returns the lot of a valid folder and the report on it, or raises InvalidError."""
    hashes, proofs, path = check_files(folder), Proofs(keys), str(folder)
    read = (read_proof(path, name, hashes[name], proofs) for name in sorted(hashes) if name.startswith("proofs/"))
    changes = sorted(read, key=lambda change: change.place)
    check_subject(changes)
    commitments = read_commitments(folder, hashes)
    require_none([*omissions(changes), *seal_problems(changes, commitments)])
    check_timeline(folder, changes)
    notes = check_video(hashes, changes)
    latest = {change.type: change for change in changes}
    segments = sum(name.startswith("video/") for name in hashes)
    lot = SealedLot(changes, commitments)
    return lot, [
        f"VALID: {len(changes)} proofs, the timeline and {segments} video segments of sale {changes[0].sale_id}",
        *(latest[change_type].line for change_type in ("Listed", "Step") if change_type in latest),
        seal_line(lot),
        *(f"NOTE: {note}" for note in notes),
        f"Fingerprint: {hash_file(f'{folder}/{CHECKSUMS}')}",
        "This does not prove that the folder is complete: rejected bids, messages, edits or the end could be left out.",
    ]


def main(arguments: list[str]) -> int:
    given = [argument.strip() for argument in arguments[2:]]
    keys = [bytes.fromhex(key) for key in given if HASH.fullmatch(key.lower())]
    receipt_keys = [key for key in given if KEY.fullmatch(key)]
    others = [other for other in given if not HASH.fullmatch(other.lower()) and other not in receipt_keys]
    files = [Path(other) for other in others[1:] if other != "--receipts"]
    if not keys or (others and not (others[0] == "--receipts" and files and receipt_keys)):
        print(__doc__)
        return 2
    # The proofs have no cycles, and looking for some would take a third of the time.
    gc.disable()
    try:
        notes = [note for file in files for note in read_notes(file, receipt_keys)]
        lot, report = verify(Path(arguments[1]), keys)
        includes_all, verdicts = lot.report(notes)
        code, report = 0 if includes_all else 3, report + verdicts
    except UnusableError as error:
        code, report = 2, [f"UNUSABLE: {error}"]
    except InvalidError as error:
        code, report = 1, [f"INVALID: {problem}" for problem in error.args]
    except (OSError, UnicodeError) as error:
        code, report = 1, [f"INVALID: the folder cannot be read: {error}"]
    # File names and titles must not send commands to the terminal.
    printable = ("".join(letter if letter.isprintable() else "?" for letter in line) + "\n" for line in report)
    sys.stdout.write("".join(printable))
    return code


if __name__ == "__main__":
    sys.exit(main(sys.argv))
