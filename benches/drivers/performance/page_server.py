"""The least that an arrival can cost: nginx's TLS handshake, and the waiting page as a compressed file."""

from __future__ import annotations

import gzip
import json
import resource
import subprocess
from pathlib import Path
from tempfile import TemporaryDirectory
from urllib.request import Request

from processes import processor_s

from .deployment import Deployment, fetch
from .proxy import LOOPBACK, TEMPORARY_FOLDERS, nginx

CONFIGURATION = """
worker_processes auto;
worker_rlimit_nofile {files};
events {{ worker_connections {files}; }}
http {{
    access_log off;
    {folders}
    server {{
        listen {address} ssl backlog=4096;
        ssl_certificate {directory}/gateway.crt;
        ssl_certificate_key {directory}/gateway.key;
        ssl_protocols TLSv1.3;
        location / {{ root {pages}; gzip_static on; }}
    }}
}}
"""


def nginx_cost_s(grid: Deployment, event: str, words: list[str]) -> float:
    """nginx's processor time for the crowd that `words` describe."""
    page = fetch(Request(f"{grid.plain_url}/event/{event}")).encode()
    # Started by root, nginx's workers run as another user, who cannot read the grid's directory.
    with TemporaryDirectory() as pages:
        Path(pages).chmod(0o755)
        Path(pages, "index.html").write_bytes(page)
        Path(pages, "index.html.gz").write_bytes(gzip.compress(page))

        def configuration(grid: Deployment, port: int) -> str:
            values = {"files": resource.getrlimit(resource.RLIMIT_NOFILE)[1], "folders": TEMPORARY_FOLDERS}
            return CONFIGURATION.format(address=f"{LOOPBACK}:{port}", directory=grid.data.parent, pages=pages, **values)

        with nginx(grid, configuration) as url:
            pid = int((grid.data.parent / "nginx.pid").read_text())
            before = processor_s(pid)
            command = grid.load_command(*words, f"--only-page={url}")
            report = json.loads(subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout)
            if report["ends"] != {"loaded": report["people"]}:
                raise SystemExit(f"nginx has not served every visitor: {report['ends']}")
            return processor_s(pid) - before
