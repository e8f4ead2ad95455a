"""A payment provider as in docs/guides/payments.md. Its customers pay at once, and its books outlive every grid."""

from __future__ import annotations

import json
import threading
import time
from collections.abc import Callable
from datetime import UTC, datetime
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.parse import parse_qsl, urlsplit

# Small, so that every listing has several pages.
PAGE_RECORDS = 5


class Provider(ThreadingHTTPServer):
    request_queue_size = 256

    def __init__(self, now: Callable[[], float] = time.time) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self._now = now
        self.can_list = True
        self.lock = threading.Lock()
        # Charges, refunds and payouts in the listing's format, oldest first.
        self.records: list[dict[str, Any]] = []

    def find(self, **fields: str) -> list[dict[str, Any]]:
        return [one for one in self.records if all(one.get(name) == value for name, value in fields.items())]

    def amounts(self, **fields: str) -> list[float]:
        return [float(one["money"]["amount"]) for one in self.find(**fields)]

    def records_since(self, seconds: float) -> list[dict[str, Any]]:
        return [one for one in self.records if datetime.fromisoformat(one["at"]).timestamp() >= seconds]

    def answer(self, path: str, query: dict[str, str], body: Any) -> object:
        """Returns None for an unknown path."""
        collection, reference, action = [*path.strip("/").split("/"), "", ""][:3]
        if collection == "changes":
            return self._list(query) if self.can_list else None
        if not reference:
            kind, state = ("payout", "paid") if collection == "payouts" else ("charge", "open")
            self._record(body, body["amount"], kind=kind)
            return {"reference": body["payment_id"], "state": state, "url": "https://pay.example/"}
        if not (payment := self.find(reference=reference)):
            return None
        if action == "refunds":
            self._record(payment[0], body["amount"], kind="refund", refund_id=body["refund_id"])
        refunds = [
            {"reference": it["refund_id"], "refund_id": it["refund_id"], "state": "sent", **it["money"]}
            for it in self.find(kind="refund", reference=reference)
        ]
        return {"reference": reference, "state": "paid", "currency": "EUR", "refunds": refunds}

    def _record(self, payment: Any, amount: str, **fields: str) -> None:
        fields.update(entity=payment["entity"], payment_id=payment["payment_id"], reference=payment["payment_id"])
        if not self.find(**fields):
            now = datetime.fromtimestamp(self._now(), UTC).isoformat(timespec="milliseconds")
            self.records.append({**fields, "money": {"amount": amount, "currency": "EUR"}, "at": now})

    def _list(self, query: dict[str, str]) -> object:
        records = self.records_since(float(query["since"]))
        if "records" not in query:
            refunds = [one for one in records if one["kind"] == "refund"]
            return {"payments": [{"entity": one["entity"], "payment_id": one["payment_id"]} for one in refunds]}
        later = self.records_since(float(query["until"]) + 1)
        records = [one for one in records if one not in later]
        start = int(query.get("after", 0))
        end = start + PAGE_RECORDS
        return {"records": records[start:end], "next": str(end) if end < len(records) else None}


class Handler(BaseHTTPRequestHandler):
    server: Provider

    def do_POST(self) -> None:
        self.do_GET()

    def do_GET(self) -> None:
        url = urlsplit(self.path)
        body = json.loads(self.rfile.read(int(self.headers.get("content-length", 0))) or "{}")
        with self.server.lock:
            answer = self.server.answer(url.path, dict(parse_qsl(url.query)), body)
        reply = json.dumps(answer).encode()
        self.send_response(HTTPStatus.NOT_FOUND if answer is None else HTTPStatus.OK)
        self.send_header("content-length", str(len(reply)))
        self.end_headers()
        self.wfile.write(reply)

    def log_message(self, format: str, *args: object) -> None:
        pass
