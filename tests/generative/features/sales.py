"""Sales with lots: the catalogue, paddles, timed bids and the live ring."""

from __future__ import annotations

from dataclasses import replace
from decimal import Decimal
from typing import Any

from ..requests import filled
from ..run import Run, after
from ..state import Exchange, Fields, LoginKind, NotReady, Thing
from ..step import Feature, Step, Subject, euros
from .basics import remember
from .tickets import upload

SALES = Feature("sales")
SECRET_CENTS = Decimal("0.37")
# The grid remembers an idempotency key for ten minutes.
RETRY_WITHIN_S = 500


def about(step: Step, sale: Thing) -> Fields:
    staff = step.one_of(sale.owner, step.login("cashier"))
    return {"sale": sale, "sale_id": sale.id, "id": sale.id, "host": sale.owner, "staff": staff}


def a_sale(*stages: str) -> Subject:
    def subject(step: Step) -> Fields:
        sale = step.thing("sale", lambda sale: not stages or sale.details["stage"] in stages)
        head = step.call(sale.owner, "my_sale", sale_id=sale.id)["sale"]
        sale.details["stage"], sale.is_over = head["stage"], head["stage"] == "cancelled"
        return about(step, sale) | {"head": head}

    return subject


def a_lot(*states: str, closings: tuple[str, ...] = ("timed", "silent", "live")) -> Subject:
    def subject(step: Step) -> Fields:
        scene = a_sale("open")(step) if states == ("open",) else a_sale("open", "ended")(step)
        lots = step.call(scene["host"], "catalogue", sale_id=scene["id"])["lots"]
        lot = step.choose(one for one in lots if one["now"]["state"] in states and one["closing"] in closings)
        return scene | {"lot": lot["now"]["lot"], "line": lot}

    return subject


def a_paddle(step: Step, scene: Fields, has_user: bool = False) -> Any:
    paddles = [one["paddle"] for one in step.call(scene["host"], "sale_paddles", sale_id=scene["id"])["paddles"]]
    users = {one.user for one in step.memory.logins}
    ready = [one for one in paddles if one["deposit"] not in ("asked", "paying", "failed")]
    return step.choose(one for one in ready if not has_user or one["user"] in users)


def with_paddle(subject: Subject, has_user: bool = False) -> Subject:
    def extended(step: Step) -> Fields:
        scene = subject(step)
        paddle = a_paddle(step, scene, has_user)
        holders = [one for one in step.memory.logins if one.user == paddle["user"]]
        return scene | {"paddle": paddle["paddle"], "holder": step.pick(holders) if has_user else None}

    return extended


def next_amount(step: Step, now: Any, start: Any) -> Fields:
    return euros(Decimal(now.get("ask", start)["amount"]) + step.one_of(0, 0, 50))


def ask_for_receipt(step: Step, scene: Fields) -> Fields:
    return {"receipt": True if scene["head"].get("has_receipts") and step.chance(0.8) else None}


def terms(step: Step) -> Fields:
    staff = sorted(one.user for one in step.memory.logins if "cashier" in one.roles)
    fixed = {"first_end": step.time(step.one_of(400, 1200)), "staff": staff, "pace_s": 30, "commission": "10"}
    return filled(step, "SaleTerms", **fixed) | ({"deposit": euros(500)} if step.chance(0.25) else {})


@SALES.call("create_sale", by="host", weight=3)
def new_sale(step: Step, _: Fields) -> Fields:
    if sum(one.details["stage"] in ("draft", "open") for one in step.memory.things["sale"]) >= 2:
        raise NotReady
    return {"terms": terms(step)}


@after("create_sale")
def remember_sale(run: Run, exchange: Exchange) -> None:
    remember(run, exchange, "sale", exchange.reply["sale_id"]).details["stage"] = "draft"


@after("publish_sale")
def open_sale(run: Run, exchange: Exchange) -> None:
    exchange.scene["sale"].details["stage"] = "open"


@SALES.call("set_lots", by="host", subject=a_sale("draft"), weight=6)
def some_lots(step: Step, scene: Fields) -> Fields:
    def lot(number: int) -> Fields:
        closing = step.one_of("timed", "timed", "live", "live", "silent")
        reserve = {"reserve": euros(5000)} if closing == "timed" and step.chance(0.4) else {}
        own = {"label": str(number), "title": step.text(), "start": euros(100), "closing": closing}
        return own | reserve | {"consignor": step.one_of("C1", "C2")}

    if scene["head"]["lots"]:
        raise NotReady
    return {"lots": [lot(number) for number in range(1, 7)]}


