"""Customers on the provider's payment pages."""

from __future__ import annotations

from ..run import Run, after, until
from ..state import Exchange, NotReady
from ..step import Feature, Step

# A page opens a moment after its checkout.
PAGE_TIMEOUT_S = 0.1
PAYMENTS = Feature("payments")


@PAYMENTS.action(weight=12)
def pay(step: Step) -> str:
    stripe = step.run.world.stripe

    def open_pages() -> list[str]:
        with stripe.lock:
            return [one["reference"].removeprefix("stripe:") for one in stripe.book() if one["state"] == "open"]

    until(open_pages, PAGE_TIMEOUT_S * step.run.operations.pop("expects page", False))
    page, choice = step.choose(open_pages()), "pay" if step.chance(0.9) else "decline"
    if not is_reachable(step, page):
        raise NotReady
    with stripe.lock:
        stripe.submit(page, choice)
    return f"on the provider's page {page}, the customer's card {'is charged' if choice == 'pay' else 'is declined'}"


def is_reachable(step: Step, page: str) -> bool:
    """Nobody has the link to a page whose order never got the provider's response."""
    run, reference = step.run, f"stripe:{page}"
    if not run.past_faults & {"kill", "provider"} or "restore" in run.past_faults:
        return True
    with run.world.stripe.lock:
        [order_id] = [one["payment_id"] for one in run.world.stripe.book() if one["reference"] == reference]
    buyer = run.operations.get(f"buyer of {order_id}")
    return not buyer or any(one.get("payment_reference") == reference for one in step.call(buyer, "orders")["orders"])


@after("check_out")
def note_buyer(run: Run, exchange: Exchange) -> None:
    run.operations[f"buyer of {exchange.reply['order_id']}"] = exchange.by


@after("check_out top_up pay_invoice register_to_bid")
def expect_page(run: Run, _: Exchange) -> None:
    run.operations["expects page"] = True
