"""The part of Stripe's API that a sale uses, with its latency, rate limits and signed webhooks. No money moves.

Beside it are the payment pages under /pay/, and the sandbox's /book for the reconciliation.
"""

from __future__ import annotations

import hmac
import json
import re
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from http.client import HTTPException
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from itertools import dropwhile, islice
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, urlsplit
from urllib.request import Request

from .deployment import fetch

LATENCY_S = 0.5
ENDPOINT_PER_S, ACCOUNT_PER_S = 25, 100
SESSION_S_MIN = 1800
WEBHOOK_SECRET = "whsec_benchmark"
WEBHOOK_SENDERS = 16
WEBHOOK_PAUSES_S = (0, 1, 4, 15)
OUTAGE_POLL_S = 0.1
PAGE = """<!doctype html><meta name="viewport" content="width=device-width"><title>Simulated payment</title>
<form method="post"><button name="choice" value="pay">Pay</button></form>"""

Fields = dict[str, str]
Response = tuple[int, Any]


def error(status: int, message: str, kind: str = "invalid_request_error") -> Response:
    return status, {"error": {"type": kind, "message": message}}


def metadata(fields: Fields) -> Fields:
    return {name[len("metadata[") : -1]: value for name, value in fields.items() if name.startswith("metadata[")}


def decimal(cents: int) -> str:
    return f"{cents // 100}.{cents % 100:02}"


def listed(newest_first: Iterable[Any], query: Fields) -> Response:
    items, limit = iter(newest_first), int(query.get("limit", 10))
    if "starting_after" in query:
        items = islice(dropwhile(lambda item: item["id"] != query["starting_after"], items), 1, None)
    wanted = {name: query[name] for name in ("status", "payment_intent") if name in query}.items()
    since = int(query.get("created[gte]", 0))
    found = list(islice((item for item in items if item["created"] >= since and wanted <= item.items()), limit + 1))
    return 200, {"object": "list", "data": found[:limit], "has_more": len(found) > limit}


