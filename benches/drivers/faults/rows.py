"""The faults. Each begins, yields for the measurement, and checks that it took effect. The caller restores links."""

import asyncio
import secrets
import signal
from collections.abc import AsyncIterator, Callable, Iterable
from dataclasses import dataclass, field
from functools import partial
from itertools import permutations
from math import inf
from pathlib import Path
from statistics import median
from time import monotonic

from .cluster import NODES, STANDALONE, Cluster, Tool
from .disks import HANG
from .entities import AUCTION_LEADER, SALE_LEADER, create_space
from .ledger import Outcome
from .load import Load
from .service import Limits
from .waiting import becomes_true, in_background, wait_for

VICTIM = AUCTION_LEADER
PEERS = [node for node in NODES if node != VICTIM]
# This node is at neither end of the broken link.
OBSERVER = 2
INBOUND = [(other, VICTIM) for other in (*PEERS, STANDALONE)]
OUTBOUND = [(VICTIM, other) for other in (*PEERS, STANDALONE)]
ALL_LINKS = INBOUND + OUTBOUND
PEER_LINKS = [pair for pair in ALL_LINKS if STANDALONE not in pair]
ONE_LINK = [pair for pair in ALL_LINKS if SALE_LEADER in pair]

FLAP_S = 2
SLOW_SYNC_MS = 500
OUTAGE_S = 6
# More than the entries in flight can hold, so that the leader sheds load.
RUSH_WRITES = 2000
# Below a connection's limit of requests in flight.
BURST_WRITES = 50
ROUND_TRIP_S = 0.25
ROUND_TRIPS_MAX = 1.4
NARROW_BITS_PER_S = 25_000_000
MISSED_BYTES = 30_000_000
VALUE_BYTES = 50_000
BULK_WRITERS = 4
SENT_RATIO_MAX = 1.25
CATCH_UP_S_MAX = 35


@dataclass
class Trial:
    cluster: Cluster
    load: Load
    limits: Limits
    problems: list[str]
    note: str = ""
    paused: str | None = None
    # Known after the measurement.
    elections: int = 0
    findings: list[str] = field(default_factory=list)

    def require(self, holds: bool, problem: str) -> None:
        if not holds:
            self.problems.append(problem)

    def require_withheld(self, pairs: Iterable[tuple[int, int]]) -> None:
        """Checks each pair of processes, since the direction that only carries replies may stay empty."""
        links = self.cluster.links
        for one, other in pairs:
            withheld = links[one, other].withheld_bytes + links[other, one].withheld_bytes
            self.require(withheld > 0, f"the fault had no effect between processes {one} and {other}")

    def require_silent_victim(self, since: float) -> None:
        name = self.cluster.gateways[VICTIM].name
        has_served = any(write.is_success for write in self.load.sent_between(since) if write.source == name)
        self.require(not has_served, f"the fault had no effect: {name} still answered")


async def cut(pairs: list[tuple[int, int]], trial: Trial) -> AsyncIterator[None]:
    for pair in pairs:
        trial.cluster.links[pair].cut()
    yield
    trial.require_withheld(pairs)


async def black_hole(trial: Trial) -> AsyncIterator[None]:
    for pair in ALL_LINKS:
        trial.cluster.links[pair].black_hole()
    yield
    trial.require_withheld(ALL_LINKS)


async def flapping(trial: Trial) -> AsyncIterator[None]:
    async def flap() -> None:
        while True:
            for pair in ALL_LINKS:
                trial.cluster.links[pair].cut()
            await asyncio.sleep(FLAP_S)
            for pair in ALL_LINKS:
                trial.cluster.links[pair].restore()
            await asyncio.sleep(FLAP_S)

    async with in_background(flap()):
        yield
    trial.require_withheld(ALL_LINKS)


async def pause(trial: Trial) -> AsyncIterator[None]:
    trial.cluster.processes[VICTIM].send_signal(signal.SIGSTOP)
    trial.paused, start = trial.cluster.gateways[VICTIM].name, monotonic()
    yield
    trial.require_silent_victim(start)
    trial.cluster.processes[VICTIM].send_signal(signal.SIGCONT)


