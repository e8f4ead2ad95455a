"""Checks a lot's seals and its bidders' receipts, for verify_dispute.py.

docs/reference/receipt-format.md describes both formats.
"""

from __future__ import annotations

import base64
import hashlib
import json
import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from decimal import Decimal
from pathlib import Path
from typing import Any, Protocol

from verify_proof import is_signed

KEY_NAME = "spacegrid-receipts"
KEY = re.compile(KEY_NAME + r"\+[0-9a-f]{8}\+([A-Za-z0-9+/]{44})")
RECEIPT = "spacegrid-receipt-1"
SEAL = "spacegrid-seal-1/"
# An editor or a mail program may have replaced the dash before a signature, and wrapped the signature.
SIGNATURE = re.compile(KEY_NAME + r"\s+((?:[A-Za-z0-9+/]\n?){91}=)")
FIRST_LINE = re.compile(f"(?:{RECEIPT}|{SEAL}\\S+)$", re.MULTILINE)
FILE_BYTES_MAX = 64 << 20
# The steps that can take the lot from a bid, in the words of an explanation.
LATER_RESULTS = {
    "withdrawn": "the auction house withdrew the lot",
    "unpaid": "the buyer did not pay",
    "buyer_changed": "the auction house gave the lot to another paddle",
    "sold_afterwards": "the auction house sold the lot after the bidding",
    "second_offer": "the lot was sold by an offer after the bidding",
}


class UnusableError(Exception):
    """A file of receipts proves nothing, for the reason in its message."""


class Logged(Protocol):
    """A change with a valid proof."""

    type: str
    get: Callable[[str], Any]


@dataclass(frozen=True)
class Note:
    """A text whose signature is valid."""

    text: str

    def __getitem__(self, name: str) -> str:
        found = re.search(f"^{name} (.*)$", self.text, re.MULTILINE)
        return found[1] if found else ""

    @property
    def amount(self) -> Decimal:
        return Decimal(self["amount"].split()[0])


def roots_at(commitments: list[bytes], sizes: set[int]) -> dict[int, bytes]:
    """The RFC 6962 root of the first so many commitments, for each of the sizes."""
    sha256 = hashlib.sha256
    roots = {0: sha256().digest()}
    subtrees: list[bytes] = []
    for size, commitment in enumerate(commitments, 1):
        node, rest = commitment, size
        while rest % 2 == 0:
            node, rest = sha256(b"\x01" + subtrees.pop() + node).digest(), rest // 2
        subtrees.append(node)
        if size in sizes:
            for left in reversed(subtrees[:-1]):
                node = sha256(b"\x01" + left + node).digest()
            roots[size] = node
    return roots


def seal_problems(changes: Sequence[Logged], commitments: list[bytes]) -> Iterator[str]:
    """Finds results without a seal, and sealed bids that the folder lacks."""
    seals = {change.get("step"): change for change in changes if change.type == "Sealed"}
    has_receipts = any(change.get("has_receipts") for change in changes if change.type == "Listed")
    roots = roots_at(commitments, {seal.get("size") for seal in seals.values()})
    public_bids = number = size = 0
    for step in (change for change in changes if change.type == "Step"):
        public_bids += step.get("event") == "bid"
        seal = seals.pop(step.get("now/step"), None)
        if seal is None:
            if has_receipts and step.get("now/state") not in ("open", "held_back") and step.get("event") != "changed":
                yield f"the seal of step {step.get('now/step')} is missing"
            continue
        number, size = number + 1, seal.get("size")
        if seal.get("number") != number:
            number = seal.get("number")
            yield f"a result before seal {number} is missing"
        if seal.get("public_bids") != public_bids:
            yield f"seal {number} covers {seal.get('public_bids')} bids with a step, and the folder has {public_bids}"
        if size > len(commitments):
            yield f"seal {number} covers {size} bids, and commitments.txt has only {len(commitments)}"
        elif roots[size].hex() != seal.get("root"):
            yield f"commitments.txt differs from the bids of seal {number}"
    yield from (f"step {step} is missing, which a seal refers to" for step in seals)
    if len(commitments) > size:
        yield "commitments.txt has bids that no seal covers"


