"""The comparisons of benches/compare-placement."""

from __future__ import annotations

import argparse
import http.client
import json
import os
import tempfile
import time
import uuid
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from far_node import Relays, grid_with_far_node
from gateways import VENUE, Gateways
from grid_up import grid_up
from tables import Figures, figures_text

GRID = os.environ["GRID"]
RUN_S = 8
SETTLE_S_MAX = 180
BACKGROUND_RATE = 2_000
FEED_RATE = 5_000
DISTANCE_RATE = 500
ROUND_TRIP_S = 0.07
LIST_REQUESTS = 3_000
LIST_EVENTS = 4

Sides = dict[str, Callable[[], Figures]]


def compare(title: str, sides: Sides, pairs: int) -> None:
    """Runs the sides in turn, and prints each of them beside the last."""
    found: dict[str, list[Figures]] = {name: [] for name in sides}
    for _ in range(pairs):
        for name, measure in sides.items():
            found[name].append(measure())
            print(
                f"  {name}: " + ", ".join(f"{key} {value:,.2f}" for key, value in found[name][-1].items()), flush=True
            )
    *others, last = found
    for name in others:
        print(figures_text(title, {name: found[name], last: found[last]}), end="\n\n", flush=True)


@contextmanager
def started(program: str, *options: str) -> Iterator[tuple[Gateways, Path, Any]]:
    """A grid without a database, with its directory and its ready line."""
    with tempfile.TemporaryDirectory() as directory:
        data = Path(directory, "grid")
        with grid_up(program, data, "--no-database", *options) as up:
            yield Gateways(up.command), data, up.ready


def await_placement(grid: Gateways, holds: Callable[[Any], bool] = lambda _: True) -> None:
    """Waits until no move is planned or under way, and `holds` is true of `grid placement`."""
    deadline = time.monotonic() + SETTLE_S_MAX
    while time.monotonic() < deadline:
        time.sleep(1)
        plan = grid.said("placement")
        if not (plan["moves"] or plan["transfers"] or plan["obstacles"]) and holds(plan):
            return
    raise SystemExit(f"the placement does not settle: {grid.said('placement')}")


def threads(directory: Path, name: str) -> list[Path]:
    """The entries in /proc of the threads of a process such as `node-2`."""
    pid = (directory / name / f"{name.split('-', maxsplit=1)[0]}.pid").read_text()
    return list(Path(f"/proc/{pid}/task").iterdir())


def processor_us(directory: Path, *names: str) -> float:
    """The scheduler's exact count, since a quiet gateway uses only a few clock ticks."""
    tasks = [task for name in names for task in threads(directory, name)]
    return sum(int((task / "schedstat").read_text().split()[0]) for task in tasks) / 1e3


def load(grid: Gateways, *words: str) -> Any:
    figures = grid.said("load", *words, f"--duration={RUN_S}s", "--no-check", seconds=RUN_S)["runs"][0]["figures"]
    if figures["failed"]:
        raise SystemExit(f"{figures['failed']} requests failed: {figures['errors']}")
    return figures


def dedicated(pairs: int) -> None:
    """Six nodes, of which the extra three have a core of their own. The hot sale's buyers connect to those three."""
    cores = sorted(os.sched_getaffinity(0))
    with started(GRID, "--autoscale") as (grid, directory, _):
        grid.said("scale", "set", "--nodes-min=6", "--nodes-max=6", "--freeze-s=0", "--grow-after-s=900")
        await_placement(grid, lambda plan: len({node for one in plan["partitions"] for node in one["replicas"]}) == 6)
        urls = {node["node_id"]: node["gateway_address"] for node in grid.said("node", "list")["nodes"]}

        def on_core(core: int, nodes: set[int]) -> Gateways:
            for task in (task for node in nodes for task in threads(directory, f"node-{node}")):
                os.sched_setaffinity(int(task.name), {core})
            clients = "--url=" + ",".join(urls[node] for node in sorted(nodes))
            return Gateways(["taskset", "--cpu-list", str(core), *grid.command, clients])

        def measure(*options: str) -> Figures:
            event_id = grid.said("import", "venue", VENUE, *options)["event_id"]

            def pins(plan: Any) -> list[Any]:
                return [one["pin"] for one in plan["policy"]["reservations"] if one["pin"]]

            await_placement(grid, lambda plan: len(pins(plan)) == len(options))
            extra = next((set(pin["nodes"]) for pin in pins(grid.said("placement"))), {4, 5, 6})
            others, buyers = on_core(cores[0], set(urls) - extra), on_core(cores[-1], extra)
            with ThreadPoolExecutor() as pool:
                background = pool.submit(load, others, "bidding", f"--rate={BACKGROUND_RATE}", "--connections=200")
                sale = load(buyers, "onsale", f"--event={event_id}", "--saturate", "--connections=500")
            if options:
                grid.said("placement", "release", event_id)
            latency = background.result()["latency"]
            return {
                "sale's requests/s": sale["requests_per_s"],
                "sale's p99 ms": sale["latency"]["p99_ms"],
                "others' p50 ms": latency["p50_ms"],
                "others' p99 ms": latency["p99_ms"],
            }

        compare("a hot sale", {"dedicated": lambda: measure("--dedicated"), "shared": measure}, pairs)


