"""The time to verify a lot with many bids. Two bidders outbid each other, so every bid also has a proof of its own."""

from __future__ import annotations

import argparse
import json
import subprocess
import sys
import time
import uuid
from datetime import UTC, datetime, timedelta
from http.client import HTTPConnection
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from grid_up import grid_up
from results import say
from scratch import scratch_directory

HOST = 99
BIDDERS = (1, 2)
PARTY = {"name": "A name", "address": "1 High Street"}
RECEIPTS = 20
ROUNDS = 3
VERIFY_S_MAX = 10
SIGNED_TIMEOUT_S = 300


class Sale:
    """A published sale with one lot, whose increment stays one euro."""

    def __init__(self, gateway: str) -> None:
        self._connection = HTTPConnection(urlsplit(gateway).netloc, timeout=60)
        self.id = ""
        first_end = (datetime.now(UTC) + timedelta(days=1)).isoformat()
        steps = [{"from": euros(0), "step": euros(1)}]
        terms = {"title": "Sale", "currency": "EUR", "issuer": PARTY, "first_end": first_end, "steps": steps}
        self.id = self.call(HOST, "create", terms=terms | {"extension_s": 0})["sale_id"]
        self.call(HOST, "set-lots", lots=[{"label": "1", "title": "Jug", "start": euros(1)}])
        self.call(HOST, "publish")
        for bidder in BIDDERS:
            self.call(bidder, "register", billing=PARTY)

    def call(self, user: int, path: str, **fields: Any) -> Any:
        body = json.dumps(fields | ({"sale_id": self.id} if self.id else {})).encode()
        self._connection.request("POST", f"/v1/saleroom/{path}", body, {"X-User-Id": str(uuid.UUID(int=user))})
        reply = json.load(self._connection.getresponse())
        if "code" in reply or "ignored" in reply:
            raise SystemExit(f"{path} failed: {reply}")
        return reply

    def bid_and_close(self, bids: int) -> list[str]:
        """Returns some of the receipts."""
        receipts = []
        for bid in range(1, bids + 1):
            wants_receipt = bid % max(1, bids // RECEIPTS) == 0
            reply = self.call(BIDDERS[bid % 2], "bid", lot=1, amount=euros(bid), receipt=wants_receipt)
            if wants_receipt:
                receipts.append(reply["receipt"])
                say(f"  {bid:,} bids")
        self.call(HOST, "run-lot", lot=1, act="hold_back")
        end = datetime.now(UTC) + timedelta(seconds=2)
        self.call(HOST, "run-lot", lot=1, act="release", ends_at=end.isoformat())
        return receipts


def euros(amount: int) -> dict[str, str]:
    return {"amount": f"{amount}.00", "currency": "EUR"}


def export(command: list[str], sale: Sale, folder: Path) -> Path:
    """Repeats the export until the hammer has fallen and is signed."""
    deadline = time.monotonic() + SIGNED_TIMEOUT_S
    while time.monotonic() < deadline:
        time.sleep(5)
        began = time.monotonic()
        out = folder / f"lot-{began:.0f}"
        words = ["audit", "dispute", sale.id, "--lot=1", f"--out={out}"]
        if not subprocess.call([*command, *words], stdout=subprocess.DEVNULL) and (out / "commitments.txt").exists():
            say(f"the export took {time.monotonic() - began:.1f} s")
            return out
    raise SystemExit("the lot's seal is not signed: see the errors above")


def measure(command: list[str], sale: Sale, bids: int, folder: Path) -> None:
    (folder / "receipts.txt").write_text("\n".join(sale.bid_and_close(bids)))
    lot = export(command, sale, folder)
    keys = [json.loads(subprocess.check_output([*command, "audit", "key"]))["public_key"]]
    keys += [one["key"] for one in json.loads(subprocess.check_output([*command, "call", "receipt_keys"]))["keys"]]
    verify = [sys.executable, f"{lot}/verify_dispute.py", str(lot), *keys, "--receipts", f"{folder}/receipts.txt"]
    times = []
    for _ in range(ROUNDS):
        began = time.monotonic()
        report = subprocess.check_output(verify, text=True)
        times.append(time.monotonic() - began)
        if f": {bids} in all." not in report:
            raise SystemExit(f"the seal does not cover {bids} bids:\n{report}")
        say(f"the verifier found {report.count('INCLUDED')} receipts among {bids:,} bids in {times[-1]:.1f} s")
    if max(times) > VERIFY_S_MAX:
        raise SystemExit(f"the verifier needed more than {VERIFY_S_MAX} s")


def main() -> None:
    parser = argparse.ArgumentParser(prog="benches/measure-receipts", description=__doc__)
    parser.add_argument("grid", help=argparse.SUPPRESS)
    parser.add_argument("--bids", type=int, default=100_000)
    options = parser.parse_args()
    with scratch_directory() as folder:
        (folder / "grid.toml").write_text("[pump]\naudit_root_interval_s = 5\n")
        words = ["--nodes=1", "--partitions=1", f"--config={folder}/grid.toml"]
        with grid_up(options.grid, folder / "data", *words) as up:
            measure(up.command, Sale(up.ready["gateways"][0]), options.bids, folder)


if __name__ == "__main__":
    main()