@SALES.call("publish_sale", by="host", subject=a_sale("draft"), weight=6)
def with_lots(_: Step, scene: Fields) -> Fields:
    if not scene["head"]["lots"]:
        raise NotReady
    return {}


@SALES.call("bid_on_lot", by="holder", subject=with_paddle(a_lot("open"), has_user=True), weight=10)
def a_bid(step: Step, scene: Fields) -> Fields:
    line = scene["line"]
    name = {"live": "maximum", "silent": "amount"}.get(line["closing"], step.one_of("amount", "maximum"))
    if name == "maximum" and line["now"].get("leader") == scene["paddle"]:
        # The auditor searches SQL for such an amount.
        return {name: euros(step.random.randrange(1000, 9999) + SECRET_CENTS), **ask_for_receipt(step, scene)}
    return {name: next_amount(step, line["now"], line["start"]), **ask_for_receipt(step, scene)}


@SALES.call("enter_written_bid", by="staff", subject=with_paddle(a_lot("open")))
def a_written_bid(step: Step, scene: Fields) -> Fields:
    return {"maximum": next_amount(step, scene["line"]["now"], scene["line"]["start"]), **ask_for_receipt(step, scene)}


@SALES.call("withdraw_lot_bid", by="staff", subject=a_lot("open"), weight=0.7)
def the_leaders_bid(step: Step, scene: Fields) -> Fields:
    return {"paddle": step.choose(filter(None, [scene["line"]["now"].get("leader")]))}


def a_ring(step: Step) -> Fields:
    scene = a_sale("open")(step)
    ring = step.choose(step.call(scene["host"], "rings", sale_id=scene["id"])["rings"])
    now = ring.get("now", {})
    return scene | {"ring": ring["ring"], "step": ring["step"], "now": now, "lot": now.get("lot"), "status": ring}


@SALES.call("run_ring", by="staff", subject=a_ring, weight=10)
def the_clerks_action(step: Step, scene: Fields) -> Fields:
    now = scene["now"]
    if now.get("live", {}).get("phase", "closed") in ("closed", "waiting"):
        if now.get("state") in ("sold", "passed") and step.chance(0.2):
            return {"action": step.one_of("reopen", "undo"), "reason": None}
        if not scene["status"]["waiting"] and step.chance(0.9):
            raise NotReady
        return {"action": "open" if scene["status"]["waiting"] else step.one_of("end_sale", "reopen"), "reason": None}
    if now["live"]["phase"] == "paused":
        return {"action": "resume", "reason": None}
    action = step.one_of(*("floor_bid", "sell") * 3, "phone_bid", "fair_warning", "pause", "pass", "undo")
    is_bid = action.endswith("_bid")
    needs_paddle = is_bid or (action == "sell" and step.chance(0.3))
    paddle = a_paddle(step, scene)["paddle"] if needs_paddle else None
    return {"action": action, "amount": now.get("ask") if is_bid else None, "paddle": paddle, "reason": None}


@SALES.call("bid_live", by="holder", subject=with_paddle(a_ring, has_user=True), weight=5)
def the_ask(step: Step, scene: Fields) -> Fields:
    if scene["now"].get("live", {}).get("phase") not in ("open", "fair_warning"):
        raise NotReady
    return {"amount": scene["now"]["ask"], "step": scene["now"]["step"], **ask_for_receipt(step, scene)}


@after("bid_on_lot bid_live enter_written_bid")
def remember_bid(run: Run, exchange: Exchange) -> None:
    if "receipt" in exchange.reply and exchange.key not in run.operations.setdefault("keys of bids", set()):
        run.operations["keys of bids"].add(exchange.key)
        run.operations["latest bid"] = exchange, run.world.site, run.clocks.now()


@SALES.action(weight=2)
def retry_a_bid(step: Step) -> str:
    """Kills and changes of keys may lie between the two attempts."""
    run = step.run
    first, site, sent_at = run.operations.pop("latest bid", (None, None, 0))
    if site is not run.world.site or run.clocks.now() > sent_at + RETRY_WITHIN_S:
        raise NotReady
    again = run.send(replace(first, repeats=first.label, label=step.seed, attempts=0, token=""))
    texts = [one.reply.get("receipt", "").partition("\n\n")[0] for one in (first, again) if one.is_ok]
    if len(set(texts)) > 1:
        run.fail("a retry gets the same receipt", f"{first.call.name} of step {first.label} got {texts}")
    return f"{first.call.name} of step {first.label} is retried with its key: {again.status} {again.code}"


