"""Accounts, their second factor and roles, and guests who join them."""

from __future__ import annotations

from ..run import PASSWORD, Run, after
from ..state import Exchange, Fields, Login, LoginKind, NotReady
from ..step import Feature, Step
from .basics import emailed_code

ADDRESSES = [f"{name}@accounts.example" for name in ("ada", "ben", "cem")]
ACCOUNTS = Feature("accounts")


def an_account(step: Step) -> Fields:
    account = step.login(kind=LoginKind.ACCOUNT)
    return {"account": account, "who": account.mail, "consent": "1", "refresh_token": account.refresh_token}


def a_fresh_login(step: Step, has_app: bool | None = None) -> Fields:
    scene = an_account(step)
    if has_app not in (None, bool(scene["account"].totp_key)):
        raise NotReady
    step.run.log_in(scene["account"])
    return scene


@ACCOUNTS.call("log_in", by="nobody", weight=3)
def by_code_or_password(step: Step, _: Fields) -> Fields:
    address = step.choose(ADDRESSES)
    known = [one for one in step.memory.logins if one.kind is LoginKind.ACCOUNT and one.mail == address]
    for account in (one for one in known if not one.is_over):
        if step.chance(0.8):
            raise NotReady
        return {"who": address, "password": PASSWORD} | step.run.second_factor(account)
    request = Exchange(step.run.table.calls["ask_code"], None, {"who": address})
    form = {
        "first_name": "Ada",
        "surname": "Byron",
        "name": None,
        "login": f"user{step.seed}",
        "phone": "+49 170 1234567",
    }
    entered = {"who": address, "code": emailed_code(step, address, request), "new_password": PASSWORD}
    return entered | (
        form if step.chance(0.3) and "surname" in step.run.table.calls["log_in"].body["properties"] else {}
    )


@after("log_in")
def remember_account(run: Run, exchange: Exchange) -> None:
    user = exchange.reply["user"]
    account = next((one for one in run.memory.logins if one.user == user), None)
    if account is None:
        account = Login(f"account-{exchange.label}", LoginKind.ACCOUNT, user, {"bidder"})
        run.memory.logins.append(account)
    account.kind, account.mail, account.is_over = LoginKind.ACCOUNT, exchange.fields["who"], False
    run.enter(account, exchange.reply)


@ACCOUNTS.call("renew_login", by="nobody", subject=an_account, weight=3)
def own_or_a_merged_id(step: Step, scene: Fields) -> Fields:
    merged = step.call(scene["account"], "account")["moved_in"]
    return {"user": step.choose(merged) if merged else None, "refresh_token": scene["account"].refresh_token}


@after("renew_login")
def remember_merged_id(run: Run, exchange: Exchange) -> None:
    account, user = exchange.scene.get("account"), exchange.fields.get("user")
    if account and user and not any(one.account is account and one.user == user for one in run.memory.logins):
        # Its user expects the rights of the account.
        merged = Login(f"merged-{exchange.label}", LoginKind.MERGED, user, {"bidder"}, account=account)
        run.enter(merged, {name: exchange.reply[name] for name in ("access_token", "expires_in")})
        run.memory.logins.append(merged)


@ACCOUNTS.call("set_roles", by="manager", subject=an_account)
def some_roles(step: Step, _: Fields) -> Fields:
    return {"roles": ["host"] if step.chance(0.9) else []}


@after("set_roles")
def remember_roles(run: Run, exchange: Exchange) -> None:
    account = exchange.scene["account"]
    account.roles, account.expires_at = {"bidder", *exchange.fields["roles"]}, 0
    # Tokens from the second of a change of roles count as older than it.
    run.clocks.pass_time(2)


def an_enrolment(step: Step) -> Fields:
    scene = a_fresh_login(step, has_app=False)
    app = step.call(scene["account"], "start_totp")
    return scene | {
        "key": app["key"],
        "enrolment": app["enrolment"],
        "code": step.run.next_code(scene["account"], app["key"]),
    }


@after("confirm_totp disable_totp reset_second_factor")
def remember_app(run: Run, exchange: Exchange) -> None:
    account = exchange.scene["account"] if exchange.call.name == "reset_second_factor" else exchange.actor
    account.totp_key = exchange.scene.get("key", "")


ACCOUNTS.calls("ask_code", "nobody", lambda step: {"who": step.choose(ADDRESSES)}, weight=0.2)
ACCOUNTS.calls("passkey_challenge", "nobody", weight=0.2)
ACCOUNTS.calls("accept_terms", "account", an_account, weight=0.3)
ACCOUNTS.calls("change_account", "account", a_fresh_login, lambda step, _: {"login": f"user{step.seed}"}, 0.4)
ACCOUNTS.calls("end_session", "account", a_fresh_login, lambda *_: {"others": True}, 0.3)
ACCOUNTS.calls("start_totp", "account", lambda step: a_fresh_login(step, has_app=False), weight=0.2)
ACCOUNTS.calls("confirm_totp", "account", an_enrolment, weight=0.4)
ACCOUNTS.calls(
    "renew_recovery_codes disable_totp", "account", lambda step: a_fresh_login(step, has_app=True), weight=0.6
)
ACCOUNTS.calls("reset_second_factor", "manager", an_account, weight=0.3)
ACCOUNTS.queries("account", "account", an_account)
ACCOUNTS.queries("staff", "manager")
