"""One service's rate at one gateway, on two grids in mode `token` with TLS that differ only in `edge.exempt`."""

from __future__ import annotations

import json
import os
import socket
import subprocess
from argparse import Namespace
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from statistics import median

from grid_servers import running_grid
from ycsb_rates import Side, measure

SHARE_MIN = 0.8
CREATE_CERTIFICATE = (
    "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=gateway -keyout tls.key "
    "-out tls.crt -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=critical,CA:FALSE"
)


@contextmanager
def running_side(folder: Path, exempt: list[str]) -> Iterator[Side]:
    folder.mkdir()
    subprocess.run(CREATE_CERTIFICATE.split(), cwd=folder, check=True, capture_output=True)
    with socket.create_server(("127.0.0.1", 0)) as listener:
        address = f"127.0.0.1:{listener.getsockname()[1]}"
    config, data = folder / "spacegrid.toml", folder / "grid"
    config.write_text(
        f'[gateway.identity]\nmode = "token"\n[gateway.edge]\nexempt = {json.dumps(exempt)}\n[gateway.tls]\n'
        f'listen = "{address}"\ncertificate_file = "{folder}/tls.crt"\nkey_file = "{folder}/tls.key"\n'
    )
    with running_grid(os.environ["GRID"], folder, None, has_database=False, nodes=1, config=config) as grid:
        remote = [f"--url=https://{address}", f"--ca-file={folder}/tls.crt", f"--admin-token-file={data}/admin.token"]
        load = ["load", "ycsb", "--service", f"--identity-key={data}/identity.key", "--records=10000"]
        pid = int((data / "node-1/node.pid").read_text())
        yield Side(folder.name, [*grid.gateways.command, *remote, *load], [pid])


def compare_service(directory: Path, options: Namespace) -> None:
    with (
        running_side(directory / "service", []) as service,
        running_side(directory / "exempt", ["127.0.0.0/8"]) as exempt,
    ):
        found = measure([service, exempt], options)
    shares = []
    for title, runs in found.items():
        rates = {name: median(run.requests_per_s for run in rounds) for name, rounds in runs.items()}
        shares.append(rates["service"] / rates["exempt"])
        print(f"{title}: the service reaches {shares[-1]:.0%} of the exempt rate")
    if min(shares) < SHARE_MIN:
        raise SystemExit(f"the goal is {SHARE_MIN:.0%}")