class Stripe(ThreadingHTTPServer):
    """Keeps the records of one run. The handler holds `lock` around each method that reads or changes them."""

    request_queue_size = 1024

    def __init__(self, now: Callable[[], float] = time.time) -> None:
        self._now, self.latency_s = now, LATENCY_S
        self._senders, self._closed = ThreadPoolExecutor(WEBHOOK_SENDERS), threading.Event()
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.lock = threading.Lock()
        self.gateways: list[str] = []
        # Unix times.
        self.outage = (0.0, 0.0)
        self.pages_at: list[float] = []
        self.counts: Counter[str] = Counter()
        self._sessions: dict[str, Any] = {}
        self._refunds: list[Any] = []
        self._replies: dict[str, tuple[Fields, Response]] = {}
        self._buckets: dict[str, tuple[float, float]] = {}

    def server_close(self) -> None:
        self._closed.set()
        self._senders.shutdown(cancel_futures=True)
        super().server_close()

    def settings(self, directory: Path) -> str:
        # With a test key, the grid would assume a test account's lower limits.
        (directory / "stripe.key").write_text("sk_live_benchmark")
        (directory / "webhook.key").write_text(WEBHOOK_SECRET)
        return f"""
[payments]
return_url = "{self.url}/orders"

[payments.stripe]
api_url = "{self.url}"
secret_key_file = "{directory}/stripe.key"
webhook_secret_file = "{directory}/webhook.key"
"""

    def status(self) -> str:
        with self.lock:
            pages = Counter(session["status"] for session in self._sessions.values())
            return f"Pages: {dict(pages)}; {self.counts['rate limited']} calls over the limits"

    def outage_left_s(self) -> float:
        now, (start, end) = self._now(), self.outage
        return end - now if start <= now < end else 0

    def exceeded_limit(self, endpoint: str) -> str | None:
        now = time.monotonic()
        for name, rate, reason in ((endpoint, ENDPOINT_PER_S, "endpoint-rate"), ("", ACCOUNT_PER_S, "global-rate")):
            tokens, at = self._buckets.get(name, (rate, now))
            tokens = min(rate, tokens + (now - at) * rate)
            if tokens < 1:
                self.counts["rate limited"] += 1
                return reason
            self._buckets[name] = tokens - 1, now
        self.counts[endpoint] += 1
        return None

    def call(self, endpoint: str, session_id: str, fields: Fields, key: str | None) -> Response:
        if key is None:
            return self._execute(endpoint, session_id, fields)
        if key not in self._replies:
            status, body = self._execute(endpoint, session_id, fields)
            self._replies[key] = fields, (status, dict(body))
        first_fields, reply = self._replies[key]
        return reply if fields == first_fields else error(400, "The key had other parameters", "idempotency_error")

    def _execute(self, endpoint: str, session_id: str, fields: Fields) -> Response:
        session = self._sessions.get(session_id)
        if endpoint == "POST /v1/checkout/sessions":
            return self._create_session(fields)
        if endpoint == "GET /v1/checkout/sessions":
            return listed(reversed(self._sessions.values()), fields)
        if endpoint == "GET /v1/checkout/sessions/ID" and session:
            return 200, session
        if endpoint == "POST /v1/checkout/sessions/ID/expire" and session:
            if session["status"] != "open":
                return error(400, "Only an open session can be expired")
            session["status"] = "expired"
            self._notify("checkout.session.expired", session)
            return 200, session
        if "/v1/payment_intents/ID" in endpoint and session:
            return self._intent(session, endpoint.rpartition("/")[2])
        if endpoint == "POST /v1/refunds":
            refund = {
                "id": f"re_{len(self._refunds)}",
                "created": int(self._now()),
                "status": "succeeded",
                "amount": int(fields["amount"]),
                "payment_intent": fields["payment_intent"],
                "metadata": metadata(fields),
            }
            self._refunds.append(refund)
            self._notify("refund.created", refund)
            return 200, refund
        if endpoint == "GET /v1/refunds":
            return listed(reversed(self._refunds), fields)
        if endpoint == "GET /v1/disputes":
            return listed([], fields)
        self.counts["unknown"] += 1
        return error(404, f"Not simulated: {endpoint}")

    def _intent(self, session: Any, action: str) -> Response:
        """The grid asks only about a card that holds a deposit."""
        if ended := {"capture": "succeeded", "cancel": "canceled"}.get(action):
            session.setdefault("intent_status", ended)
        return 200, {"id": session["payment_intent"], "status": session.get("intent_status", "requires_capture")}

    def _create_session(self, fields: Fields) -> Response:
        now, name = self._now(), f"cs_{len(self._sessions)}"
        if float(fields.get("expires_at", "inf")) < now + SESSION_S_MIN:
            return error(400, "A session must last 30 minutes")
        self.pages_at.append(now)
        self._sessions[name] = {
            "id": name,
            "created": int(now),
            "url": f"{self.url}/pay/{name}",
            "status": "open",
            "payment_status": "unpaid",
            "payment_intent": None,
            "amount_total": int(fields["line_items[0][price_data][unit_amount]"]),
            "currency": fields["line_items[0][price_data][currency]"],
            "metadata": metadata(fields),
        }
        return 200, self._sessions[name]

    def submit(self, session_id: str, choice: str) -> Response:
        session = self._sessions.get(session_id)
        if not session or session["status"] != "open":
            return error(410, "This page is closed")
        intent = session["payment_intent"] = session_id.replace("cs_", "pi_")
        if choice == "pay":
            session.update(status="complete", payment_status="paid")
            self._notify("checkout.session.completed", session)
        else:
            self._notify("payment_intent.payment_failed", {"id": intent, "metadata": session["metadata"]})
        return 200, {}

    def book(self) -> list[Any]:
        refunds: dict[str, list[Fields]] = {}
        for refund in self._refunds:
            entry = {"amount": decimal(refund["amount"]), "state": "sent"}
            refunds.setdefault(refund["payment_intent"], []).append(entry)
        return [
            {
                **session["metadata"],
                "reference": f"stripe:{name}",
                "amount": decimal(session["amount_total"]),
                "currency": session["currency"].upper(),
                "state": "paid" if session["status"] == "complete" else session["status"],
                "refunds": refunds.get(session["payment_intent"], []),
            }
            for name, session in self._sessions.items()
        ]

    def _notify(self, kind: str, subject: Any) -> None:
        self.counts["webhooks"] += 1
        number = self.counts["webhooks"]
        event = {"id": f"evt_{number}", "object": "event", "type": kind, "data": {"object": subject}}
        if not self._closed.is_set():
            self._senders.submit(self._deliver, number, json.dumps(event))

    def _deliver(self, number: int, body: str) -> None:
        for turn, pause_s in enumerate(WEBHOOK_PAUSES_S, number):
            while self.outage_left_s() and not self._closed.wait(OUTAGE_POLL_S):
                pass
            if self._closed.wait(pause_s):
                return
            now = int(self._now())
            signature = hmac.new(WEBHOOK_SECRET.encode(), f"{now}.{body}".encode(), "sha256").hexdigest()
            headers = {"Content-Type": "application/json", "Stripe-Signature": f"t={now},v1={signature}"}
            gateway = self.gateways[turn % len(self.gateways)]
            with suppress(OSError, HTTPException):
                fetch(Request(f"{gateway}/v1/payment-news/stripe", body.encode(), headers))
                return
        with self.lock:
            self.counts["undelivered webhooks"] += 1


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: Stripe

    def handle(self) -> None:
        # A killed node resets its connections.
        with suppress(ConnectionError):
            super().handle()

    def do_GET(self) -> None:
        status, text, headers = self._respond()
        headers = {"Content-Type": "application/json", "Content-Length": str(len(text))} | headers
        head = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
        self.wfile.write(f"HTTP/1.1 {status} {self.responses[status][0]}\r\n{head}\r\n{text}".encode())

    do_POST = do_GET

    def _respond(self) -> tuple[int, str, Fields]:
        stripe, url = self.server, urlsplit(self.path)
        form = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        fields = dict(parse_qsl(f"{url.query}&{form}"))
        session_id = "".join(re.findall(r"cs_\d+", url.path.replace("/pi_", "/cs_")))
        endpoint = re.sub(r"(cs|pi)_\d+", "ID", f"{self.command} {url.path}")
        with stripe.lock:
            if endpoint == "GET /book":
                return 200, json.dumps(stripe.book()), {}
            if stripe.outage_left_s():
                stripe.counts["during the outage"] += 1
                return 503, json.dumps(error(503, "Unavailable", "api_error")[1]), {}
            if endpoint == "POST /pay/ID":
                status, body = stripe.submit(session_id, fields.get("choice", ""))
                # Our pages add `back`, so a person can buy during a run.
                if status == 200 and "back" in fields:
                    return 303, "", {"Location": urlsplit(fields["back"]).geturl()}
                return status, json.dumps(body), {}
            if not url.path.startswith("/v1/"):
                return (200, PAGE, {"Content-Type": "text/html"}) if session_id else (404, "", {})
            if reason := stripe.exceeded_limit(endpoint):
                return 429, json.dumps(error(429, "Too many requests")[1]), {"Stripe-Rate-Limited-Reason": reason}
        time.sleep(stripe.latency_s)
        with stripe.lock:
            status, body = stripe.call(endpoint, session_id, fields, self.headers.get("Idempotency-Key"))
            return status, json.dumps(body), {}
