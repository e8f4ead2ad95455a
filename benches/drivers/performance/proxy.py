"""The nginx of the deployment guide, in front of a private grid."""

from __future__ import annotations

import os
import resource
import socket
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from grid_servers import START_TIMEOUT_S
from runs import ended

from .deployment import POLL_INTERVAL_S, Deployment, deployed

GUIDE = Path("docs/operating/machines.md")
LOOPBACK = "127.0.0.1"
TRUSTED_PROXIES = "SPACEGRID_GATEWAY__IDENTITY__TRUSTED_PROXIES"
# The defaults are in system folders.
TEMPORARY_FOLDERS = "".join(f"{it}_temp_path {it};" for it in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))


def configuration(grid: Deployment, port: int) -> str:
    """The guide's file, with only this machine's paths, addresses and file limit put into it."""
    text = GUIDE.read_text().split("```nginx file: nginx.conf\n")[1].split("```")[0]
    servers = "".join(f"server {url.removeprefix('http://')};" for url in grid.plain_urls)
    for old, new in (
        ("worker_rlimit_nofile 65536", f"worker_rlimit_nofile {resource.getrlimit(resource.RLIMIT_NOFILE)[1]}"),
        ("listen 443", f"listen {LOOPBACK}:{port}"),
        ("/etc/ssl/tickets.example", f"{grid.data.parent}/gateway"),
        ("server 127.0.0.1:7760; server 127.0.0.1:7761;", servers),
        ("\nhttp {", f"\nhttp {{ access_log off; {TEMPORARY_FOLDERS}"),
    ):
        if old not in text:
            raise SystemExit(f"{GUIDE} no longer has `{old.strip()}`: update {__file__}")
        text = text.replace(old, new)
    return text


def is_listening(port: int) -> bool:
    with socket.socket() as client:
        return client.connect_ex((LOOPBACK, port)) == 0


@contextmanager
def nginx(grid: Deployment, configure: Callable[[Deployment, int], str] = configuration) -> Iterator[str]:
    """Yields the proxy's URL."""
    folder = grid.data.parent
    with socket.socket() as reserved:
        # Nobody else is given this port while the socket is bound, but nginx may listen on it.
        reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reserved.bind((LOOPBACK, 0))
        port = reserved.getsockname()[1]
        (folder / "nginx.conf").write_text(configure(grid, port))
        command = [os.environ["NGINX_BIN"], "-p", str(folder), "-c", "nginx.conf", "-e", "stderr"]
        with ended(subprocess.Popen([*command, "-g", "daemon off; pid nginx.pid;"], text=True)) as process:
            deadline = time.monotonic() + START_TIMEOUT_S
            while not is_listening(port):
                if process.poll() is not None or time.monotonic() > deadline:
                    raise SystemExit("nginx does not start: see its messages above")
                time.sleep(POLL_INTERVAL_S)
            yield f"https://{LOOPBACK}:{port}"


@contextmanager
def deployed_behind_nginx(program: str) -> Iterator[Deployment]:
    """Like `deployed`, but the generator connects to nginx."""
    os.environ[TRUSTED_PROXIES] = f'["{LOOPBACK}"]'
    try:
        with deployed(program) as grid, nginx(grid) as url:
            yield Deployment(program, grid.data, [url], has_database=True)
    finally:
        del os.environ[TRUSTED_PROXIES]
