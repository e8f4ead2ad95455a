"""Follows docs/operating/recovery.md on this machine, and prints the time taken and the purchases lost.

Three separately started nodes, with tokens and TLS, sell and back up on schedule. Their directories, their keys and
their PostgreSQL are deleted, then restored from backups at other addresses. This happens twice: with a database dump
that is older than the grid's backup, and with a newer one and a payment provider that cannot list its records.
Customers repeat their lost business, while a staging copy sells beside the grid. Exit code 1 if a check fails.
"""

from __future__ import annotations

import argparse
import json
import secrets
import shutil
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from random import Random
from typing import Any
from urllib.parse import urlsplit

from microservices.postgres import program, psql
from ports import free_ports
from scale_cluster import FOUNDERS, Failed

from ..world.mailbox import Mailbox
from ..world.provider import Provider
from ..world.site import PARTITIONS, Site, execute, expect
from .business import HOST, Business, Timing, buy, create_event
from .roles import Roles

ROOT = Path(__file__).resolve().parents[3]

# From scale_cluster: FOUNDERS are the IDs of the three initial nodes, and a Cluster's `keys` is its folder of keys and
# certificates. An archived entity has left the nodes' memory for the database; backups can carry copies of it.

PURCHASE_PAUSE_S = 0.1
# An event sells until it begins, and can be archived from then on.
SHORT_ON_SALE_S = 3


def lost_entities(restored: Any) -> list[str]:
    """The archived entities that the output of `grid restore` reports as unrecoverable."""
    return [entity for partition in restored["partitions"] for entity in partition.get("lost_entities", [])]


