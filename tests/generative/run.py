"""One run: its world, the users' logins, and the way of every request past the auditor."""

from __future__ import annotations

import re
import time
import uuid
import zlib
from collections import defaultdict
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from http import HTTPStatus
from typing import Any

from microservices.postgres import psql

from .client import Client, Headers
from .state import Books, Exchange, Fields, Login, LoginKind, Memory, NotReady, Violation
from .table import Table
from .totp import STEP_S, code_of
from .world.world import World

PASSWORD = "violet marmot under seven bridges"
TOKEN_LIFE_S = 23 * 3600
TOKEN_MARGIN_S = 60
POLL_S = 0.05
ERROR_LENGTH_MAX = 2000
# Release 1.0.0 describes these replies wrongly.
WRONG_IN_OLDER_SCHEMA = ("outbox_jobs", "accept_terms")
# Every text that the generator invents has this form, and is used in one request.
MARK = re.compile(r"\bq[0-9a-f]{9}\b")

Hook = Callable[["Run", Exchange], None]
HOOKS: defaultdict[str, list[Hook]] = defaultdict(list)


def after(names: str) -> Callable[[Hook], Hook]:
    """Registers a function that learns from each success of these calls."""

    def register(hook: Hook) -> Hook:
        for name in names.split():
            HOOKS[name].append(hook)
        return hook

    return register


def until(is_done: Callable[[], object], seconds: float) -> bool:
    deadline = time.monotonic() + seconds
    while not is_done():
        if time.monotonic() > deadline:
            return False
        time.sleep(POLL_S)
    return True


