"""Opens WebSockets: gateway addresses, TLS and credentials."""

import asyncio
import base64
import inspect
import json
import logging
import os
import random
import re
import ssl
import time
from collections.abc import Awaitable, Callable, Sequence
from pathlib import Path
from typing import Any, TypeAlias
from urllib.parse import urlsplit
from uuid import UUID, uuid4

from websockets.asyncio.client import ClientConnection, connect
from websockets.exceptions import InvalidStatus, WebSocketException
from websockets.typing import Subprotocol

from ._errors import Unauthenticated, Unavailable, rejection

Token: TypeAlias = str | Callable[[], str | Awaitable[str]]
Trust: TypeAlias = str | os.PathLike[str] | ssl.SSLContext

CONNECT_TIMEOUT_S = 5
TOKEN_TIMEOUT_S = 10
# A silent gateway is noticed within twice this time.
PING_INTERVAL_S = 5
# With another gateway to go to, a silent one is left sooner.
FAILOVER_PING_INTERVAL_S = 1
FAILOVER_PONG_TIMEOUT_S = 3
CLOSE_TIMEOUT_S = 1
RECEIVED_BYTES_MAX = 32 << 20
# A gateway of another lineage rejects the connection as unavailable.
LINEAGE_HEADER = "Grid-Lineage"
SCHEMES = {"http": "ws", "ws": "ws", "https": "wss", "wss": "wss"}

# At the level DEBUG, websockets would log headers and messages, which contain tokens.
SOCKET_LOG = logging.getLogger("spacegrid.websockets")
SOCKET_LOG.setLevel(logging.INFO)


class Gateways:
    def __init__(
        self,
        urls: str | Sequence[str],
        user: str | UUID | None,
        roles: Sequence[str],
        token: Token | None,
        ca: Trust | None,
        lineage: str | None = None,
    ) -> None:
        self.urls = [socket_url(url) for url in (urls.split(",") if isinstance(urls, str) else urls)]
        if not self.urls:
            raise ValueError("name at least one gateway, such as http://127.0.0.1:7700")
        if token is not None and (user is not None or roles):
            raise ValueError("a token names its user and roles: leave out `user` and `roles`")
        random.shuffle(self.urls)
        has_tls = any(url.startswith("wss:") for url in self.urls)
        if ca is not None and not has_tls:
            raise ValueError("`ca` needs a gateway address that begins with https://")
        self._tls = tls_context(ca) if has_tls else None
        try:
            self._query = f"?user_id={uuid4() if user is None else UUID(str(user))}" if token is None else ""
        except ValueError:
            raise ValueError("`user` must be a UUID") from None
        self._headers = {"X-Roles": roles if isinstance(roles, str) else ",".join(roles)} if roles else {}
        self._token = token
        self._lineage = lineage and lineage.strip().lower()
        self._fetching = asyncio.Lock()
        self.can_renew = callable(token)

    def reset(self) -> None:
        """For a new process or event loop. Forked workers spread over the gateways."""
        self._fetching = asyncio.Lock()
        random.shuffle(self.urls)

    async def token(self) -> str | None:
        if self._token is None:
            return None
        token: object = self._token
        if callable(token):
            try:
                # One call at a time, because a refresh token may work only once.
                async with asyncio.timeout(TOKEN_TIMEOUT_S), self._fetching:
                    token = await asyncio.to_thread(token)
                    if inspect.isawaitable(token):
                        token = await token
            except Exception as error:
                # The error's text could contain a secret.
                raise ConnectionError(f"the token function failed with {type(error).__name__}") from error
        text = token.removeprefix("\ufeff").strip() if isinstance(token, str) else ""
        if not re.fullmatch("[!-~]+", text):
            raise Unauthenticated("unauthenticated", "the token is empty or malformed: pass only its text")
        return text

    async def open(self, url: str, token: str | None) -> ClientConnection:
        """Raises ConnectionError if another attempt may succeed."""
        tls: dict[str, Any] = {"ssl": self._tls} if url.startswith("wss:") else {}
        headers = {"Authorization": f"Bearer {token}"} if token else self._headers
        try:
            socket = await connect(
                url + self._query,
                additional_headers=headers | ({LINEAGE_HEADER: self._lineage} if self._lineage else {}),
                subprotocols=[Subprotocol("grid.v1.json")],
                compression=None,
                proxy=None,
                open_timeout=CONNECT_TIMEOUT_S,
                ping_interval=FAILOVER_PING_INTERVAL_S if len(self.urls) > 1 else PING_INTERVAL_S,
                ping_timeout=FAILOVER_PONG_TIMEOUT_S if len(self.urls) > 1 else PING_INTERVAL_S,
                close_timeout=CLOSE_TIMEOUT_S,
                max_size=RECEIVED_BYTES_MAX,
                logger=SOCKET_LOG,
                **tls,
            )
        except InvalidStatus as error:
            raise handshake_error(url, error.response.status_code, bytes(error.response.body)) from None
        except ssl.SSLCertVerificationError as error:
            raise Unavailable(f"{url}: {error.verify_message}; for a private CA, pass ca='ca.crt'") from None
        except (OSError, EOFError, WebSocketException) as error:
            if isinstance(error, ssl.SSLError) and "WRONG_VERSION_NUMBER" in str(error):
                raise Unavailable(f"{url} has no TLS: use the gateway's TLS port") from None
            raise ConnectionError(f"{url}: {str(error) or type(error).__name__}") from None
        if len(self.urls) > 1 and socket.response:
            self._lineage = self._lineage or socket.response.headers.get(LINEAGE_HEADER)
        return socket


def socket_url(url: str) -> str:
    parts = urlsplit(url.strip() if "://" in url else f"http://{url.strip()}")
    if parts.scheme not in SCHEMES or not parts.hostname or parts.port == 0 or "@" in parts.netloc or parts.query:
        raise ValueError("a gateway address is like https://grid.example:7743, without credentials or a query")
    return f"{SCHEMES[parts.scheme]}://{parts.netloc}{parts.path.rstrip('/').removesuffix('/v1/ws')}/v1/ws"


def tls_context(ca: Trust | None) -> ssl.SSLContext:
    if isinstance(ca, ssl.SSLContext):
        return ca
    if ca is None:
        return ssl.create_default_context()
    # Dropping other characters removes a byte order mark.
    pem = Path(ca).read_text(encoding="ascii", errors="ignore")
    if "BEGIN CERTIFICATE" not in pem:
        raise ValueError(f"{ca} has no certificate: `ca` needs a PEM file with BEGIN CERTIFICATE")
    return ssl.create_default_context(cadata=pem)


def handshake_error(url: str, status: int, body: bytes) -> Exception:
    error: Exception
    try:
        problem = json.loads(body)
        error = rejection(problem["code"], problem["detail"], problem.get("data"))
    except (ValueError, KeyError, TypeError):
        error = Unavailable(f"{url} answered with HTTP {status}: check that it leads to a gateway")
    return ConnectionError(str(error)) if status in (408, 429) or status >= 500 else error


def remaining_lifetime_s(token: str) -> float | None:
    """None unless the token is a JWT with an expiry time."""
    try:
        return float(json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "=="))["exp"]) - time.time()
    except (ValueError, LookupError, TypeError):
        return None
