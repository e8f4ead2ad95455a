"""What every seed has: profiles, guests, pages, operators' queries, and time."""

from __future__ import annotations

from pathlib import Path

from ..run import Run, after, until
from ..state import Exchange, Fields, Login, LoginKind, NotReady, Thing
from ..step import Feature, Step

PICTURE = Path(__file__).resolve().parents[3] / "samples/pictures/books-1.jpg"
MAIL_TIMEOUT_S = 2
BASICS = Feature("basics")


def remember(run: Run, exchange: Exchange, kind: str, thing_id: str, parent: Thing | None = None) -> Thing:
    if not (thing := run.memory.find(kind, thing_id)):
        thing = Thing(f"{kind}-{exchange.label}", thing_id, exchange.actor, parent)
        run.memory.things[kind].append(thing)
    return thing


def emailed_code(step: Step, address: str, send: Exchange | None = None) -> str:
    """Sends a request, and waits for the code that it causes."""

    def codes() -> list[str]:
        return step.run.world.mailbox.search(address, r"Subject: (\d{6}) ")

    before = len(codes()) if send else 0
    if (send and not step.run.send(send).is_ok) or not until(
        lambda: len(codes()) > before, MAIL_TIMEOUT_S * bool(send)
    ):
        raise NotReady
    return codes()[-1]


def a_user(step: Step) -> Fields:
    login = step.login()
    return {"user": login.user, "self": login}


@BASICS.action(weight=1)
def pass_time(step: Step) -> str:
    seconds = step.one_of(3, 10, 20, 45, 70, 130, 400, 900) if step.chance(0.97) else step.one_of(4 * 3600, 30 * 3600)
    step.run.clocks.pass_time(seconds)
    return f"{seconds} s pass"


@BASICS.call("guest", by="nobody", weight=0.5)
def new_guest(step: Step, _: Fields) -> Fields:
    if sum(one.kind is LoginKind.GUEST and not one.is_over for one in step.memory.logins) >= 3:
        raise NotReady
    return {}


@after("guest take_place")
def remember_guest(run: Run, exchange: Exchange) -> None:
    if "access_token" in (entered := exchange.reply.get("login", exchange.reply)):
        guest = Login(f"guest-{exchange.label}", LoginKind.GUEST, "", {"buyer"})
        run.enter(guest, entered)
        guest.user = run.call(guest, "get_caller")["user"]
        run.memory.logins.append(guest)


@BASICS.call("set_person", by="buyer", weight=1.5)
def own_or_an_accounts_address(step: Step, scene: Fields) -> Fields:
    login, accounts = scene["caller"], [one for one in step.memory.logins if one.kind is LoginKind.ACCOUNT]
    if login.kind is LoginKind.ACCOUNT:
        return {}
    is_shared = accounts and login.kind is LoginKind.GUEST and step.chance(0.7)
    return {"mail": step.pick(accounts).mail if is_shared else f"{login.label}@buyers.example"}


@after("set_person")
def remember_address(run: Run, exchange: Exchange) -> None:
    if "mail" in exchange.fields:
        remember(run, exchange, "address", exchange.label).details["mail"] = exchange.fields["mail"]


def an_unconfirmed_address(step: Step) -> Fields:
    address = step.thing("address")
    address.is_over = True
    if not step.call(address.owner, "person").get("new_mail"):
        raise NotReady
    return {"owner": address.owner, "code": emailed_code(step, address.details["mail"])}


BASICS.calls("confirm_mail", "owner", an_unconfirmed_address, weight=3)
BASICS.calls("give_consent", "buyer", lambda _: {"purpose": "marketing"}, weight=0.2)
BASICS.calls("ws_ticket", "buyer", weight=0.2)
BASICS.calls("read_notifications", "buyer", lambda _: {"up_to": 1}, weight=0.2)
BASICS.calls(
    "set_push", "buyer", lambda _: {"endpoint": "https://fcm.googleapis.com/1"}, lambda *_: {"stop": True}, 0.2
)
BASICS.calls("add_picture", "host", arguments=lambda *_: {"body": PICTURE.read_bytes()}, weight=0.05)
BASICS.queries("person get_caller notifications login ticket_key route", "buyer")
BASICS.queries("personal_data", "manager", a_user)


@after("add_picture")
def remember_picture(run: Run, exchange: Exchange) -> None:
    remember(run, exchange, "picture", exchange.reply["picture_id"])


BASICS.queries("picture small_picture", "nobody", lambda step: {"picture_id": step.thing("picture").id})
BASICS.calls(
    """home account_page auctions_page bids_page console_page desk_page events_page gift_page login_page news_page
    offline_worker orders_page organiser_page new_event_page person_page reputation_page requests_page robots sitemap
    selling_page staff_page wallets_page health ready""",
    "nobody",
    weight=0.02,
)
BASICS.calls("web_file", "nobody", lambda _: {"file": "spacegrid.js"}, weight=0.05)
BASICS.calls(
    """status node members blocked_messages unread_messages own_operator operators outbox_jobs notification_backlog
    placement admin_routes scale space_statuses suspended_work unit_statuses metrics digests ended lost_payments
    retry_outbox_jobs take_snapshot""",
    "admin",
    weight=0.03,
)
BASICS.calls("reconcile", "admin", lambda _: {"action": "status"}, weight=0.5)
