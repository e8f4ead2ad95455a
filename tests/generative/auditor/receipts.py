"""Every receipt is in its lot's seal exactly once, and neither SQL nor a dispute's folder reveals a maximum."""

from __future__ import annotations

import base64
import hashlib
import shutil
import subprocess
import sys
from collections import Counter, defaultdict
from decimal import Decimal
from pathlib import Path

from microservices.postgres import program

from ..features.sales import SECRET_CENTS
from ..run import Run, after, until
from ..state import Exchange, NotReady
from ..world.site import execute

# Of the lots with the most receipts.
EXPORTS_MAX = 3
END_TIMEOUT_S = 20
INCLUDED = "every receipt is included exactly once"
SECRET = "no maximum can be read or guessed"


def field(text: str, name: str) -> str:
    return next(line.removeprefix(f"{name} ") for line in text.splitlines() if line.startswith(f"{name} "))


def root_of(hashes: list[bytes]) -> bytes:
    """By the recursive definition of RFC 6962."""
    if len(hashes) < 2:
        return hashes[0] if hashes else hashlib.sha256().digest()
    left = 1 << (len(hashes) - 1).bit_length() - 1
    return hashlib.sha256(b"\x01" + root_of(hashes[:left]) + root_of(hashes[left:])).digest()


@after("bid_on_lot bid_live enter_written_bid lot_receipts")
def note_receipts(run: Run, exchange: Exchange) -> None:
    reply = exchange.reply
    is_accepted = reply.get("outcome", "accepted") == "accepted"
    if exchange.fields.get("receipt") and is_accepted and "receipt" not in reply:
        sale = run.call(run.auditor, "catalogue", sale_id=exchange.fields["sale_id"])["sale"]
        if sale.get("has_receipts"):
            run.fail("an accepted bid gets its receipt", f"{exchange.call.name} answered {reply}")
    for note in [reply["receipt"]] if "receipt" in reply else reply.get("receipts", []):
        text = note.partition("\n\n")[0] + "\n"
        run.memory.receipts.setdefault(text, note)
        run.books.receipts.add(text)


def sealed_commitments(run: Run, sale_id: str, lot: str) -> Counter[bytes] | None:
    """`None` if a restore has lost the lot, or its publication."""
    read = run.attempt(run.auditor, "lot_seal", sale_id=sale_id, lot=int(lot))
    if read.code == "not_found" or (read.is_ok and read.reply["status"] != "sealed"):
        return None
    if not read.is_ok:
        raise NotReady(read.reply)
    hashes = [bytes.fromhex(one) for one in read.reply.get("commitments", [])]
    if read.reply["note"].split("\n")[1:3] != [str(len(hashes)), base64.b64encode(root_of(hashes)).decode()]:
        run.fail("a seal has the root of its commitments", str(read.reply))
    return Counter(hashes)


def end_sale(run: Run, sale_id: str) -> None:
    def has_ended() -> bool:
        read = run.attempt(run.auditor, "my_sale", sale_id=sale_id)
        # Cancelling a draft deletes it.
        return read.code == "not_found" or (read.is_ok and not read.reply["sale"]["unfinished"])

    if run.attempt(run.auditor, "cancel_sale", sale_id=sale_id).is_ok and not until(has_ended, END_TIMEOUT_S):
        raise NotReady(f"the cancelled sale {sale_id} does not end")


def check_secrets(run: Run, content: str, place: str) -> None:
    """A maximum becomes public when a price reaches it."""
    for text in run.memory.receipts:
        amount = field(text, "amount").split()[0]
        if field(text, "salt") in content:
            run.fail(f"{SECRET}:salt", f"{place} has the salt of {text}")
        if field(text, "kind") == "maximum" and Decimal(amount) % 1 == SECRET_CENTS and amount in content:
            reached = "SELECT 1 FROM lot_steps WHERE sale_id = :'sale' AND price >= :'amount'"
            if not run.sql(reached, sale=field(text, "sale"), amount=amount):
                run.fail(f"{SECRET}:amount", f"{place} has the amount of {text}")


def check_folder(run: Run, folder: Path, texts: list[str], included: list[bool]) -> None:
    """The shipped verifier accepts the lot's folder, and agrees with the auditor."""
    site, file = run.world.site, run.world.folder / "receipts.txt"
    file.write_text("\n".join(run.memory.receipts[text] for text in texts))
    keys = [
        site.admin("audit", "key")["public_key"],
        *(one["key"] for one in run.call(run.auditor, "receipt_keys")["keys"]),
    ]
    command = [sys.executable, f"{folder}/verify_dispute.py", str(folder), *keys, "--receipts", str(file)]
    printed = subprocess.run(command, capture_output=True, text=True, check=False, timeout=END_TIMEOUT_S)
    answers = [line.partition(": ")[0] for line in printed.stdout.splitlines()[-len(texts) :]]
    if answers != ["INCLUDED" if is_included else "MISSING AFTER A RESTORE" for is_included in included]:
        run.fail("the verifier agrees", f"{included}: {printed.stdout}{printed.stderr}", "restore with losses")
    files = (path for path in folder.rglob("*") if path.is_file())
    check_secrets(run, "".join(path.read_text() for path in files), "a dispute's folder")


def export(run: Run, sale_id: str, lot: str) -> Path:
    site, folder = run.world.site, run.world.folder / "dispute"

    answers = []

    def is_signed() -> bool:
        shutil.rmtree(folder, ignore_errors=True)
        words = ["audit", "dispute", sale_id, f"--lot={lot}", f"--out={folder}", f"--database-url={site.sql}"]
        answers.append(site.admin(*words, may_fail=True))
        return "fingerprint" in answers[-1]

    if not until(is_signed, END_TIMEOUT_S):
        raise NotReady(answers[-1])
    return folder


def check_receipts(run: Run) -> None:
    by_lot: defaultdict[tuple[str, str], list[str]] = defaultdict(list)
    for text in run.memory.receipts:
        by_lot[field(text, "sale"), field(text, "lot")].append(text)
    if not by_lot:
        return
    for sale in run.memory.things["sale"]:
        end_sale(run, sale.id)
    run.world.site.catch_up()
    check_secrets(run, execute(program("pg_dump"), "--data-only", run.world.site.sql), "SQL")
    for rank, (lot, texts) in enumerate(sorted(by_lot.items(), key=lambda item: -len(item[1]))):
        sealed = sealed_commitments(run, *lot)
        counts = [(sealed or Counter())[hashlib.sha256(b"\x00" + text.encode()).digest()] for text in texts]
        for text, count in zip(texts, counts, strict=True):
            # A restore with losses has put back the books of its backup.
            if count > 1 or (count == 0 and text in run.books.receipts):
                run.fail(INCLUDED, f"the seal has {count} of {text}", "restore")
        if sealed is not None and rank < EXPORTS_MAX:
            check_folder(run, export(run, *lot), texts, [count > 0 for count in counts])