async def kill(trial: Trial) -> AsyncIterator[None]:
    start = monotonic()
    await trial.cluster.stop(VICTIM, signal.SIGKILL)
    dead = monotonic()
    yield
    trial.require_silent_victim(dead)
    survivors = {trial.cluster.gateways[process].name for process in (*PEERS, STANDALONE)}
    writes = [one for one in trial.load.sent_between(start, start + trial.limits.settle_s) if one.source in survivors]
    trial.require(all(write.is_success for write in writes), "requests failed at other gateways during the failover")
    trial.note = f"writes pause for at most {max(write.latency_s for write in writes):.2f} s"
    trial.cluster.start(VICTIM)


async def delayed_disk(sync_ms: int, trial: Trial) -> AsyncIterator[None]:
    disk = trial.cluster.disks[VICTIM]
    disk.delay(sync_ms)
    yield
    trial.require(disk.has_delayed, "the fault had no effect: the binary must link the C library dynamically")
    disk.delay(0)


async def fill(cluster: Cluster, node: int) -> Path:
    return await asyncio.to_thread(cluster.disks[node].fill, cluster.processes[node].pid)


async def is_read_only(cluster: Cluster, node: int) -> bool:
    return not (await cluster.status(node))["wal"]["writable"]


async def full_disk(trial: Trial) -> AsyncIterator[None]:
    filler = await fill(trial.cluster, VICTIM)
    yield
    trial.require(await is_read_only(trial.cluster, VICTIM), "the fault had no effect: the log is writable")
    filler.unlink()


async def all_disks_full(trial: Trial) -> AsyncIterator[None]:
    fillers = [await fill(trial.cluster, node) for node in NODES]
    for node in NODES:
        await wait_for(f"node {node} to notice its full disk", partial(is_read_only, trial.cluster, node))
    start = monotonic()
    await asyncio.sleep(OUTAGE_S)
    trial.require(any(not write.is_success for write in trial.load.sent_between(start)), "the fault stopped no write")
    for filler in fillers:
        filler.unlink()
    freed = monotonic()
    yield
    answers = [write.answered for write in trial.load.sent_between(freed) if write.outcome is Outcome.ACKNOWLEDGED]
    trial.note = f"writes resume {min(answers, default=inf) - freed:.1f} s after the disks have room"


