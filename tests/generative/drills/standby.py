"""Follows docs/operating/standby.md between two sites, whose link has 100 ms of delay in each direction.

The grid moves to the second site and back during a sale and an auction. Then the link is cut, and both sites sell.
Last, a site is killed. Exit code 1 if a check fails.
"""

from __future__ import annotations

import argparse
import asyncio
import json
import math
import signal
import subprocess
import sys
import tempfile
import threading
import time
import uuid
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from random import Random
from urllib.request import ProxyHandler, build_opener

import filler_unit
from links import Link, Relay
from ports import quiet_ports
from runs import ended
from scale_cluster import ENVIRONMENT, FOUNDERS, Failed
from scale_workload import ITEM_BYTES, UNIT_BYTES_PER_PARTITION
from spacegrid import Error, Unavailable
from spacegrid.blocking import Client

from ..world.provider import Provider
from ..world.replica import Replica, at_ports
from ..world.site import PARTITIONS, Site, expect
from .business import Business, Timing, buy, create_event
from .traffic import Traffic

DELAY_S = 0.1
FILLERS = 16
LARGE_WAIT_S = 900
# The promises of the runbook, which the short form does not check, because other tests run beside it.
PAUSE_S_MAX, TAKEOVER_S_MAX, RETIREMENT_S_MAX = 60, 120, 10


class Network:
    """The link between the sites."""

    def __init__(self) -> None:
        self._links, self._loop = (Link(), Link()), asyncio.new_event_loop()
        self._relays: dict[int, Relay] = {}
        # The loop does not keep its tasks alive.
        self._tasks: list[Future[None]] = []
        threading.Thread(target=self._loop.run_forever, daemon=True).start()
        self.heal()

    def far(self, port: int) -> int:
        """The port at which the other site reaches this one."""
        if port not in self._relays:
            self._relays[port] = Relay(port, lambda _: self._links)
            self._tasks.append(asyncio.run_coroutine_threadsafe(self._relays[port].run(), self._loop))
        return self._relays[port].port

    def cut(self) -> None:
        self._change(Link.cut)

    def heal(self) -> None:
        self._change(Link.restore)

    def _change(self, change: Callable[[Link], None]) -> None:
        async def change_both() -> None:
            for link in self._links:
                change(link)
                link.delay_s = DELAY_S

        asyncio.run_coroutine_threadsafe(change_both(), self._loop).result()


def refusal(act: Callable[[], object]) -> str:
    try:
        act()
    except Failed as error:
        return str(error)
    return "nothing is refused"