def distance(pairs: int) -> None:
    relays = Relays()
    with tempfile.TemporaryDirectory() as directory, grid_with_far_node(GRID, Path(directory), relays) as grid:

        def measure(round_trip_s: float, zones: str) -> Figures:
            relays.link.delay_s = round_trip_s / 2
            grid.said("placement", "set", f"--leader-zones={zones}")
            await_placement(grid)
            latency = load(grid, "bidding", f"--rate={DISTANCE_RATE}", "--connections=100")["latency"]
            return {name: latency[name] for name in ("p50_ms", "p90_ms", "p99_ms")}

        sides: Sides = {
            "far, leaders anywhere": lambda: measure(ROUND_TRIP_S, "none"),
            "far, leaders near": lambda: measure(ROUND_TRIP_S, "a,b"),
            "all near": lambda: measure(0, "none"),
        }
        compare("bids", sides, pairs)


def feeds(pairs: int) -> None:
    """A standalone gateway without clients, while bids go through the nodes' gateways."""

    def measure(program: str) -> Figures:
        with started(program, "--gateways=1") as (grid, directory, _):
            time.sleep(2)
            before = processor_us(directory, "gateway-1")
            bids = load(grid, "bidding", f"--rate={FEED_RATE}", "--connections=200")["requests"]
            return {"µs a bid": (processor_us(directory, "gateway-1") - before) / bids}

    older = os.environ.get("BEFORE") or exit_with("`feeds` needs BEFORE")
    compare("an idle gateway", {"this build": lambda: measure(GRID), "before": lambda: measure(older)}, pairs)


def exit_with(message: str) -> str:
    raise SystemExit(message)


def lists(pairs: int) -> None:
    """The processor time of all nodes for one list of a buyer's tickets, less their idle time."""
    user = {"x-user-id": str(uuid.uuid4()), "content-type": "application/json"}
    nodes = ("node-1", "node-2", "node-3")

    def prepare(grid: Gateways, directory: Path, ready: Any) -> Callable[[], Figures]:
        connection = http.client.HTTPConnection(urlsplit(ready["gateways"][0]).netloc)

        def call(path: str, body: object = None) -> Any:
            connection.request("POST" if body else "GET", path, json.dumps(body) if body else None, user)
            response = connection.getresponse()
            answer = json.loads(response.read())
            return answer if response.status < 300 else exit_with(f"{path}: {answer}")

        for _ in range(LIST_EVENTS):
            holds = f"/v1/events/{grid.said('import', 'venue', VENUE)['event_id']}/holds"
            call(f"{holds}/{call(holds, {'quantity': 1})['hold_id']}/confirm", {"payment_reference": "load"})

        def measure() -> Figures:
            connection.close()
            before, start = processor_us(directory, *nodes), time.monotonic()
            for _ in range(LIST_REQUESTS):
                assert len(call("/v1/me/tickets")["items"]) == LIST_EVENTS
            after, seconds = processor_us(directory, *nodes), time.monotonic() - start
            time.sleep(seconds)
            idle = processor_us(directory, *nodes) - after
            return {"µs a list": (after - before - idle) / LIST_REQUESTS, "ms waited": seconds * 1e3 / LIST_REQUESTS}

        return measure

    with ExitStack() as stack:
        grids = {count: stack.enter_context(started(GRID, f"--partitions={count}")) for count in (256, 16)}
        compare("my tickets", {f"{count} partitions": prepare(*grid) for count, grid in grids.items()}, pairs)


def main() -> None:
    comparisons = {one.__name__: one for one in (dedicated, distance, feeds, lists)}
    parser = argparse.ArgumentParser(prog="benches/compare-placement")
    parser.add_argument("names", nargs="*", help=f"of {', '.join(comparisons)} (default: all)")
    parser.add_argument("--pairs", type=int, default=3, help="runs of each side (default: 3)")
    arguments = parser.parse_args()
    if unknown := set(arguments.names) - set(comparisons):
        parser.error(f"there is no comparison {', '.join(unknown)}")
    for name in arguments.names or comparisons:
        comparisons[name](arguments.pairs)


if __name__ == "__main__":
    main()
