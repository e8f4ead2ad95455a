"""SQL equals the API, the journal is right, and everything settles."""

from __future__ import annotations

from decimal import Decimal

from ..run import Run, after, until
from ..state import Exchange
from .money import all_orders, paid_at_stripe

SETTLE_TIMEOUT_S = 40
# The grid finds a top-up only by polling. An old one's pause is up to two minutes, which `pass_time` does not shorten.
TOP_UP_TIMEOUT_S = 160
# Jobs that have failed wait for their next attempt by the grid's clock.
SETTLE_STEP_S = 20
TARGETS = {"cancel_event": "event_id", "delete_event": "event_id", "cancel_auction": "id", "cancel_sale": "sale_id"}
ZERO_IN_SQL = {
    "the ledger balances": "SELECT * FROM report_trial_balance WHERE off_wallets <> 0",
    "a sale's books balance": "SELECT * FROM report_sale_books WHERE off <> 0",
    "no transfer is booked on one side": "SELECT * FROM report_broken_transfers",
    "no change is dead-lettered": "SELECT * FROM report_pump_lag WHERE parked_changes > 0",
}


@after(" ".join(TARGETS))
def note_act(run: Run, exchange: Exchange) -> None:
    # The older build reads no target from a JSON list.
    if exchange.body is None or not run.world.site.older_programs:
        run.books.acts.append((exchange.call.name, exchange.fields[TARGETS[exchange.call.name]]))


@after("forget_person")
def note_erasure(run: Run, exchange: Exchange) -> None:
    if not exchange.reply["needs_code"] and exchange.body is None:
        run.books.acts.append(("forget_person", exchange.fields.get("user", exchange.actor.user)))


def uncredited_top_ups(run: Run) -> list[str]:
    paid, waiting = {one["payment_id"]: one["entity"] for one in paid_at_stripe(run)}, []
    for user in sorted({one.user for one in run.memory.logins}.intersection(paid.values())):
        pending = run.call(run.auditor, "personal_data", user=user)["overview"]["payments"]
        waiting += [f"the top-up {one}" for one in pending if one["payment_id"] in paid]
    return waiting


def unsettled(run: Run) -> list[str]:
    paid, waiting = {one["payment_id"] for one in paid_at_stripe(run)}, uncredited_top_ups(run)
    for order in (one for event in run.memory.things["event"] for one in all_orders(run, event.id)):
        is_refunding = any(one["stage"] == "under_way" for one in order.get("refunds", []) if "counter" not in order)
        is_unseen = (
            order["order_id"] in paid and order["stage"] in ("open", "lapsed", "declined") and not order.get("refunds")
        )
        if order["stage"] == "opening" or is_refunding or is_unseen:
            waiting.append(f"the order {order}")
    return waiting


def settle(run: Run) -> None:
    """After the faults have ended."""
    site = run.world.site

    def is_settled() -> bool:
        if run.world.old_sites:
            if not site.admin("reconcile", "status")["is_paying"]:
                run.clocks.pass_time(SETTLE_STEP_S)
                return False
            run.memory.listed_payments |= {one["record"]["payment_id"] for one in site.admin("reconcile", "list")}
        if waiting := unsettled(run):
            run.clocks.pass_time(SETTLE_STEP_S)
        return not waiting

    if not until(is_settled, TOP_UP_TIMEOUT_S if uncredited_top_ups(run) else SETTLE_TIMEOUT_S):
        findings = site.admin("doctor", "--no-grace", may_fail=True)["findings"]
        # A wrong clock must stop nothing.
        if not any(one["severity"] != "notice" and "clock" not in one["code"] + one["subject"] for one in findings):
            text = f"{unsettled(run) or 'the reconciliation'} waits, and the doctor is silent"
            run.fail("everything settles", text, "wrong clock", "restore")
    site.catch_up()


def check_sql(run: Run) -> None:
    site = run.world.site
    (site.keys / "manager.token").write_text(run.token(run.auditor))
    verdict = site.admin("verify", f"--database-url={site.sql}", may_fail=True)
    if not verdict.get("ok"):
        run.fail("SQL equals the API:grid verify", str(verdict)[:2000], "restore")
    sold = {row[0]: row[1] for row in run.sql("SELECT event_id, sold FROM report_sales_by_event")}
    for event in run.memory.things["event"]:
        listed = run.attempt(run.auditor, "tickets", id=event.id, limit=1000)
        if listed.is_ok and str(len(listed.reply["items"])) != sold.get(event.id):
            run.fail("SQL equals the API:tickets", f"{event.label} has {len(listed.reply['items'])}, and {sold} in SQL")
    rows = run.sql("SELECT person, currency, available FROM report_wallet_balances")
    for user, currency, available in rows:
        wallets = run.call(run.auditor, "personal_data", user=user)["overview"]["wallets"]
        moneys = [one["balance"]["available"] for one in wallets]
        if Decimal(available) != sum(Decimal(one["amount"]) for one in moneys if one["currency"] == currency):
            run.fail("SQL equals the API:wallets", f"{user} has {moneys}, and {available} {currency} in SQL")
    for invariant, query in ZERO_IN_SQL.items():
        if not until(lambda query=query: not run.sql(query), 5):  # type: ignore[misc]
            run.fail(invariant, str(run.sql(query)), "restore with losses")
    run.check_texts(str(run.sql("SELECT changes::text FROM changes")), "the table `changes`")
    run.check_texts("".join(run.world.mailbox.messages), "an email")


def check_journal(run: Run) -> None:
    recorded = run.sql("SELECT act, target FROM report_destructive_acts")
    for act, target in run.books.acts:
        if [act, target] not in recorded:
            run.fail("the journal has every destructive act", f"it lacks {act} of {target}")
