"""Compares a space with etcd and Redis."""

from __future__ import annotations

import argparse
import os
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

from build_pairs import compare_builds
from entry_memory import compare_memory
from grid_servers import NODES
from needs import allow_connections
from service_rate import compare_service
from ycsb_rates import compare_rates

PACKAGES = {"REDIS": "redis-server", "ETCD": "etcd-server"}


def positive(text: str) -> int:
    if int(text) < 1:
        raise ValueError(text)
    return int(text)


def executable(text: str) -> str:
    if not shutil.which(text):
        raise ValueError(text)
    return text


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="benches/compare-spaces", description=__doc__)
    parts = parser.add_subparsers(required=True)
    ycsb = parts.add_parser("ycsb", help="the rates of YCSB's workloads")
    ycsb.set_defaults(compare=compare_rates, programs=["REDIS", "ETCD"])
    ycsb.add_argument("--workloads", nargs="+", type=str.upper, choices=list("ABC"), default=list("ABC"))
    ycsb.add_argument("--batches", nargs="+", type=positive, default=[1, 16], help="operations in a request")
    ycsb.add_argument("--connections", type=positive, default=256)
    ycsb.add_argument("--records", type=positive, default=50_000)
    ycsb.add_argument("--seconds", type=positive, default=2, help="of each run")
    ycsb.add_argument("--rounds", type=positive, default=3)
    ycsb.add_argument("--partitions", type=positive)
    pairs = parts.add_parser("pairs", help="this build against an older one and Redis")
    pairs.set_defaults(compare=compare_builds, programs=["REDIS"])
    pairs.add_argument("--batches", nargs="+", type=positive, default=[1], help="operations in a request")
    pairs.add_argument("old", type=executable, help="the older build's `grid`, with the same profile")
    pairs.add_argument("--workloads", nargs="+", type=str.upper, choices=list("ABC"), default=list("CA"))
    ways = ["leaders", "client", "spread", "one"]
    pairs.add_argument("--via", nargs="+", choices=ways, default=ways[:3], help="see `grid load ycsb --help`")
    pairs.add_argument("--connections", type=positive, default=256)
    pairs.add_argument("--records", type=positive, default=50_000)
    pairs.add_argument("--seconds", type=positive, default=4, help="of each run")
    pairs.add_argument("--rounds", type=positive, default=5)
    pairs.add_argument("--partitions", type=positive)
    service = parts.add_parser("service", help="a service's rate against that of an exempt address")
    service.set_defaults(compare=compare_service, programs=[], connections=200, workloads=["A", "C"], batches=[1])
    service.add_argument("--seconds", type=positive, default=8, help="of each run; a rate limit's burst lasts 5")
    service.add_argument("--rounds", type=positive, default=3)
    memory = parts.add_parser("memory", help="the memory of an entry")
    memory.set_defaults(compare=compare_memory, programs=["REDIS"], connections=32)
    memory.add_argument("--thousands", type=positive, default=1000, help="of entries")
    memory.add_argument("--no-wait", action="store_true", help="stop before the idempotency records have expired")
    return parser.parse_args()


def main() -> None:
    options = arguments()
    for variable in options.programs:
        program = os.environ[variable]
        if not shutil.which(program):
            sys.exit(f"{program} is not installed: `apt-get install {PACKAGES[variable]}`, or set {variable}")
        print(subprocess.check_output([program, "--version"], text=True).splitlines()[0])
    allow_connections(NODES * options.connections)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with tempfile.TemporaryDirectory(prefix="spacegrid-spaces-") as directory:
        options.compare(Path(directory), options)


if __name__ == "__main__":
    main()
