"""What a comparison needs of the machine, said before anything is started."""

from __future__ import annotations

import os
import resource
import shutil
import sys

# What a process opens beside its connections.
OWN_FILES = 1000
# By the variables that name them.
PROGRAMS = {"redis": ["REDIS"], "redis-sale": ["REDIS", "BUN"], "tarantool": ["TARANTOOL", "BUN"]}
INSTALLATIONS = {
    "REDIS": "apt-get install redis-server",
    "TARANTOOL": "apt-get install tarantool",
    "BUN": "npm install --global bun@1.5.0",
}


def require_programs(sides: list[str]) -> None:
    missing = False
    for variable, installation in INSTALLATIONS.items():
        wanting = [side for side in sides if variable in PROGRAMS[side]]
        if wanting and not shutil.which(os.environ[variable]):
            advice = f"`{installation}`, or name --sides without {' and '.join(wanting)}"
            print(f"benches/compare-writes: {os.environ[variable]} is not installed: {advice}", file=sys.stderr)
            missing = True
    if missing:
        sys.exit(2)


def allow_connections(connections: int) -> None:
    """For this process, and those that it starts."""
    count = connections + OWN_FILES
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if hard != resource.RLIM_INFINITY and hard < count:
        sys.exit(f"a process may not open {count} files: raise `ulimit -Hn`, or take fewer --connections")
    if soft != resource.RLIM_INFINITY and soft < count:
        resource.setrlimit(resource.RLIMIT_NOFILE, (count, hard))