def start_s3(site: Site, folder: Path, cleanup: ExitStack) -> str:
    """Starts SeaweedFS on loopback, and returns the settings for its bucket."""
    weed = shutil.which("weed") or str(ROOT / "target/seaweedfs/bin/weed")
    expect(Path(weed).exists(), "SeaweedFS's `weed` is not on the PATH; `./test --all` installs it")
    secret = secrets.token_hex(16)
    user = {"name": "grid", "credentials": [{"accessKey": "drill", "secretKey": secret}], "actions": ["Admin"]}
    (folder / "s3.json").write_text(json.dumps({"identities": [user]}))
    (folder / "credentials").write_text(f"aws_access_key_id = drill\naws_secret_access_key = {secret}\n")
    command = [weed, "server", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false"]
    command += ["-master.peers=none", "-master.volumeSizeLimitMB=64", "-volume.max=32", "-volume.minFreeSpace=0"]
    command += ["-s3", "-s3.config=s3.json", "-s3.port.iceberg=0", "-s3.localSocket=s3", "-filer.localSocket=filer"]
    # Each of the four services needs an HTTP port and a gRPC port.
    ports = free_ports(8)
    for number, service in enumerate(("s3", "master", "volume", "filer")):
        port, grpc = ports[2 * number : 2 * number + 2]
        command += [f"-{service}.port={port}", f"-{service}.port.grpc={grpc}"]
        cleanup.callback(Path(f"/tmp/seaweedfs-{service}-grpc-{grpc}.sock").unlink, missing_ok=True)
    with (folder / "s3.log").open("w") as log:
        server = cleanup.enter_context(subprocess.Popen(command, cwd=folder, stdout=log, stderr=log))
    cleanup.callback(server.kill)
    endpoint = f"http://127.0.0.1:{ports[0]}"
    create = ["curl", "-sfm5", "--noproxy", "*", "--aws-sigv4", "aws:amz:us-east-1:s3", f"-udrill:{secret}"]
    create += ["-Hx-amz-content-sha256:UNSIGNED-PAYLOAD", "-XPUT", f"{endpoint}/backups"]
    site.wait("the bucket", lambda: subprocess.call(create) == 0)
    return f'destination = "s3://backups/drill"\nendpoint = "{endpoint}"\ncredentials_file = "{folder}/credentials"'


@dataclass(frozen=True)
class Purchase:
    # The buyer's access token.
    buyer: str
    event_id: str
    # The ticket's check-in code.
    code: str
    acknowledged_at: float


class Drill:
    """Holds what outlives a disaster: settings, the backup store and its secret key, the SQL dump, users' tokens."""

    def __init__(self, options: argparse.Namespace, folder: Path, cleanup: ExitStack) -> None:
        self.folder, self.cleanup = folder, cleanup
        self.backup_interval_s, self.step_pause_s = (3, 0.5) if options.short else (10, 5.0)
        self.config, self.secret_key, self.dump = folder / "spacegrid.toml", folder / "backup.key", folder / "sql.dump"
        self.site = Site(options.binary.resolve(), folder / "first", self.config, cleanup)
        self.random, self.customers_per_timing = Random(options.seed), 1 if options.short else 4
        self.provider, self.mailbox = Provider(), Mailbox()
        for server in (self.provider, self.mailbox):
            threading.Thread(target=server.serve_forever, daemon=True).start()
        self.config.write_text(
            f'[cluster]\npartitions = {PARTITIONS}\n[gateway.identity]\nmode = "token"\naccounts = true\n'
            f'[payments]\nprovider_url = "http://127.0.0.1:{self.provider.server_port}"\n{self.mailbox.settings()}'
            f"[pump]\naudit_root_interval_s = 1\n{self.backup_settings(options.store)}"
        )
        self.site.start(*FOUNDERS)
        self.archived_after_dump: list[str] = []
        self.host_token = self.site.token(HOST, "host")
        self.roles = Roles(self.site, self.mailbox)
        self.roles_dump = ""
        file = (ROOT / "samples/pictures/books-1.jpg").read_bytes()
        picture = "pictures/" + json.loads(self.site.request("pictures", self.host_token, file))["picture_id"]
        reads = [(picture, self.host_token), ("me/archive/orders", self.archive_an_order().buyer)]
        # Replies that are served from the database, by (path, token). They must be the same after a recovery.
        self.expected_replies = {read: self.site.request(*read) for read in reads}

    def backup_settings(self, kind: str) -> str:
        store = self.folder / "store"
        store.mkdir()
        destination = start_s3(self.site, store, self.cleanup) if kind == "s3" else f'destination = "{store}"'
        key = self.site.cli("backup", "keygen", self.secret_key)["recipient"]
        # Backups go on during the lost period, and must not displace the one that is restored.
        schedule = f"interval_s = {self.backup_interval_s}\nkeep_last = 1000"
        return f'[backup]\n{destination}\nrecipients = ["{key}"]\n{schedule}\n'

    def ticket_codes(self, buyer: str) -> list[str]:
        return [ticket["code"] for ticket in self.site.call("me/tickets", buyer)["items"]]

    def buy(self, event_id: str) -> Purchase:
        buyer = self.site.new_user("bidder")
        _, tickets = buy(self.site, buyer, event_id)
        return Purchase(buyer, event_id, tickets[0]["code"], time.time())

    def archive_an_order(self) -> Purchase:
        try:
            purchase = self.buy(create_event(self.site, SHORT_ON_SALE_S))
        except Failed:
            # A busy machine may miss the short sale.
            purchase = self.buy(create_event(self.site, 10 * SHORT_ON_SALE_S))

        def is_archived() -> bool:
            self.site.admin("event", "archive", "--all")
            return bool(self.site.call("me/archive/orders", purchase.buyer)["orders"])

        self.site.wait("the order to be archived", is_archived)
        return purchase

    @contextmanager
    def selling(self, purchases: list[Purchase]) -> Iterator[None]:
        """Buys tickets in the background while the block runs, and appends them to `purchases`."""
        event_id, stop = create_event(self.site), threading.Event()

        def sell() -> None:
            while not stop.wait(PURCHASE_PAUSE_S):
                purchases.append(self.buy(event_id))

        with ThreadPoolExecutor() as pool:
            buyers = pool.submit(sell)
            try:
                yield
            finally:
                stop.set()
            buyers.result()

    def await_backup(self) -> str:
        """Returns the name of the first scheduled backup that begins from now on."""
        now = time.time()

        def newer_backups() -> list[str]:
            listed = self.site.cli("backup", "list", f"--config={self.config}", f"--of-grid={self.site.grid_id}")
            complete = [one for one in listed["backups"] if one["is_complete"]]
            return [one["name"] for one in complete if datetime.fromisoformat(one["created_at"]).timestamp() > now]

        self.site.wait("a scheduled backup", lambda: bool(newer_backups()))
        return newer_backups()[0]

    def restore(self, backup: str, old_grid_id: str) -> Any:
        site, unpacked, restored = self.site, self.site.directory / "unpacked", self.site.directory / "restored"
        store = [f"--config={self.config}", f"--secret-key-file={self.secret_key}", f"--of-grid={old_grid_id}"]
        site.cli("backup", "verify", backup, *store, f"--unpack={unpacked}")
        sources = [f"--backup={unpacked}", f"--database-url={site.sql}"]
        return site.cli(f"--data-dir={restored}", "restore", *sources, "--nodes=1", "--accept-data-loss")

    def recover(self, name: str, backup: str) -> Any:
        """Follows docs/operating/recovery.md on a new site, up to the release. Returns the output of `grid restore`."""
        old = self.site
        site = self.site = Site(old.program, self.folder / name, self.config, self.cleanup)
        site.tokens = old.tokens
        # The new server has its superuser already, with another password.
        lines = self.roles_dump.splitlines()
        psql(site.sql, "\n".join(one for one in lines if not one.startswith(("CREATE ROLE grid;", "ALTER ROLE grid "))))
        execute(program("pg_restore"), "--single-transaction", "-d", site.sql, self.dump)
        restored = self.restore(backup, old.grid_id)
        site.adopt(Path(restored["data_dir"]))
        site.start(*FOUNDERS)
        site.admin("operator", "add", "ann")
        return restored

    def reconcile(self, records_at_loss: int, lost_charges: set[str]) -> None:
        """Does the operator's part of the reconciliation."""
        site = self.site
        if not self.provider.can_list:
            site.wait("a request for records", lambda: "cannot list" in str(site.admin("reconcile", "status")))
            early = [one for one in self.provider.records[records_at_loss:] if one["kind"] != "charge"]
            expect(not early, f"money left before the reconciliation: {early}")
            since = datetime.fromisoformat(site.admin("reconcile", "status")["since"]).timestamp()
            records = site.directory / "records.json"
            records.write_text(json.dumps(self.provider.records_since(since)))
            site.admin("reconcile", "import", str(records))
            site.admin("reconcile", "confirm")
        site.wait("refunds and payouts to resume", lambda: bool(site.admin("reconcile", "status")["is_paying"]))
        listed = {one["record"]["payment_id"]: one["id"] for one in site.admin("reconcile", "list")}
        expect(lost_charges <= listed.keys(), f"lost charges are not listed: {lost_charges - listed.keys()}")
        site.admin("reconcile", "resolve", *(listed[charge] for charge in lost_charges), "--as=dismissed")

    @contextmanager
    def staging_copy(self, business: Business) -> Iterator[None]:
        """Runs a copy of the backup during the block, with production's settings and database URL."""
        site = self.site
        copy = Site(site.program, self.folder / "staging", self.config, self.cleanup, site.sql)
        restored = copy.directory / "restored"
        copy.cli(f"--data-dir={restored}", "backup", "restore", site.directory / "unpacked", "--nodes=1", "--staging")
        copy.adopt(restored)
        copy.start(1)
        address, event_id, buyer = "tester@hall.example", create_event(copy), copy.new_user("bidder")
        copy.call("accounts/code", "", who=address)
        buy(copy, copy.new_user("bidder"), event_id)
        _, tickets = buy(copy, buyer, business.event_id)
        # If any of this reached the provider, a customer would be paid twice.
        business.serve(copy, *Timing)
        business.hold_auction(copy)
        yield
        copy.check_running()
        expect(site.rejects("wallets", buyer), "production accepts the copy's token")
        ticket = {"event_id": business.event_id, "code": tickets[0]["code"]}
        expect(site.rejects("tickets/check-in", self.host_token, **ticket), "production accepts the copy's ticket")
        expect(not self.provider.find(entity=event_id), "the copy has reached the payment provider")
        expect(not self.mailbox.login_codes(address), "the copy has sent an email")
        rows = psql(site.sql, "SELECT 1 FROM changes WHERE entity = :'event'", event=event_id)
        expect(not rows, "the copy has written to production's database")
        backups = site.cli("backup", "list", f"--config={self.config}", f"--of-grid={copy.grid_id}")
        expect(not backups["backups"], "the copy has written to production's backup store")
        copy.destroy()

    def do_lost_business(self, business: Business) -> None:
        timings = (Timing.REPEATS_BEFORE_RELEASE, Timing.REPEATS_AFTER_RECONCILIATION)
        business.serve(self.site, *timings)
        business.hold_auction(self.site)
        self.buy(business.event_id)
        business.check_paid_once(self.site, *timings)

    def destroy_and_recover(self, dump_age: str, can_list: bool) -> None:
        """Runs one drill. `dump_age` says whether the SQL dump is "older" or "newer" than the grid's backup."""
        purchases: list[Purchase] = []
        backup, last_save_began_at = "", 0.0
        self.archived_after_dump.clear()
        self.provider.can_list = can_list
        business = Business(self.site, self.provider, self.random, self.customers_per_timing)
        with self.selling(purchases):
            for step in ("dump", "backup") if dump_age == "older" else ("backup", "dump"):
                # Each step creates an event first, so the second event is only in the later of the dump and the backup.
                purchases.append(self.buy(create_event(self.site)))
                if (step, dump_age) == ("backup", "older"):
                    # This order is archived after the dump, so only the backup's copy can restore it.
                    archived = self.archive_an_order()
                    read = ("me/archive/orders", archived.buyer)
                    self.expected_replies[read] = self.site.request(*read)
                    self.archived_after_dump.append(archived.event_id)
                last_save_began_at = time.time()
                if step == "backup":
                    backup = self.await_backup()
                else:
                    self.site.catch_up()
                    execute(program("pg_dump"), "--format=custom", f"--file={self.dump}", self.site.sql)
                    self.roles_dump = execute(program("pg_dumpall"), "--roles-only", "-d", self.site.sql)
                records_at_save = len(self.provider.records)
                time.sleep(self.step_pause_s)
        self.do_lost_business(business)
        self.site.destroy()
        destroyed_at, records_at_loss = time.time(), len(self.provider.records)
        # The first of these charges may belong to a checkout that was under way during the save, and so is not lost.
        charges = [one for one in self.provider.records[records_at_save:] if one["kind"] == "charge"]
        lost_charges = {one["payment_id"] for one in charges[1:] or charges}
        restored = self.recover(dump_age, backup)
        business.serve(self.site, Timing.REPEATS_BEFORE_RELEASE, Timing.BEGINS_BEFORE_RELEASE)
        expect(len(self.provider.records) == records_at_loss, "money moved before the release")
        self.site.admin("outbox", "release")
        self.buy(purchases[0].event_id)
        took_s = time.time() - destroyed_at
        with self.staging_copy(business):
            self.reconcile(records_at_loss, lost_charges)
            business.serve(self.site, Timing.REPEATS_AFTER_RECONCILIATION)
            business.hold_auction(self.site)
            business.check_paid_once(self.site, *Timing)
        if dump_age == "older":
            expect(restored["backup"]["gaps"], "the restore reported no gap in the history")
            self.check_lost_archives_are_reported()
        expect(not lost_entities(restored), f"archived entities are lost: {restored}")
        lost = self.verify_recovery(purchases)
        self.roles.check(self.site)
        business.check_paid_once(self.site, *Timing)
        lost_since = min((purchase.acknowledged_at for purchase in lost), default=destroyed_at)
        expect(lost_since > last_save_began_at, "a purchase from before the newer backup is lost")
        print(
            f"dump {dump_age} than the grid's backup: a new payment succeeded {took_s:.1f} s after the loss; "
            f"{len(lost)} of {len(purchases)} purchases are lost, those of the last {destroyed_at - lost_since:.1f} s",
            flush=True,
        )

    def check_lost_archives_are_reported(self) -> None:
        """Restores into a spare database from a backup that lacks the copies of archived entities."""
        site, unpacked = self.site, self.site.directory / "unpacked"
        (unpacked / "pack-copies.bin").unlink()
        execute(program("createdb"), f"--maintenance-db={site.sql}", "spare")
        spare = urlsplit(site.sql)._replace(path="/spare").geturl()
        execute(program("pg_restore"), "--single-transaction", "--no-owner", "--no-acl", "-d", spare, self.dump)
        options = [f"--backup={unpacked}", f"--database-url={spare}", "--nodes=1", "--accept-data-loss"]
        reported_lost = set(lost_entities(site.cli(f"--data-dir={site.directory}/spare", "restore", *options)))
        expect(reported_lost.issuperset(self.archived_after_dump), f"the restore named {reported_lost} as lost")

    def verify_recovery(self, purchases: list[Purchase]) -> list[Purchase]:
        """Checks in the surviving tickets, verifies the database and audit trail, and returns the lost purchases."""
        site, lost = self.site, []
        for purchase in purchases:
            if purchase.code in self.ticket_codes(purchase.buyer):
                site.call("tickets/check-in", self.host_token, event_id=purchase.event_id, code=purchase.code)
            else:
                lost.append(purchase)

        def is_unchanged() -> bool:
            return all(site.request(*read) == before for read, before in self.expected_replies.items())

        site.wait("the picture and the archived orders to be as before", is_unchanged)
        verdict = site.admin("verify", f"--database-url={site.sql}")
        expect(verdict["ok"] and verdict["database"] == "compared", f"grid verify: {verdict}")
        trail = site.admin("audit", "verify", f"--database-url={site.sql}")
        # A seam is the point in the audit trail at which a restored grid took over.
        is_continued = any(partition.get("seams") for partition in trail["partitions"])
        expect(trail["ok"] and is_continued, f"the audit trail does not continue the old grid's: {trail}")
        return lost


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--store", choices=("directory", "s3"), default="directory", help="s3 needs SeaweedFS and curl")
    parser.add_argument("--short", action="store_true", help="only the older dump, and less selling")
    parser.add_argument("--no-listing", action="store_true", help="the provider cannot list in the first round either")
    parser.add_argument("--seed", type=int, default=secrets.randbits(32), help="repeats the customers' choices")


def run(options: argparse.Namespace) -> int:
    with ExitStack() as cleanup:
        folder = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="drill-")))
        # Under root, PostgreSQL runs as another user.
        folder.chmod(0o711)
        try:
            drill = Drill(options, folder, cleanup)
            drill.destroy_and_recover("older", can_list=not options.no_listing)
            if not options.short:
                drill.destroy_and_recover("newer", can_list=False)
        except (Failed, OSError, subprocess.SubprocessError) as error:
            for log in sorted(folder.glob("*/*.log")):
                print(f"---- {log.name}\n{log.read_text(errors='replace')[-3000:]}", file=sys.stderr)
            print(f"scripts/tester {options.binary} recovery --seed={options.seed}: {error}", file=sys.stderr)
            return 1
    print("earlier tickets were checked in, archived orders and the picture are unchanged, and `grid verify` passed")
    print("each refund and payout arrived once, no number repeated, and production saw nothing of the staging copy")
    return 0