@SALES.call("answer_second_offer", by="holder", subject=with_paddle(a_sale("open", "ended"), has_user=True), weight=4)
def an_offered_lot(step: Step, scene: Fields) -> Fields:
    lots = step.call(scene["holder"], "my_sale", sale_id=scene["id"])["lots"]
    return {"lot": step.choose(one["lot"]["now"]["lot"] for one in lots if "offered_until" in one)}


@SALES.call("log_recording", by="manager", subject=a_ring, weight=0.2)
def a_recording(step: Step, _: Fields) -> Fields:
    times = {"started_at": step.time(-60), "ended_at": step.time(-1)}
    return times | {"bytes": 1000, "file": f"{step.seed}.mp4", "sha256": step.seed[:4] * 16}


def an_edit(step: Step, scene: Fields) -> Fields:
    return {"lots": [{"label": scene["line"]["label"], "description": step.text()}], "confirm": True}


SALES.calls("register_to_bid", "bidder", a_sale("open"), lambda *_: {"deposit_with": "provider"}, weight=5)
SALES.calls("register_floor_bidder", "staff", a_sale("open"))
SALES.calls(
    "set_sale",
    "host",
    a_sale("draft", "open"),
    lambda step, it: {"terms": it["head"]["terms"] | {"title": step.text()}},
    0.4,
)
SALES.calls("edit_lots", "staff", a_lot("open"), an_edit, weight=0.5)
SALES.calls(
    "read_lots", "staff", a_sale("draft", "open"), lambda *_: {"file": upload("lot,title,start\n9,Jug,10\n")}, 0.2
)
SALES.calls("run_lot", "staff", a_lot("open", "held_back"), weight=0.7)
SALES.calls("watch_lot", "bidder", a_lot("open"), weight=0.4)
SALES.calls("set_limit", "staff", with_paddle(a_sale("open")), lambda *_: {"limit": euros(5000)}, 0.4)
SALES.calls(
    "set_exemption",
    "staff",
    with_paddle(a_sale("open", "ended")),
    lambda step, _: {"exemption": step.one_of("export", None)},
)
SALES.calls("offer_lot", "staff", a_lot("passed"), weight=2)
SALES.calls(
    "sell_lot",
    "staff",
    with_paddle(a_lot("passed", "withdrawn", "unpaid")),
    lambda step, _: {"price": euros(100), "reason": step.text()},
)
SALES.calls(
    "change_buyer", "staff", with_paddle(a_lot("sold", closings=("live",))), lambda step, _: {"reason": step.text()}
)
SALES.calls("postpone_sale", "staff", a_sale("open"), lambda step, _: {"next_end": step.time(3000)}, 0.2)
SALES.calls("cancel_sale", "host", a_sale("draft", "open"), weight=0.15)
SALES.calls("announce", "staff", a_ring, weight=0.3)
SALES.calls("set_stream", "staff", a_ring, lambda *_: {"url": "https://video.example/live.m3u8"}, 0.2)
SALES.calls("find_sale_user", "host", a_sale(), lambda step, _: {"who": step.login(kind=LoginKind.ACCOUNT).mail}, 0.2)
SALES.queries("catalogue rings video promoter_draws", "nobody", a_sale("open", "ended"))
SALES.queries("catalogue_page auctioneer_page clerk_page clip_page live_room_page invoice_page", "nobody", a_sale())
SALES.queries("saleroom_screen_page sale_office_page", "nobody", a_sale())
SALES.queries("sale_paddles sale_people sale_corrections", "staff", a_sale())
SALES.queries("my_sale", "bidder", a_sale("open", "ended"))
SALES.queries("lot lot_cost", "nobody", lambda step: a_lot("open", "sold")(step) | {"amount": "100.00"})
SALES.queries("lot_seal", "nobody", a_lot("open", "sold", "passed"))
SALES.calls("lot_receipts", "holder", with_paddle(a_lot("open", "sold"), has_user=True), weight=2)
SALES.queries("list_sales find_lots archived_sales receipt_keys", "nobody")
SALES.queries("my_sales archived_own_sales", "bidder")