class Drill:
    def __init__(self, options: argparse.Namespace, folder: Path, cleanup: ExitStack) -> None:
        self.options, self.folder, self.cleanup = options, folder, cleanup
        self.network, self.provider = Network(), Provider()
        threading.Thread(target=self.provider.serve_forever, daemon=True).start()
        self.config = folder / "spacegrid.toml"
        self.config.write_text(
            f'[cluster]\npartitions = {PARTITIONS}\n[gateway.identity]\nmode = "token"\n'
            f'[payments]\nprovider_url = "http://127.0.0.1:{self.provider.server_port}"\n'
        )
        self.site = Site(options.binary.resolve(), folder / "grid-0", self.config, cleanup)
        self.primary = Replica(folder / "database-0", self.site.sql, self.site, cleanup)
        self.primary.promote()
        self.standby = Replica(folder / "database-1", self.far_url(self.primary), self.site, cleanup)
        # Each takeover creates a grid. Clients know all their addresses from the start.
        self.successors = [
            Site(self.site.program, folder / f"grid-{number}", self.config, cleanup, self.primary.url)
            for number in range(1, 5)
        ]
        for site in (self.site, *self.successors):
            site.choose_ports(*FOUNDERS)
            site.tokens = self.site.tokens
        self.urls = [f"http://127.0.0.1:{site.ports[1]}" for site in (self.site, *self.successors)]
        self.start()
        self.revoked = self.site.token(user := str(uuid.uuid4()))
        self.site.admin("token", "revoke", f"--user={user}")
        self.site.admin("operator", "add", "ann")
        service = self.site.cli(
            f"--data-dir={self.site.keys}", "token", "issue", f"--user={uuid.uuid4()}", "--roles=service"
        )
        self.service = service["token"]
        self.lineage = json.loads(get(f"{self.urls[0]}/health?lineage"))["lineage"]

    def far_url(self, database: Replica) -> str:
        return at_ports(database.url, self.network.far(database.port))

    def start(self) -> None:
        site = self.site
        site.sql = self.primary.url
        site.both_databases = at_ports(site.sql, self.primary.port, self.network.far(self.standby.port))
        site.public_ports = {node: self.network.far(port) for node, port in site.ports.items()}
        site.start(*FOUNDERS)

    def expect_time(self, what: str, seconds: float, seconds_max: float) -> None:
        print(f"{what}: {seconds:.1f} s", flush=True)
        expect(self.options.short or seconds <= seconds_max, f"{what}: that is more than {seconds_max} s")

    def try_to_promote(self, database: Replica, *flags: str) -> str:
        """Returns the refusal."""
        options = [f"--keys={self.site.keys}", f"--database-url={database.url}", *flags]
        return refusal(lambda: self.site.cli(f"--data-dir={self.folder}/refused", "standby", "promote", *options))

    def promote(self, *flags: str) -> Site:
        """Returns the old site."""
        old, self.site = self.site, self.successors.pop(0)
        self.primary, self.standby = self.standby, self.primary
        self.primary.promote()
        self.site.sql = self.primary.url
        self.site.restore_with("standby", "promote", f"--keys={old.keys}", f"--config={self.config}", *flags)
        again = self.try_to_promote(self.primary, "--old-site-is-stopped")
        expect("already_promoted" in again, f"a second promotion: {again}")
        self.start()
        self.site.admin("outbox", "release")
        return old

    def check_access(self) -> None:
        expect(self.site.rejects("wallets", self.revoked), "a revoked token works again")
        expect(not self.site.rejects("caller", self.service), "a service's token has stopped working")
        expect("ann" in str(self.site.admin("operator", "list")), "an operator is lost")

    def move_and_return(self) -> None:
        # The standby learns the old site's addresses from the archive.
        self.site.catch_up()
        self.standby.catch_up(self.primary.url)
        refused = self.try_to_promote(self.standby, "--old-site-is-stopped")
        expect("old_site_answers" in refused, f"a promotion while the old site sells: {refused}")
        with suppress(Unavailable), Client(self.urls, lineage="0" * 16, timeout=1) as stranger:
            raise Failed(f"a client uses an unrelated grid: {stranger.whoami()}")
        traffic = Traffic(self.site, self.urls, self.lineage)
        with traffic.running():
            for direction in ("handover", "handover back"):
                began = time.time()
                databases = [f"--database-url={self.primary.url}", f"--standby-url={self.far_url(self.standby)}"]
                self.site.admin("standby", "handover", *databases)
                old = self.promote()
                traffic.await_writes()
                self.expect_time(f"{direction}, longest pause of sales", traffic.longest_pause_s(began), PAUSE_S_MAX)
                old.kill_all()
                self.standby.rewind(self.far_url(self.primary))
            expect(not traffic.errors, f"clients got errors: {traffic.errors}")
        expect(not (lost := traffic.lost(self.site)), f"acknowledged writes are lost: {lost}")
        print(f"all {len(traffic.writes)} acknowledged bids, orders and tickets are there")
        self.check_access()

    def promote_too_early(self) -> None:
        self.standby.promote()
        self.site.wait(
            "the doctor", lambda: "two servers" in str(self.site.admin("doctor", "--no-grace", may_fail=True))
        )
        self.standby.rewind(self.far_url(self.primary))

    def sell_at_both_sites(self) -> None:
        event_id = create_event(self.site)
        buy(self.site, self.site.new_user("bidder"), event_id)
        self.site.catch_up()
        self.standby.catch_up(self.primary.url)
        self.network.cut()
        refused = self.try_to_promote(self.standby)
        expect("old_site_silent" in refused, f"an unconfirmed promotion: {refused}")
        old = self.promote("--old-site-is-stopped")
        seats = [buy(site, site.new_user("bidder"), event_id, 2)[1] for site in (old, self.site)]
        twice = set.intersection(*({ticket["seat"] for ticket in own} for own in seats))
        expect(twice, "the sites have sold different seats, so the drill proves nothing")
        old.catch_up()
        self.site.catch_up()
        self.network.heal()
        healed = time.time()
        old.wait("the old grid's retirement", lambda: not any(map(old.is_ready, FOUNDERS)))
        self.expect_time("from the link's return to the old grid's retirement", time.time() - healed, RETIREMENT_S_MAX)
        for port in old.ports.values():
            with suppress(Unavailable), Client(f"127.0.0.1:{port}", token=old.new_user("bidder"), timeout=0.5) as late:
                raise Failed(f"the old grid sells: {late.call('hold_seats', {'event_id': event_id, 'quantity': 1})}")
        expect("grid_retired" in str(old.admin("doctor", may_fail=True)), "the doctor does not name the retirement")
        databases = [f"--old-database-url={self.far_url(self.standby)}", f"--database-url={self.primary.url}"]
        found = self.site.cli("standby", "compare", self.folder / "lost", *databases)
        listed = [sale["good"] for sale in found["first_sold_twice"]]
        is_listed = len(listed) == len(twice) and all(any(seat in good for good in listed) for seat in twice)
        expect(is_listed, f"both sites have sold {twice}, and the comparison has {found}")
        print(f"sold twice, and listed: {', '.join(listed)}")
        old.kill_all()
        self.standby.rewind(self.far_url(self.primary))
        self.check_access()

    def fill(self, size_bytes: int) -> Callable[[], None]:
        """Returns a check that a sample of the state is unchanged."""
        manager, units = self.site.new_user("manager"), size_bytes // (UNIT_BYTES_PER_PARTITION * PARTITIONS) + 1
        for unit in range(units):
            (module := self.folder / "filler.wasm").write_bytes(filler_unit.assemble(f"filler{unit}"))
            self.site.admin("unit", "deploy", str(module))
        items = [f"units/filler{number % units}/item/{number}" for number in range(size_bytes // ITEM_BYTES + 1)]
        with ThreadPoolExecutor(FILLERS) as pool:
            checksums = list(pool.map(lambda item: self.site.post(f"{item}/fill", manager), items))
        self.site.catch_up()
        self.standby.catch_up(self.primary.url)

        def check() -> None:
            for item, checksum in list(zip(items, checksums, strict=True))[::100]:
                expect(self.site.call(f"{item}/checksum", manager) == checksum, f"{item} has changed")

        return check

    @contextmanager
    def watching(self) -> Iterator[Callable[[str], float]]:
        """Runs `grid standby watch`, and yields a reader of its metrics."""
        [port] = quiet_ports(1)
        command = [str(self.site.program), f"--data-dir={self.folder}/watch", "standby", "watch"]
        command += [f"--database-url={self.standby.url}", f"--keys={self.site.keys}", f"--listen=127.0.0.1:{port}"]

        def metric(name: str) -> float:
            with suppress(OSError):
                lines = get(f"http://127.0.0.1:{port}/metrics").splitlines()
                return next(float(line.split()[1]) for line in lines if line.startswith(f"standby_{name} "))
            return math.inf

        log = self.cleanup.enter_context((self.site.directory / "watch.log").open("w"))
        with ended(subprocess.Popen(command, stdout=log, stderr=log, env=ENVIRONMENT, text=True)):
            yield metric

    def lose_a_site(self) -> None:
        size_bytes = 1_000_000 if self.options.short else int(self.options.size_gb * 1e9)
        for site in (self.site, *self.successors):
            site.wait_s_max = LARGE_WAIT_S if size_bytes > 1e8 else site.wait_s_max
        self.site.wait("refunds to resume", lambda: bool(self.site.admin("reconcile", "status")["is_paying"]))
        business = Business(self.site, self.provider, Random(0), 1)
        check_state = self.fill(size_bytes)
        traffic, repeating = Traffic(self.site, self.urls, self.lineage), list(Timing)[:2]
        with traffic.running(), self.watching() as metric:
            self.site.wait(
                "a rehearsal", lambda: metric("rehearsal_failed") == 1 or metric("rehearsal_seconds") < math.inf
            )
            expect(not metric("rehearsal_failed"), "the rehearsal has failed")
            print(f"the rehearsal with {size_bytes / 1e9:g} GB of state: {metric('rehearsal_seconds'):.1f} s")
            self.site.wait("a current standby", lambda: metric("loss_seconds") < 10)
            print(f"with a working link, watch reports a loss of {metric('loss_seconds'):.1f} s")
            # The link fails first, so that refunds and sales are certainly lost.
            self.network.cut()
            business.serve(self.site, *repeating)
            business.check_paid_once(self.site, *repeating)
            traffic.await_writes()
            self.site.kill_all()
            self.primary.stop(signal.SIGQUIT)
            killed, reported_s = time.time(), metric("loss_seconds")
            self.promote("--old-site-is-stopped")
            buy(self.site, self.site.new_user("bidder"), business.event_id)
            self.expect_time("from `pg_ctl promote` to a paid ticket", time.time() - killed, TAKEOVER_S_MAX)
        lost = traffic.lost(self.site)
        lost_s = killed - min((one.acknowledged_at for one in lost), default=math.inf)
        expect(0 < lost_s <= reported_s, f"watch reported a loss of {reported_s} s, but it is {lost_s} s")
        print(f"{len(lost)} writes of the last {lost_s:.1f} s are lost; watch reported {reported_s:.1f} s")
        business.serve(self.site, *Timing)
        business.check_paid_once(self.site, *Timing)
        check_state()
        self.check_access()


def get(url: str) -> str:
    with build_opener(ProxyHandler({})).open(url, timeout=10) as response:
        return str(response.read().decode())


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--size-gb", type=float, default=1, help="of the state that is killed [%(default)s]")
    parser.add_argument("--short", action="store_true", help="a tiny state, and no limits on the times")


def run(options: argparse.Namespace) -> int:
    with ExitStack() as cleanup:
        folder = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="drill-")))
        # Under root, PostgreSQL runs as another user.
        folder.chmod(0o711)
        try:
            drill = Drill(options, folder, cleanup)
            drill.move_and_return()
            drill.promote_too_early()
            drill.sell_at_both_sites()
            drill.lose_a_site()
        except (Failed, Error, OSError, subprocess.SubprocessError) as error:
            logs = [*folder.glob("*.log"), *folder.glob("*/*.log")]
            for log in sorted(logs, key=lambda log: log.stat().st_mtime)[-8:]:
                print(f"---- {log.relative_to(folder)}\n{log.read_text(errors='replace')[-2000:]}", file=sys.stderr)
            print(f"scripts/tester {options.binary} standby: {error!r}", file=sys.stderr)
            return 1
    print("each refund and payout arrived once, revoked tokens stayed revoked, and operators and services kept theirs")
    return 0
