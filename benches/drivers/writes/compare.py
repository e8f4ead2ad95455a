"""The write path beside others: see benches/compare-writes, which starts this."""

from __future__ import annotations

import json
import signal
import sys

from beside_others import beside_others
from needs import allow_connections, require_programs
from options import STAGES, arguments, works
from stages import by_stage
from two_grids import two_grids


def main() -> None:
    options = arguments()
    require_programs(options.sides)
    allow_connections(options.connections)
    # Exit normally, so that the servers are stopped.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    compare = by_stage if options.work == [STAGES] else beside_others if options.sides else two_grids
    found = {}
    for name, result in compare(works(options), options):
        found[name] = result.document
        if not options.json:
            print(f"\n{result.text}", flush=True)
    if options.json:
        print(json.dumps(found))


if __name__ == "__main__":
    main()
