"""A mock payment service. The card's name chooses its behaviour, and GET returns its charges."""

import json
import sys
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

HANG_SECONDS = 30
seen: set[str] = set()
charges: dict[str, object] = {}


class Payments(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        charge = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        key, card = self.headers["Idempotency-Key"], charge["order"]["card"]
        if card == "declines":
            self.answer(402, {"code": "declined"})
            return
        is_retry = key in seen
        seen.add(key)
        if is_retry or card != "hangs":
            # One charge for each key, however often the grid retries.
            charges.setdefault(key, charge)
        if is_retry or "hangs" not in card:
            self.answer(200, {"charge_id": key})
        else:
            time.sleep(HANG_SECONDS)

    def do_GET(self) -> None:
        self.answer(200, charges.copy())

    def answer(self, status: int, body: object) -> None:
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())


if __name__ == "__main__":
    port = int(sys.argv[1]) if len(sys.argv) > 1 else 9000
    ThreadingHTTPServer(("127.0.0.1", port), Payments).serve_forever()
