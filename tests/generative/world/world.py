"""Three nodes and a standalone gateway in mode `token`, with PostgreSQL, a mail server and two payment providers."""

from __future__ import annotations

import threading
from contextlib import ExitStack
from pathlib import Path
from socketserver import BaseServer

from microservices.postgres import program
from performance.stripe import Stripe
from scale_cluster import FOUNDERS, running_postgres

from .clocks import GATEWAY, Clocks
from .mailbox import Mailbox
from .provider import Provider
from .replica import Replica
from .site import PARTITIONS, Site, execute

PROVIDER_LATENCY_S = 0.01
SERVER_POLL_S = 0.05
# Each user has an address of their own, as behind a proxy. One process makes all requests, so the rates are high.
SETTINGS = f"""
[cluster]
partitions = {PARTITIONS}

[gateway.identity]
mode = "token"
accounts = true
guests_may_buy = true
trusted_proxies = ["127.0.0.1"]
consent_version = "1"
consent_url = "https://arena.example/privacy"

[gateway.edge]
exempt = []
address_requests_per_s = 100000
user_requests_per_s = 100000

[webhooks]
allowed = ["127.0.0.1"]
allow_http = true

[pump]
audit_root_interval_s = 3
heed_database_clock = false
"""


class World:
    def __init__(self, binary: Path, folder: Path, cleanup: ExitStack, has_backups: bool, older: Path | None) -> None:
        self.folder, self._cleanup, self.has_backups = folder, cleanup, has_backups
        self.clocks = Clocks(folder)
        self.stripe, self.mailbox = Stripe(self.clocks.now), Mailbox()
        self.stripe.latency_s = PROVIDER_LATENCY_S
        # Stripe makes no payouts.
        self.bank = Provider(self.clocks.now)
        self.bank_url = f"http://127.0.0.1:{self.bank.server_port}"
        for server in (self.stripe, self.mailbox, self.bank):
            self._serve(server)
        self.config, self.backup_key = folder / "spacegrid.toml", folder / "backup.key"
        self.site = Site(binary, folder / "site-0", self.config, cleanup, clocks=self.clocks)
        # The grids that restores have replaced, oldest first.
        self.old_sites: list[Site] = []
        payments = self.stripe.settings(folder).replace("[payments]", f'[payments]\nprovider_url = "{self.bank_url}"')
        self.config.write_text(SETTINGS + payments + self.mailbox.settings() + self._backup_settings() * has_backups)
        self.site.older_programs = dict.fromkeys((*FOUNDERS, GATEWAY), older) if older else {}
        self._start()

    def _serve(self, server: BaseServer) -> None:
        threading.Thread(target=server.serve_forever, args=(SERVER_POLL_S,), daemon=True).start()
        self._cleanup.enter_context(server)
        self._cleanup.callback(server.shutdown)

    def _backup_settings(self) -> str:
        (self.folder / "backups").mkdir()
        key = self.site.cli("backup", "keygen", self.backup_key)["recipient"]
        schedule = "interval_s = 5\nkeep_last = 1000"
        return f'[backup]\ndestination = "{self.folder}/backups"\nrecipients = ["{key}"]\n{schedule}\n'

    def _start(self) -> None:
        self.site.start(*FOUNDERS)
        self.site.restart_gateway()
        self.stripe.gateways = [f"http://127.0.0.1:{port}" for port in self.site.ports.values()]

    def _replace_site(self, sql: str) -> Site:
        old = self.site
        old.kill_all()
        self.old_sites.append(old)
        directory = self.folder / f"site-{len(self.old_sites)}"
        self.site = Site(old.program, directory, self.config, self._cleanup, sql, self.clocks)
        return old

    def restore(self, backup: tuple[Path, Path] | None) -> None:
        """Kills the grid, and restores it from its database, or from an unpacked backup and a dump."""
        old = self._replace_site(self.site.sql)
        site, sources = self.site, [f"--keys={old.keys}"]
        if backup:
            sources.append(f"--backup={backup[0]}")
            site.sql = self._cleanup.enter_context(running_postgres(site))
            execute(program("pg_restore"), "--single-transaction", "--no-owner", "--no-acl", "-d", site.sql, backup[1])
        site.restore_with("restore", *sources, "--accept-data-loss")
        self._start()

    def new_standby(self) -> Replica:
        return Replica(self.folder / f"standby-{len(self.old_sites)}", self.site.sql, self.site, self._cleanup)

    def promote(self, standby: Replica, *flags: str) -> None:
        """Kills the grid, and starts its successor on the standby."""
        old = self._replace_site(standby.url)
        standby.promote()
        self.site.restore_with("standby", "promote", f"--keys={old.keys}", *flags)
        self._start()