def text_of(path: Path) -> str:
    """Reads a download, or the JSON of a reply, also after Windows or an editor has saved it."""
    try:
        with path.open("rb") as file:
            data = file.read(FILE_BYTES_MAX + 1)
    except OSError as error:
        raise UnusableError(f"{path} cannot be read: {error.strerror}") from error
    if len(data) > FILE_BYTES_MAX:
        raise UnusableError(f"{path} is larger than {FILE_BYTES_MAX >> 20} MiB: split it")
    is_utf16 = data.startswith((b"\xff\xfe", b"\xfe\xff"))
    text = data.decode("utf-16" if is_utf16 else "utf-8-sig", errors="replace")
    if text.lstrip().startswith(("{", "[", '"')):
        strings = re.findall(r'"spacegrid-[^"]*"', text)
        try:
            return "\n".join(map(json.loads, strings))
        except ValueError as error:
            raise UnusableError(f"{path} is damaged JSON") from error
    return text


def lines_of(path: Path) -> list[str]:
    """Undoes what mail programs do: quoting, wrapped signatures, and words before a note's first line."""
    text = "\n".join(" ".join(line.lstrip("> \t\ufeff").split()) for line in text_of(path).splitlines())
    text = SIGNATURE.sub(lambda found: f"{KEY_NAME} {''.join(found[1].split())}\n", text)
    return FIRST_LINE.sub(r"\n\g<0>", text).splitlines()


def read_notes(path: Path, keys: list[str]) -> list[Note]:
    """The signed notes in a file. Any other text around them is skipped, such as that of an email."""
    by_id = {key.split("+")[1]: base64.b64decode(key.split("+", 2)[2])[1:] for key in keys}
    notes: list[Note] = []
    lines: list[str] = []
    for line in lines_of(path):
        name = f"note {len(notes) + 1} of {path}"
        if FIRST_LINE.match(line):
            if lines:
                break
            lines = [line]
        elif signed := SIGNATURE.search(line):
            if not lines:
                raise UnusableError(f"{name} lacks its first line: use the file as it was saved")
            text, signature = "".join(line + "\n" for line in lines), base64.b64decode(signed[1])
            key_id = signature[:4].hex()
            if key_id not in by_id:
                raise UnusableError(f"{name} needs the key {KEY_NAME}+{key_id}+... from the conditions of sale")
            if not is_signed(by_id[key_id], text.encode(), signature[4:]):
                raise UnusableError(f"{name} was changed after it was signed, or the key is mistyped")
            notes.append(Note(text))
            lines = []
        elif lines and line:
            lines.append(line)
    if lines:
        raise UnusableError(f"note {len(notes) + 1} of {path} has no whole signature: use the file as it was saved")
    if not any(note.text.startswith(RECEIPT) for note in notes):
        raise UnusableError(f"{path} has no receipt: each begins with the line {RECEIPT}")
    return notes


