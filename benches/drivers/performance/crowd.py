"""One run of `grid load crowd` on a new grid, with its payment provider and mail server."""

from __future__ import annotations

import json
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from socketserver import BaseServer
from typing import Any

from results import say
from scratch import scratch_directory

from .deployment import deployed
from .mail_sink import CodeServer, MailSink
from .page_server import nginx_cost_s
from .sale import stepwise
from .stripe import Stripe
from .usage import UsageMeter

RUN_TIMEOUT_S = 3 * 3600
# Emails follow the tickets, and belong to a purchase's cost.
MAIL_QUIET_S = 2
# Each leader records every entry that it proposes.
ENTRIES = "grid_entry_commands_count"


@contextmanager
def serving(server: BaseServer) -> Iterator[None]:
    with server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield
        finally:
            server.shutdown()


def importable(venue: str, directory: Path) -> str:
    """Release 1.0.0 does not know the sample's share of guests. The generator sets it in its own copy of the event."""
    fields = json.loads(Path(venue).read_text())
    fields.pop("guests_per_address", None)
    (directory / "venue.json").write_text(json.dumps(fields))
    return str(directory / "venue.json")


def run_crowd(
    program: str, venue: str, arguments: str, *options: str, idle_s: float = 10, outage_s: int = 0, arrivals_s: int = 0
) -> Any:
    """`options` are for `grid up`. The provider is down for `outage_s`, from twice that time on.

    With `arrivals_s`, the run also has the nodes' processor time in that many first seconds, and that of nginx for
    serving the waiting page to the same crowd.
    """
    stripe, mail = Stripe(), MailSink()
    codes = CodeServer(mail)

    def status() -> str:
        return f"{stripe.status()}; {len(mail.received_at)} emails"

    with (
        scratch_directory() as directory,
        serving(stripe),
        serving(mail),
        serving(codes),
        deployed(program, *options, services=stripe.settings(directory) + mail.settings()) as grid,
    ):
        stripe.gateways = grid.plain_urls
        event = grid.grid.gateways.said("import", "venue", importable(venue, directory))["event_id"]
        words = ["crowd", f"--event={event}", f"--provider={stripe.url}", f"--codes={codes.url}", *arguments.split()]
        with stepwise(grid, *words, status=status) as (steps, run):
            run["pages_at"] = stripe.pages_at
            grid.await_sql()
            [entries] = grid.metrics(ENTRIES)
            meter = UsageMeter(grid)
            idle = meter.read()
            time.sleep(idle_s)
            start, before = meter.read(), grid.leader_changes()
            stripe.outage = (time.time() + 2 * outage_s, time.time() + 3 * outage_s)
            say(f"    on sale at {grid.plain_url}/event/{steps.event_id()}")
            steps.go()
            if arrivals_s:
                time.sleep(arrivals_s)
                run["arrivals_s"] = meter.read().nodes_s - start.nodes_s
            steps.wait("ended", RUN_TIMEOUT_S)
            say(f"    the visits ended as {run['crowd']['ends']}")
            if "--kill-busiest-after" not in arguments:
                while mail.received_at and time.monotonic() - mail.received_at[-1] < MAIL_QUIET_S:
                    time.sleep(MAIL_QUIET_S / 4)
                grid.await_sql()
                end = meter.read()
                run.update({name: count - before[name] for name, count in grid.leader_changes().items()})
                run["entries"] = grid.metrics(ENTRIES)[0] - entries
                run["nodes_s"] = end.nodes_s - start.nodes_s
                run["idle_s"] = (start.nodes_s - idle.nodes_s) / (start.at_s - idle.at_s) * (end.at_s - start.at_s)
                run["threads_s"] = {name: ns / 1e9 for name, ns in (end.thread_ns - start.thread_ns).most_common()}
            if arrivals_s:
                run["nginx_s"] = nginx_cost_s(grid, steps.event_id(), words)
    run["settled"] = run["settled"] or {"differences": [run["check_error"]], "sql": False, "seats_sold": 0}
    for problem in run["crowd"]["errors"] + run["settled"]["differences"]:
        say(f"    {problem}")
    return run | {"provider": dict(stripe.counts), "emails": len(mail.received_at)}
