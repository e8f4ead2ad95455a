"""Counts lines of code, without blank lines, comments and tests."""

from __future__ import annotations

from pathlib import Path

COMMENT_STARTS = ("//", "/*", "* ", "*/", "--", "# ", '"""')
PEER = "benches/peers/microservices"
API_FOLDERS = ("apps/api/src/ticketing", "apps/api/core/src/ticketing")
# For each row, the files of Spacegrid and those of the microservices.
PARTS = {
    "lines of code: the sale": (
        [f"{folder}/**/*.rs" for folder in ("apps/rules/src/ticketing/box_office", *API_FOLDERS)],
        [f"{PEER}/{service}/*" for service in ("edge", "inventory", "orders", "seat-map")]
        + [f"benches/peers/sale/{name}.js" for name in ("hall", "messages", "tickets")],
    ),
    "lines of code: own replication, messaging and failover": (
        [f"{crate}/src/**/*.rs" for crate in ("grid", "grid/core", "data-pump", "apps/sql", "apps/sql/projections")],
        [f"{PEER}/common/*", f"{PEER}/provision.js"]
        + [f"benches/drivers/microservices/{name}.py" for name in ("postgres", "stack", "supervisor")],
    ),
}


def lines_of(patterns: list[str]) -> int:
    count = 0
    for pattern in patterns:
        files = [file for file in Path().glob(pattern) if "tests" not in str(file)]
        if not files:
            raise FileNotFoundError(f"no file matches {pattern}: update code_size.py")
        for file in files:
            code = file.read_text().partition("#[cfg(test)]\nmod tests {")[0]
            count += sum(not f"{line.strip()} ".startswith((" ", *COMMENT_STARTS)) for line in code.splitlines())
    return count
