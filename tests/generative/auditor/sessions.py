"""Tokens that must not work, and a grid that must not serve."""

from __future__ import annotations

import uuid
from contextlib import closing

from ..client import Client
from ..run import Run, after, until
from ..state import Exchange, LoginKind
from ..world.site import Site

# The manual promises about a second.
SPREAD_TIMEOUT_S = 5
TOKENS_CHECKED_MAX = 12
LEEWAY_S = 30
# A replaced grid learns of that from the database.
FENCE_TIMEOUT_S = 10
ELECTION_S = 3


def nodes_accepting(run: Run, token: str) -> list[int]:
    call = run.table.calls["get_caller"]
    return [node for node in run.world.site.serving() if run.send(Exchange(call, None, {}, token=token), node).is_ok]


@after("logout revoke_sessions")
def note_revocation(run: Run, exchange: Exchange) -> None:
    user = exchange.fields.get("user") or exchange.actor.user
    for login in (one for one in run.memory.logins if one.user == user and one.token):
        if login.kind is not LoginKind.MERGED:
            run.books.dead_tokens[login.token] = "revocation"
            until(lambda token=login.token: not nodes_accepting(run, token), SPREAD_TIMEOUT_S)  # type: ignore[misc]
        login.expires_at = 0
    # A token of the same second counts as revoked.
    run.clocks.pass_time(2)


def check_expiry(run: Run) -> None:
    """A machine has not seen these tokens, so its cache does not decide."""
    site = run.world.site
    if not run.clocks.errors or site.older_programs or "node with old keys" in run.operations:
        return
    user = f"--user={uuid.uuid4()}"
    issue = [f"--data-dir={site.keys}", "token", "issue", user, "--roles=bidder"]
    fresh, expired = (site.cli(*issue, f"--ttl={ttl}")["token"] for ttl in ("90s", "1s"))
    run.clocks.pass_time(LEEWAY_S + 3)
    if (machines := nodes_accepting(run, fresh)) != site.serving():
        run.fail("a new token works", f"only the machines {machines} accept it", "wrong clock")
    if machines := nodes_accepting(run, expired):
        run.fail("a dead token never works:expiry", f"the machines {machines} accept it", "wrong clock")


def check_dead_tokens(run: Run) -> None:
    for token, cause in list(run.books.dead_tokens.items())[-TOKENS_CHECKED_MAX:]:
        if not (nodes := nodes_accepting(run, token)):
            continue
        if nodes == [run.operations.get("node with old keys")]:
            run.fail("a dead token never works:a node with old keys", f"node {nodes} accepts it")
        else:
            run.fail(f"a dead token never works:{cause}", f"the nodes {nodes} accept it", "restore", "wrong clock")


def check_replaced_grid(run: Run, old: Site) -> None:
    def is_serving(node: int) -> bool:
        write = Exchange(run.table.calls["set_person"], None, {"name": "Late"}, token=old.new_user("manager"))
        with closing(Client()) as client:
            client.send(old, write, [node], retry_s=0)
        return write.is_ok

    def is_fenced() -> bool:
        logs = [old.directory / f"node-{node}.log" for node in old.nodes]
        return all("fenced" in log.read_text(errors="replace") for log in logs)

    until(is_fenced, FENCE_TIMEOUT_S)
    # A grid that serves needs a moment to elect its leaders.
    if until(lambda: any(map(is_serving, old.nodes)), ELECTION_S):
        run.fail("a replaced grid acknowledges no write", "one of its nodes has accepted a command")
    elif any(map(old.is_ready, old.nodes)):
        run.fail("a replaced grid is not ready", "one of its nodes passes /ready")