class Run:
    def __init__(self, world: World, table: Table, client: Client) -> None:
        self.world, self.clocks, self.table, self._client = world, world.clocks, table, client
        self.memory, self.books = Memory(), Books()
        self.violations: dict[str, Violation] = {}
        # The seed of the current step; empty during an audit.
        self.step = ""
        # The faults that have happened, such as `restore`.
        self.past_faults: set[str] = set()
        # What operators' steps need of earlier ones.
        self.operations: Fields = {}
        self.auditor = self.key_login("auditor", "manager")
        self.admin = Login("admin", LoginKind.KEY, "", set())

    def key_login(self, label: str, *roles: str) -> Login:
        return Login(label, LoginKind.KEY, str(uuid.uuid5(uuid.NAMESPACE_URL, label)), set(roles))

    def fail(self, invariant: str, text: str, *suspects: str) -> None:
        """Records a broken invariant. The first of the `suspects` that has happened in this run names its kind."""
        cause = next((fault for fault in suspects if fault in self.past_faults), "")
        kind = f"{invariant}:{cause}" if cause else invariant
        self.violations.setdefault(kind, Violation(kind, text, self.step))

    def sql(self, query: str, **variables: str) -> list[list[str]]:
        return psql(self.world.site.sql, query, None, **variables)

    def send(self, exchange: Exchange, node: int | None = None) -> Exchange:
        """Sends a request through any running node or the gateway, unless `node` names one."""
        nodes = self._prepare(exchange)
        return self._learn(exchange, self._client.send(self.world.site, exchange, [node] if node else nodes))

    def send_together(self, first: Exchange, second: Exchange, delay_s: float) -> None:
        """Sends `first` while `second` is under way. The hooks run in that order, after both replies."""
        site, nodes = self.world.site, [self._prepare(one) for one in (first, second)]
        with closing(Client()) as other, ThreadPoolExecutor(1) as pool:
            pending = pool.submit(other.send, site, second, nodes[1])
            time.sleep(delay_s)
            headers = self._client.send(site, first, nodes[0]), pending.result()
        self._learn(first, headers[0])
        self._learn(second, headers[1])

    def _prepare(self, exchange: Exchange) -> list[int]:
        """Adds the token, and returns the nodes to try."""
        site = self.world.site
        if exchange.by:
            exchange.token = exchange.token or self.token(exchange.by)
        running = sorted(site.nodes) if exchange.call.paths[0].startswith("/admin") else site.serving()
        first = zlib.crc32(exchange.label.encode()) % len(running)
        return running[first:] + running[:first]

    def _learn(self, exchange: Exchange, headers: Headers) -> Exchange:
        self._check_reply(exchange, headers)
        if exchange.is_ok:
            for hook in HOOKS[exchange.call.name]:
                with suppress(NotReady):
                    hook(self, exchange)
        elif exchange.status == HTTPStatus.UNAUTHORIZED and exchange.by:
            self._note_rejected_token(exchange, exchange.by)
        elif exchange.call.method != "GET" and (exchange.attempts > 1 or not exchange.is_rejected):
            self.books.unsure.add(exchange.call.name)
        return exchange

    def attempt(self, by: Login | None, name: str, /, **fields: Any) -> Exchange:
        if name not in self.table.calls:
            raise NotReady
        return self.send(Exchange(self.table.calls[name], by, fields, label=name))

    def call(self, by: Login | None, name: str, /, **fields: Any) -> Any:
        """The reply of a request that a step needs, such as a look at a page."""
        exchange = self.attempt(by, name, **fields)
        if not exchange.is_ok:
            raise NotReady(f"{name} answered {exchange.status} {exchange.code}")
        return exchange.reply

    def has_level(self, level: int) -> bool:
        """False if the grid does not answer."""
        described = self.attempt(None, "login")
        return described.is_ok and described.reply.get("feature_level", 0) >= level

    def _check_reply(self, exchange: Exchange, headers: Headers) -> None:
        name, status, text = exchange.call.name, exchange.status, str(exchange.reply)
        is_misdescribed = name in WRONG_IN_OLDER_SCHEMA and self.world.site.older_programs
        is_described = exchange.reply is not None and not is_misdescribed
        if status == HTTPStatus.INTERNAL_SERVER_ERROR:
            self.fail(f"no reply is a 500:{name}", text)
        elif is_described and (mismatch := self.table.mismatch(exchange.call, status, exchange.reply)):
            self.fail(f"every reply fits its schema:{name}", f"{mismatch} in {text[:600]}")
        # The older build's own faults cannot be fixed.
        if not self.world.site.older_programs:
            self._check_form(exchange, [header.lower() for header, _ in headers])
        if exchange.is_ok:
            self.check_texts(text, f"the reply to {name}")
        elif exchange.is_rejected and exchange.call.method != "GET" and not exchange.repeats:
            texts = [text for text in MARK.findall(str(exchange.fields)) if text[1:7] == exchange.label]
            self.memory.rejected_texts.update(dict.fromkeys(texts, name))

    def _check_form(self, exchange: Exchange, headers: list[str]) -> None:
        name, text = exchange.call.name, str(exchange.reply)
        for header in {header for header in headers if headers.count(header) > 1}:
            self.fail(f"a header has one line:{header}", f"in the reply to {name}")
        if not exchange.is_ok and len(text) > ERROR_LENGTH_MAX:
            self.fail(f"an error is short:{name}", f"{len(text)} characters: {text[:200]}")

    def check_texts(self, text: str, place: str) -> None:
        for mark in self.memory.rejected_texts.keys() & MARK.findall(text):
            self.fail(f"a rejected call changes nothing:{self.memory.rejected_texts[mark]}", f"{place} has its {mark}")

    def _note_rejected_token(self, exchange: Exchange, login: Login) -> None:
        reason = exchange.reply.get("data", {}).get("reason")
        may_be_dead = exchange.token in self.books.dead_tokens or {"logout", "revoke_sessions"} & self.books.unsure
        if reason == "revoked" and login.kind is LoginKind.KEY and not may_be_dead:
            self.fail("a new token works", f"{login.label}'s counts as revoked", "wrong clock")
        if reason in ("expired", "not_yet_valid") and self.clocks.now() < login.expires_at - TOKEN_MARGIN_S:
            self.fail("a new token works", f"machine {exchange.node} says: {reason}", "wrong clock")
        elif reason and exchange.token == login.token:
            login.expires_at = 0

    def token(self, login: Login) -> str:
        """Renews the token first if necessary, as a page does."""
        site = self.world.site
        if login is self.admin:
            return (site.keys / "admin.token").read_text().strip()
        if self.clocks.now() < login.expires_at - TOKEN_MARGIN_S:
            return login.token
        if login.kind is LoginKind.KEY:
            options = [f"--user={login.user}", f"--roles={','.join(sorted(login.roles))}", f"--ttl={TOKEN_LIFE_S}s"]
            issued = site.cli(f"--data-dir={site.keys}", "token", "issue", *options)
            self.enter(login, {"access_token": issued["token"], "expires_in": TOKEN_LIFE_S})
        elif login.kind is LoginKind.MERGED:
            self.enter(login, self.call(None, "renew_login", refresh_token=login.person.refresh_token, user=login.user))
        elif login.kind is LoginKind.ACCOUNT:
            self.log_in(login)
        else:
            login.is_over = True
            raise NotReady
        return login.token

    def log_in(self, account: Login) -> None:
        entered = self.attempt(None, "log_in", who=account.mail, password=PASSWORD, **self.second_factor(account))
        # After an erasure, the address may belong to a new account.
        account.is_over = not entered.is_ok or entered.reply["user"] != account.user
        if account.is_over:
            raise NotReady

    def second_factor(self, account: Login) -> Fields:
        return {"second_factor": self.next_code(account, account.totp_key)} if account.totp_key else {}

    def next_code(self, account: Login, key: str) -> str:
        """Lets the time pass until the app has a code that has not been used."""
        if self.clocks.now() // STEP_S <= account.totp_step:
            self.clocks.pass_time(STEP_S)
        account.totp_step = int(self.clocks.now() // STEP_S)
        return code_of(key, account.totp_step)

    def enter(self, login: Login, reply: Any) -> None:
        login.token, login.expires_at = reply["access_token"], self.clocks.now() + reply["expires_in"]
        login.refresh_token = reply.get("refresh_token", login.refresh_token)
