"""The codes of an authenticator app (RFC 6238)."""

from __future__ import annotations

import base64
import hmac

STEP_S = 30


def code_of(key: str, step: int) -> str:
    digest = hmac.digest(base64.b32decode(key.replace(" ", ""), casefold=True), step.to_bytes(8, "big"), "sha1")
    number = int.from_bytes(digest[digest[-1] % 16 :][:4], "big") % 2**31
    return f"{number % 10**6:06}"
