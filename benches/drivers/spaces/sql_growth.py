"""PostgreSQL's growth while ten keys of a space without history are overwritten. Needs psql.

    PYTHONPATH=benches/drivers/common python3 benches/drivers/spaces/sql_growth.py target/release/grid

The log archive's shortest retention is an hour. Instead of waiting, the later rounds backdate the archived snapshots.
"""

from __future__ import annotations

import argparse
import json
import subprocess
import tempfile
import time
import uuid
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from http import HTTPStatus
from pathlib import Path
from urllib.error import HTTPError
from urllib.request import ProxyHandler, Request, build_opener

from grid_up import grid_up

KEYS = 10
BATCH = 100
SINGLE_WRITES = 2000
# A round takes a minute. Snapshots grow for the first ten, because backdating expires no idempotency record.
ROUNDS = 14
LEVEL_ROUNDS = 3
GROWTH_BYTES_MAX = 10_000_000
TIMEOUT_S = 600
HTTP = build_opener(ProxyHandler({}))
ARCHIVE_BYTES = (
    "SELECT sum(pg_total_relation_size(name::regclass))"
    " FROM unnest(ARRAY['log_entries', 'log_snapshots', 'log_snapshot_chunks']) AS name"
)


def until(goal: str, is_reached: Callable[[], bool]) -> None:
    deadline = time.monotonic() + TIMEOUT_S
    while not is_reached():
        if time.monotonic() > deadline:
            raise SystemExit(f"timed out waiting for {goal}")
        time.sleep(0.5)


class Sessions:
    """The measured space."""

    def __init__(self, gateway: str, database: str) -> None:
        self.gateway, self.database = gateway, database

    def sql(self, query: str) -> str:
        return subprocess.check_output(["psql", self.database, "-XAtc", query], text=True).strip()

    def write(self, count: int) -> str:
        """Sends one command, and returns its last value. Values are 32 random hexadecimal digits."""
        writes = [{"op": "write", "key": f"{{all}}{at % KEYS}", "value": uuid.uuid4().hex} for at in range(count)]
        body = json.dumps({"space": "sessions", "operations": writes}).encode()
        headers = {
            "Content-Type": "application/json",
            "X-User-Id": str(uuid.UUID(int=1, version=4)),
            "Idempotency-Key": str(uuid.uuid4()),
        }

        def send() -> bool:
            try:
                with HTTP.open(Request(f"{self.gateway}/v1/space-batches", body, headers), timeout=60) as reply:
                    reply.read()
            except HTTPError as error:
                if error.code != HTTPStatus.TOO_MANY_REQUESTS and error.code < HTTPStatus.SERVICE_UNAVAILABLE:
                    raise SystemExit(error.read().decode()) from error
                return False
            return True

        until("a write", send)
        return writes[-1]["value"]

    def overwrite(self, writes: int, batch: int) -> tuple[int, int]:
        """Returns the bytes of the log archive and of the rest, after a plain vacuum."""
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(self.write, [batch] * (writes // batch)))
        last = self.write(1)
        until("the pump", lambda: last in self.sql("SELECT data FROM records"))
        self.sql("VACUUM")
        archive = int(self.sql(ARCHIVE_BYTES))
        return archive, int(self.sql("SELECT pg_database_size(current_database())")) - archive

    def expire_archive(self) -> None:
        last = int(self.sql("SELECT max(last_index) FROM log_entries"))
        # The first snapshot is due by the age of the first entry.
        self.sql(
            "UPDATE log_entries SET first_at = first_at - interval '2 hours'"
            " WHERE last_index = (SELECT min(last_index) FROM log_entries WHERE first_at IS NOT NULL)"
        )

        def is_pruned() -> bool:
            # Backdating makes a new snapshot due, and then makes that one the archive's base.
            self.sql(
                "UPDATE log_snapshots SET at = now() - interval '2 hours'"
                f" WHERE log_index <= ALL (SELECT log_index FROM log_snapshots WHERE log_index >= {last})"
            )
            return self.sql(f"SELECT count(*) FROM log_entries WHERE last_index <= {last}") == "0"

        until("the archive's pruning", is_pruned)
        self.sql("VACUUM")


def measure(sessions: Sessions, writes: int) -> None:
    empty, rest_before = sessions.overwrite(KEYS, KEYS)
    batched, rest = sessions.overwrite(writes, BATCH)
    single, _ = sessions.overwrite(SINGLE_WRITES, 1)
    print(f"{writes:,} overwrites add {(rest - rest_before) / 1e6:.2f} MB apart from the log archive")
    print(f"log archive: {(batched - empty) / writes:.0f} bytes a write in batches of {BATCH}")
    print(f"log archive: {(single - batched) / SINGLE_WRITES:.0f} bytes a single write")
    sizes = []
    for _ in range(ROUNDS):
        sessions.expire_archive()
        sizes.append(sessions.overwrite(writes // 10, BATCH)[0])
        print(f"log archive after its retention and {writes // 10:,} more writes: {sizes[-1] / 1e6:.2f} MB")
    if rest - rest_before > GROWTH_BYTES_MAX:
        raise SystemExit("the database has grown too much")
    # Without reuse, each round would add a tenth of the first growth.
    if max(sizes[-LEVEL_ROUNDS:]) - max(sizes[:-LEVEL_ROUNDS]) > (batched - empty) / 10:
        raise SystemExit("the log archive does not stay level")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("grid", help="the binary")
    parser.add_argument("--writes", type=int, default=1_000_000)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        # Under root, PostgreSQL runs as another user.
        Path(folder).chmod(0o755)
        config = Path(folder, "grid.toml")
        config.write_text("[pump]\narchive_keep_hours = 1\n")
        with grid_up(options.grid, Path(folder, "data"), "--nodes=1", "--partitions=1", f"--config={config}") as up:
            sessions = Sessions(up.ready["gateways"][0], up.ready["database"]["url"])
            subprocess.check_call([*up.command, "space", "create", "sessions", "--history=none"])
            until("the view", lambda: bool(sessions.sql("SELECT to_regclass('spaces.sessions')")))
            measure(sessions, options.writes)
            subprocess.check_call([*up.command, "verify"])
            subprocess.check_call([*up.command, "audit", "verify"])


if __name__ == "__main__":
    main()