async def all_disks_stalled(trial: Trial) -> AsyncIterator[None]:
    disks, gateways = trial.cluster.disks.values(), list(trial.cluster.gateways.values())
    for disk in disks:
        disk.delay(HANG)
    start = monotonic()
    async with asyncio.TaskGroup() as rush:
        for number in range(RUSH_WRITES // BURST_WRITES):
            rush.create_task(trial.load.burst(gateways[number % len(gateways)], BURST_WRITES))
        await asyncio.sleep(OUTAGE_S)
        has_stalled = await becomes_true(lambda: any(disk.has_delayed for disk in disks))
        trial.require(len(trial.load.sent_between(start)) >= RUSH_WRITES, "the rush missed the stall")
        trial.require(has_stalled, "the fault had no effect: the binary must link the C library dynamically")
        is_acknowledged = any(write.outcome is Outcome.ACKNOWLEDGED for write in trial.load.sent_between(start))
        trial.require(not is_acknowledged, "a write was acknowledged although no disk could store it")
        for disk in disks:
            disk.delay(0)
        yield


async def distance(trial: Trial) -> AsyncIterator[None]:
    for sender, receiver in permutations(NODES, 2):
        trial.cluster.links[sender, receiver].delay_s = ROUND_TRIP_S / 2
    start = monotonic() + trial.limits.settle_s
    yield
    writes = trial.load.sent_between(start, start + trial.limits.window_s)
    latency_s = max(
        median(
            one.latency_s for one in writes if (one.source, one.item[0]) == (trial.cluster.gateways[node].name, kind)
        )
        for node, kind in ((SALE_LEADER, "hold"), (AUCTION_LEADER, "bid"))
    )
    trial.note = f"a write at the leader takes {1000 * latency_s:.0f} ms at the median"
    trial.require(ROUND_TRIP_S <= latency_s <= ROUND_TRIPS_MAX * ROUND_TRIP_S, f"{trial.note}, not one round trip")
    trial.require(not trial.elections, f"the delay caused {trial.elections} elections")


async def narrow_link(trial: Trial) -> AsyncIterator[None]:
    cluster, numbers = trial.cluster, iter(range(MISSED_BYTES // VALUE_BYTES))
    links = [cluster.links[peer, VICTIM] for peer in PEERS]

    async def write_bulk() -> None:
        for number in numbers:
            path, value = f"/v1/spaces/bulk/entries/{number}", secrets.token_hex(VALUE_BYTES // 2)
            await wait_for("a large write", partial(cluster.call, OBSERVER, "PUT", path, value))

    async def measure_catch_up(indexes: dict[int, int]) -> None:
        start = monotonic()
        while not await cluster.has_reached(VICTIM, "applied_index", indexes) and monotonic() < start + CATCH_UP_S_MAX:
            await asyncio.sleep(0.5)
        took_s, sent = monotonic() - start, sum(link.carried_bytes for link in links)
        trial.note = f"the node is sent {sent / 1e6:.0f} MB in {took_s:.0f} s"
        trial.require(took_s < CATCH_UP_S_MAX, f"the node did not catch up in {CATCH_UP_S_MAX} s")
        trial.require(sent <= SENT_RATIO_MAX * MISSED_BYTES, f"{trial.note}, but lacked {MISSED_BYTES / 1e6:.0f} MB")
        # Compression can halve hexadecimal values.
        trial.require(sent >= MISSED_BYTES / 2, "the fault had no effect: the data did not cross the narrow links")

    async def consult_doctor() -> None:
        await becomes_true(lambda: sum(link.carried_bytes for link in links) > MISSED_BYTES / 3, CATCH_UP_S_MAX)
        trial.require("dead_node" not in await cluster.findings(OBSERVER), "the doctor calls the busy node dead")

    await create_space(cluster, "bulk")
    await cluster.stop(VICTIM)
    await asyncio.gather(*(write_bulk() for _ in range(BULK_WRITERS)))
    for link in links:
        link.bytes_per_s, link.carried_bytes = NARROW_BITS_PER_S / 8, 0
    cluster.start(VICTIM)
    async with asyncio.TaskGroup() as group:
        group.create_task(measure_catch_up(await cluster.replicas(OBSERVER, "applied_index")))
        group.create_task(consult_doctor())
        yield


@dataclass(frozen=True)
class Row:
    title: str
    fault: Callable[[Trial], AsyncIterator[None]]
    tool: Tool | None = None
    # No node can serve during such a fault, so it ends before it yields, and the recovery is measured.
    is_outage: bool = False
    writes_per_s: int | None = None


ROWS = {
    "broken-link": Row("one broken link", partial(cut, ONE_LINK), Tool.RELAYS),
    "inbound-cut": Row("a node receives nothing", partial(cut, INBOUND), Tool.RELAYS),
    "outbound-cut": Row("a node sends nothing", partial(cut, OUTBOUND), Tool.RELAYS),
    "black-hole": Row("black-holed connections", black_hole, Tool.RELAYS),
    "isolation": Row("isolation from the other nodes", partial(cut, PEER_LINKS), Tool.RELAYS),
    "full-isolation": Row("isolation from the standalone gateway too", partial(cut, ALL_LINKS), Tool.RELAYS),
    "flapping": Row(f"links flap every {FLAP_S} s", flapping, Tool.RELAYS),
    "pause": Row("a pause (SIGSTOP)", pause),
    "kill": Row("a kill", kill),
    "slow-disk": Row(f"syncs take {SLOW_SYNC_MS} ms", partial(delayed_disk, SLOW_SYNC_MS), Tool.FAULTY_DISKS),
    "hung-disk": Row("a hung disk", partial(delayed_disk, HANG), Tool.FAULTY_DISKS),
    "full-disk": Row("a full disk", full_disk, Tool.SMALL_DISKS),
    "narrow-link": Row(
        f"catching up on {MISSED_BYTES / 1e6:g} MB at {NARROW_BITS_PER_S / 1e6:g} Mbit/s", narrow_link, Tool.RELAYS
    ),
    "distance": Row(
        f"round trips of {1000 * ROUND_TRIP_S:g} ms, 200 writes/s", distance, Tool.RELAYS, writes_per_s=200
    ),
    "all-stalled": Row(
        f"all disks stall for {OUTAGE_S} s in a rush", all_disks_stalled, Tool.FAULTY_DISKS, is_outage=True
    ),
    "all-full": Row("all disks filled and freed", all_disks_full, Tool.SMALL_DISKS, is_outage=True),
}
SMOKE_ROWS = ["isolation", "all-stalled"]
