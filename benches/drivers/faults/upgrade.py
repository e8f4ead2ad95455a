"""Upgrades a grid node by node under load, rolls it back, and upgrades it again. Exit code 1 if a check fails.

docs/development/fault-drills.md describes the checks, and how to build OLD.
"""

import argparse
from collections import Counter
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from time import monotonic

from page_tables import table
from results import say

from .cluster import NODES, PROCESSES, STANDALONE, Cluster
from .command import PARTITIONS, executable, run_and_exit
from .ledger import clock, describe
from .load import Load, under_load
from .waiting import Failed, wait_for

WRITES_PER_S = 40
PASSES = (("upgrade", "new"), ("rollback", "old"), ("second upgrade", "new"))
DIRECTIONS = (("old", "new"), ("new", "old"))
# A returning node needs a snapshot of every second partition, and the log of the others.
PURGED_PARTITIONS = range(0, PARTITIONS, 2)
# Both count successes only, at the sender.
SNAPSHOTS_SENT = "grid_snapshot_transfer_seconds_count"
HANDOVERS = "grid_leaderships_handed_over_total"


class Drill:
    def __init__(self, cluster: Cluster, load: Load, binaries: dict[str, Path]) -> None:
        self._cluster, self._load, self._binaries = cluster, load, binaries
        self._builds = dict.fromkeys(PROCESSES, "old")
        self.problems: list[str] = []
        # By the builds of the sender and the receiver.
        self.snapshots: Counter[tuple[str, str]] = Counter()
        self.handovers: Counter[tuple[str, str]] = Counter()

    async def replace(self, process: int, build: str) -> None:
        cluster = self._cluster
        async with self._load.avoiding(cluster.gateways[process]):
            await cluster.stop(process)
            self._builds[process], cluster.binaries[process] = build, self._binaries[build]
            if process == STANDALONE:
                cluster.start(process)
            else:
                await self._start_from_snapshots(process)
            await cluster.await_ready(process)
        await self._load.await_service()
        other = next((node for node in NODES if self._builds[node] != build), None)
        if other:
            for pair in ((other, process), (process, other)):
                await wait_for(f"a handover from node {pair[0]} to node {pair[1]}", partial(self._hand_over, *pair))
            await self._load.await_service()
            for partition in range(PARTITIONS):
                await wait_for("replicas at the same index", partial(self._compare_replicas, partition))

    async def _start_from_snapshots(self, node: int) -> None:
        cluster, peers = self._cluster, [peer for peer in NODES if peer != node]
        await self._purge_logs(peers)
        before = {peer: await cluster.metric(peer, SNAPSHOTS_SENT) for peer in peers}
        applied = await cluster.replicas(peers[0], "applied_index")
        cluster.start(node)
        await wait_for(f"node {node} to catch up", partial(cluster.has_reached, node, "applied_index", applied))
        for peer in peers:
            sent = await cluster.metric(peer, SNAPSHOTS_SENT) - before[peer]
            self.snapshots[self._builds[peer], self._builds[node]] += int(sent)

    async def _purge_logs(self, nodes: list[int]) -> None:
        """Makes the running nodes drop entries that the stopped node lacks."""
        cluster = self._cluster
        ends = [await cluster.replicas(node, "last_log_index") for node in nodes]
        beyond = {partition: max(end[partition] for end in ends) + 1 for partition in PURGED_PARTITIONS}
        for node in nodes:
            await wait_for("new entries", partial(cluster.has_reached, node, "applied_index", beyond))
            for partition in beyond:
                await cluster.call(node, "POST", f"/admin/v1/partitions/{partition}/snapshot", {"node": node})
        for node in nodes:
            await wait_for(f"node {node} to purge its log", partial(cluster.has_reached, node, "purged_index", beyond))

    async def _hand_over(self, sender: int, receiver: int) -> bool:
        """Returns False if the balancer or an election interfered."""
        cluster = self._cluster
        terms, leaders = await cluster.replicas(sender, "term"), await cluster.replicas(sender, "leader")
        partition = next((partition for partition, leader in leaders.items() if leader == sender), None)
        if partition is None:
            await cluster.move_leader(0, sender)
            return False
        before = await cluster.metric(sender, HANDOVERS)
        await cluster.move_leader(partition, receiver)
        is_proven = (
            (await cluster.replicas(receiver, "leader"))[partition] == receiver
            and (await cluster.replicas(receiver, "term"))[partition] == terms[partition] + 1
            and await cluster.metric(sender, HANDOVERS) > before
        )
        self.handovers[self._builds[sender], self._builds[receiver]] += is_proven
        return is_proven

    async def _compare_replicas(self, partition: int) -> bool:
        """Only replicas at the same index can be compared."""
        digests = await self._cluster.call(NODES[0], "GET", f"/admin/v1/digests/{partition}")
        indexes = {replica["applied_index"] for replica in digests["replicas"]}
        if not digests["agree"]:
            self.problems.append(f"replicas differ: {digests}")
        return len(indexes) == 1 and None not in indexes


async def run_passes(cluster: Cluster, binaries: dict[str, Path]) -> list[str]:
    async with under_load(cluster, WRITES_PER_S, binaries["new"]) as load:
        drill = Drill(cluster, load, binaries)
        for name, build in PASSES:
            for process in PROCESSES:
                say(f"{clock(monotonic())} {name}: {cluster.gateways[process].name} gets the {build} build")
                await drill.replace(process, build)
        audit = await load.audit()
    problems, rows = drill.problems + audit.problems, []
    if failed := [write for write in load.writes if not write.is_success]:
        problems.append(f"{len(failed)} requests failed: {describe(failed)}")
    for pair in DIRECTIONS:
        rows.append([" to ".join(pair), str(drill.snapshots[pair]), str(drill.handovers[pair])])
        if not drill.snapshots[pair] or not drill.handovers[pair]:
            problems.append(f"a snapshot transfer or a handover from {' to '.join(pair)} is missing")
    print(table(["builds", "snapshot transfers", "checked handovers"], rows))
    print(
        f"\n{len(load.writes):,} writes: {len(failed)} failed, {audit.lost} lost, {audit.rejected_but_present} "
        f"rejected but present. The slowest took {max(write.latency_s for write in load.writes):.1f} s."
    )
    return problems


async def run(old: Path, new: Path) -> bool:
    with TemporaryDirectory(prefix="upgrade.") as directory:
        cluster = Cluster(old, Path(directory).resolve(), PARTITIONS, tool=None)
        try:
            problems = await run_passes(cluster, {"old": old, "new": new})
        except Failed as error:
            problems = [str(error)]
        if problems:
            cluster.keep_logs()
    for problem in problems:
        say(f"FAILED: {problem}")
    return not problems


def main() -> None:
    parser = argparse.ArgumentParser(prog="scripts/upgrade-drill", description=__doc__)
    parser.add_argument("old", type=executable, metavar="OLD", help="the `grid` of the previous release")
    parser.add_argument("new", type=executable, metavar="NEW", help="the `grid` to test")
    options = parser.parse_args()
    run_and_exit(run(options.old, options.new))


if __name__ == "__main__":
    main()
