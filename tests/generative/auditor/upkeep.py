"""Backups go on, nothing is deleted early, and the doctor names a wrong clock."""

from __future__ import annotations

from ..run import Run, until
from ..world.clocks import GATEWAY, seconds_of

BACKUP_TIMEOUT_S = 30
DOCTOR_TIMEOUT_S = 15
# No run lasts as long as any of these is kept.
RETAINED = """SELECT 'purchase attempts', count(*) FROM purchases
    UNION ALL SELECT 'archived snapshots', count(*) FROM log_snapshots
    UNION ALL SELECT 'changes', count(*) FROM changes"""


def await_backup(run: Run) -> str | None:
    """The name of a scheduled backup that begins after this call."""
    site, since = run.world.site, run.clocks.now()
    store = [f"--config={run.world.config}", f"--of-grid={site.grid_id}"]

    def backups() -> list[str]:
        listed = [one for one in site.cli("backup", "list", *store)["backups"] if one["is_complete"]]
        return [one["name"] for one in listed if since < seconds_of(one["created_at"]) < run.clocks.now() + 1]

    run.clocks.pass_time(10)
    if until(backups, BACKUP_TIMEOUT_S):
        return backups()[0]
    run.fail("backups are made on schedule", f"none within {BACKUP_TIMEOUT_S} s", "wrong clock")
    return None


def check_backups(run: Run) -> None:
    if "wrong clock" in run.past_faults:
        await_backup(run)


def check_retention(run: Run) -> None:
    site, counts = run.world.site, {name: int(count) for name, count in run.sql(RETAINED)}
    for name, before in run.operations.get("retained", {}).get(site, {}).items():
        if counts[name] < before:
            run.fail("nothing is deleted early", f"of {before} {name}, {counts[name]} are left", "wrong clock")
    run.operations["retained"] = {site: counts}


def check_doctor(run: Run) -> None:
    if run.world.site.older_programs:
        return
    for machine in run.clocks.errors.keys() & run.world.site.serving():
        words = "job machine_clock" if machine == GATEWAY else f"node {machine} is wrong"
        if not until(
            lambda words=words: words in str(run.world.site.admin("doctor", "--no-grace", may_fail=True)),  # type: ignore[misc]
            DOCTOR_TIMEOUT_S,
        ):
            run.fail("the doctor names a wrong clock", f"it is silent about machine {machine}")
