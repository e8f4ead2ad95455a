#!/usr/bin/env python3
"""Checks the promoter's draws of a sale, with nothing but Python's own library.

    python3 verify_draws.py http://127.0.0.1:7700 SALE_ID [SEED_HASH]

Give SEED_HASH if you noted it before the sale, since a gateway that lies could show another one now.
Exit code 0: every draw is the seed's. 1: one is not. 2: it cannot be checked, or not yet.
"""

from __future__ import annotations

import json
import sys
from hashlib import sha256
from typing import Any
from urllib.request import urlopen


def main(gateway: str, sale_id: str, noted: str = "") -> int:
    rows: list[Any] = []
    while True:
        with urlopen(f"{gateway.rstrip('/')}/v1/saleroom/draws?sale_id={sale_id}&after={len(rows)}", None, 30) as got:
            page = json.load(got)
        rows += page["draws"]
        if not page["draws"] or len(rows) > 100:
            break
    if "seed" not in (promotion := page["sale"].get("promotion", {})):
        raise ValueError("the seed is published when the sale ends" if promotion else "the sale has no promoter")
    seed, one_in = bytes.fromhex(promotion["seed"]), page["sale"]["terms"]["promoter"]["one_in"]
    hashes = {promotion["seed_hash"], noted.lower() or promotion["seed_hash"]}
    wrong = [f"the seed does not have the hash {it}" for it in hashes - {sha256(seed).hexdigest()}]
    for number, row in enumerate(rows, 1):
        draw, bids = row["draw"], row.get("among", [])
        among = sorted(bid for bid, weight in zip(bids, row.get("weights", [1] * len(bids))) for _ in range(weight))
        h = sha256(b"spacegrid promoter" + seed + number.to_bytes(4, "big")).digest()
        doubles = draw["bids"] > 0 and int.from_bytes(h[:8], "big") % one_in == 0
        if draw["draw"] != number or (doubles and len({tuple(bid) for bid in among}) != draw["bids"]):
            wrong.append(f"draw {number} is missing, or the bids that it had to choose from")
        elif draw.get("doubled") != (due := among[int.from_bytes(h[8:16], "big") % len(among)] if doubles else None):
            wrong.append(f"draw {number} doubled [lot, paddle] {draw.get('doubled')}, but the seed says {due}")
    print(*wrong, f"{len(rows)} draws: " + ("NOT PROVEN" if wrong else "all are as the seed says"), sep="\n")
    return 1 if wrong else 0


if __name__ == "__main__":
    try:
        sys.exit(main(*sys.argv[1:]))
    except (OSError, ValueError, KeyError, TypeError) as error:
        print(f"nothing is checked: {error}" if len(sys.argv) in (3, 4) else __doc__)
        sys.exit(2)
