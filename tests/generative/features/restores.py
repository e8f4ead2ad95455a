"""Backups, restores, and what follows them."""

from __future__ import annotations

import copy
import shutil
from dataclasses import replace

from microservices.postgres import program
from scale_cluster import FOUNDERS

from ..auditor.sessions import check_replaced_grid
from ..auditor.upkeep import await_backup
from ..run import Run
from ..state import NotReady
from ..step import Feature, Step
from ..world.site import execute
from .operators import is_half_upgraded, start_missing

RESTORES_MAX = 3
# Customers repeat what they miss most: money that they had already got back.
LIKELY_REPEATS = ("return_tickets", "refund_order", "withdraw")
RESTORES = Feature("restores")


def is_held(run: Run) -> bool:
    return bool(run.operations.get("is held"))


@RESTORES.action(weight=0.5)
def back_up(step: Step) -> str:
    """Waits for a scheduled backup, and dumps the database."""
    run, world, site = step.run, step.run.world, step.run.world.site
    if is_held(run) or run.operations.get("backup of") is site or len(run.memory.recent) < 60 or is_half_upgraded(run):
        raise NotReady
    start_missing(run)
    if not (name := await_backup(run)):
        return "no backup is made"
    store = [f"--config={world.config}", f"--of-grid={site.grid_id}"]
    unpacked, dump = world.folder / "unpacked", world.folder / "sql.dump"
    shutil.rmtree(unpacked, ignore_errors=True)
    site.cli("backup", "verify", name, *store, f"--secret-key-file={world.backup_key}", f"--unpack={unpacked}")
    site.catch_up()
    execute(program("pg_dump"), "--format=custom", f"--file={dump}", site.sql)
    run.operations.update({"backup of": site, "saved books": [copy.deepcopy(run.books)]})
    run.memory.recent.clear()
    # No restore loses these repeats.
    run.memory.lost = [one for one in run.memory.lost if one.scene.get("repeated at") is not site]
    return "a scheduled backup and a dump of the database are put aside"


@RESTORES.action(weight=0.5)
def restore(step: Step) -> str:
    run, world = step.run, step.run.world
    is_lossy = "backup of" in run.operations and step.chance(0.85)
    is_early = len(run.memory.recent) < 25 or (not is_lossy and step.chance(0.7))
    if len(world.old_sites) >= RESTORES_MAX or is_early or "older build" in run.operations:
        raise NotReady
    if is_lossy:
        run.books = copy.deepcopy(run.operations["saved books"][0])
        run.memory.lost += [one for one in run.memory.recent if not one.repeats]
        run.memory.recent.clear()
        run.past_faults.add("second restore" if "restore with losses" in run.past_faults else "restore with losses")
    else:
        start_missing(run)
        world.site.catch_up()
    world.restore((world.folder / "unpacked", world.folder / "sql.dump") if is_lossy else None)
    note_new_grid(run, is_lossy)
    return f"the grid is lost, and restored from {'the backup and the dump' if is_lossy else 'its database'}"


def note_new_grid(run: Run, is_lossy: bool) -> None:
    for lost in run.memory.lost:
        if not is_lossy and lost.scene.get("repeated at") is run.world.old_sites[-1]:
            lost.scene["repeated at"] = run.world.site
    run.past_faults.add("restore")
    run.operations.pop("node with old keys", None)
    run.operations["is held"] = True


@RESTORES.action(weight=0.25)
def change_sites(step: Step) -> str:
    run, world, site = step.run, step.run.world, step.run.world.site
    if len(world.old_sites) >= RESTORES_MAX or len(run.memory.recent) < 25 or "older build" in run.operations:
        raise NotReady
    # Release 1.0.0 has no second site.
    if "revocations" not in run.table.calls:
        raise NotReady
    start_missing(run)
    beating = "SELECT 1 FROM grid_safeguards WHERE grid_id = :'grid'"
    site.wait("the grid's first heartbeat", lambda: bool(run.sql(beating, grid=site.grid_id)))
    standby = world.new_standby()
    if is_planned := step.chance(0.5):
        site.admin("standby", "handover", f"--database-url={site.sql}", f"--standby-url={standby.url}")
        check_replaced_grid(run, site)
    else:
        site.catch_up()
        standby.catch_up(site.sql)
    world.promote(standby, *["--old-site-is-stopped"] * (not is_planned))
    note_new_grid(run, is_lossy=False)
    return f"the site {'hands over' if is_planned else 'is lost'}, and its standby is promoted"


@RESTORES.action(weight=6)
def release_the_outbox(step: Step) -> str:
    if not is_held(step.run):
        raise NotReady
    release(step.run)
    return "grid outbox release"


def release(run: Run) -> None:
    if run.operations.pop("is held", False):
        start_missing(run)
        run.world.site.admin("outbox", "release")


@RESTORES.action(weight=10)
def repeat_a_lost_request(step: Step) -> str:
    run, site = step.run, step.run.world.site
    waiting = [one for one in run.memory.lost if one.scene.get("repeated at") is not site]
    lost = step.choose(
        [one for one in waiting if one.call.name in LIKELY_REPEATS] or (step.chance(0.2) and waiting) or []
    )
    lost.scene["repeated at"] = site
    again = run.send(replace(lost, repeats=lost.label, attempts=0, token="", key=""))
    if again.is_ok:
        run.memory.recent.append(again)
    return f"{lost.call.name} of step {lost.label} is repeated: {again.status} {again.code}"


@RESTORES.action(weight=0.4)
def start_the_old_grid(step: Step) -> str:
    run = step.run
    old = step.choose(one for one in run.world.old_sites[-1:] if one.sql == run.world.site.sql)
    if "old grid" in run.past_faults:
        raise NotReady
    run.past_faults.add("old grid")
    for node in FOUNDERS:
        old.launch(node)
    try:
        check_replaced_grid(run, old)
    finally:
        old.stop(*old.nodes)
    return "the machines of the replaced grid return for a while"