class SealedLot:
    """A lot's valid history, against which receipts are checked."""

    def __init__(self, changes: Sequence[Logged], commitments: list[bytes]) -> None:
        self.listed = next(change for change in changes if change.type == "Listed")
        self.seals = [change for change in changes if change.type == "Sealed"]
        self.by_number = {change.get("now/step"): change for change in changes if change.type == "Step"}
        # The latest end of the bidding.
        self.hammer: Logged | None = None
        self.limits = {it.get("paddle"): it.get("limit") for it in changes if it.type == "Paddle" and it.get("limit")}
        self.commitments = set(commitments)
        # By the step of a bid: the step that has undone it.
        self.undone: dict[int, int] = {}
        # By paddle: the steps of its bids that still stand.
        self.standing: dict[int, list[int]] = {}
        self.withdrawals: dict[int, list[int]] = {}
        self._follow_steps()

    def _follow_steps(self) -> None:
        undoable: list[Logged] = []
        bids = 0
        for number, step in self.by_number.items():
            paddle, event = step.get("paddle"), step.get("event")
            if event == "bid":
                undoable.append(step)
                self.standing.setdefault(paddle, []).append(number)
            elif event == "ended":
                self.hammer = step
            elif event == "bid_withdrawn":
                self.withdrawals.setdefault(paddle, []).append(number)
            elif event == "undone" and step.get("now/bids") < bids and undoable:
                undone = undoable.pop()
                self.standing[undone.get("paddle")].pop()
                self.undone[undone.get("now/step")] = number
            bids = step.get("now/bids")

    def fate(self, receipt: Note, others: list[Note]) -> str:
        """What became of an included bid."""
        paddle, step, seal = int(receipt["paddle"]), int(receipt["step"]), self.seals[-1]
        if step in self.undone:
            return f"The clerk undid it in step {self.undone[step]}."
        withdrawal = next((later for later in self.withdrawals.get(paddle, []) if later > step), None)
        if withdrawal is not None:
            return f"A bid of its paddle was withdrawn in step {withdrawal}."
        if seal.get("winner") == paddle:
            return f"Its paddle won the lot at {money(seal.get('price'))}."
        result, hammer = self.by_number[seal.get("step")], self.hammer
        price = hammer.get("now/price") if hammer else None
        if hammer and hammer.get("now/leader") != paddle and price and Decimal(price["amount"]) >= receipt.amount:
            why = ", with the promoter's part" if hammer.get("now/why") == "doubled" else ""
            if Decimal(price["amount"]) == receipt.amount:
                return f"Another paddle led with the same amount{why}; of equal bids, the earlier one leads."
            return f"It was outbid: the bidding ended at {money(price)}{why}."
        if result.get("event") in LATER_RESULTS:
            return f"In step {result.get('now/step')}, {LATER_RESULTS[result.get('event')]}."
        if result.get("now/leader") == paddle:
            return "It led, but the price did not reach the reserve."
        same_paddle = [other for other in others if other["paddle"] == receipt["paddle"]]
        if any((int(other["step"]), other["at"]) > (step, receipt["at"]) for other in same_paddle) or any(
            later > step for later in self.standing.get(paddle, [])
        ):
            return "A later bid or maximum of the same paddle replaced it."
        if paddle in self.limits:
            limit = money(self.limits[paddle])
            return f"It is above the price, but the paddle had a limit of {limit}, which its other lots shared."
        return (
            "It is above the price. The paddle's limit may not have covered it, or its holder may have lowered it: "
            f"an export with --paddle {paddle} shows the limit, and the holder's other receipts show a change."
        )

    def includes(self, receipt: Note) -> bool:
        return hashlib.sha256(b"\x00" + receipt.text.encode()).digest() in self.commitments

    def verdict(self, receipt: Note, included: list[Note]) -> tuple[str, str]:
        """The answer, and its explanation."""
        if (receipt["sale"], receipt["lot"]) != (self.listed.get("sale_id"), str(self.listed.get("lot"))):
            return "NOT CHECKED", f"It is for lot number {receipt['lot']} of sale {receipt['sale']}: export that lot."
        if self.includes(receipt):
            return "INCLUDED", self.fate(receipt, included)
        seal = self.seals[-1] if self.seals else None
        if seal is None or (receipt["grid"] == seal.get("grid") and int(receipt["step"]) >= seal.get("step")):
            return "NOT CHECKED", "The folder has no result after this bid: export the lot again once it has one."
        restores = {restore["from_grid"]: restore["complete_until"] for restore in seal.get("restores") or []}
        # These times have one format, so they compare as text.
        if receipt["grid"] == seal.get("grid") or receipt["at"] < restores.get(receipt["grid"], ""):
            return "MISSING", f"The grid accepted this bid, and seal {seal.get('number')} does not include it."
        return (
            "MISSING AFTER A RESTORE",
            f"Grid {receipt['grid']} accepted this bid, and grid {seal.get('grid')} made the seal. "
            "A restore lay between them, and a restore can lose the last bids before a failure.",
        )

    def differing_seal(self, note: Note) -> str | None:
        """Compares a seal that a bidder was shown with the same seal in the audit trail."""
        origin, size, root = note.text.split("\n")[:3]
        for seal in self.seals:
            name = (f"{SEAL}{seal.get('sale_id')}/{seal.get('lot')}", seal.get("grid"), str(seal.get("number")))
            price = money(seal.get("price")) if seal.get("price") else ""
            content = (str(seal.get("size")), seal.get("root"), str(seal.get("winner") or ""), price)
            shown = (size, base64.b64decode(root).hex(), note["winner"], note["price"])
            if name == (origin, note["grid"], note["number"]) and content != shown:
                return f"DIFFERENT: the bidder's copy of seal {note['number']} differs from the folder's."
        return None

    def report(self, notes: list[Note]) -> tuple[bool, list[str]]:
        """Whether every receipt is included, and a line for each."""
        receipts = list(dict.fromkeys(note for note in notes if note.text.startswith(RECEIPT)))
        included = [receipt for receipt in receipts if self.includes(receipt)]
        lines = []
        for receipt in receipts:
            answer, why = self.verdict(receipt, included)
            bid = f"{receipt['kind']} bid of {receipt['amount']} by paddle {receipt['paddle']} at {receipt['at']}"
            lines.append(f"{answer}: {bid.removeprefix('amount ')}. {why}")
        differing = [line for note in notes if note.text.startswith(SEAL) and (line := self.differing_seal(note))]
        return len(included) == len(receipts) and not differing, lines + differing


def money(value: dict[str, str]) -> str:
    return f"{value['amount']} {value['currency']}"
