"""Plain HTTP and WebSocket connections to one gateway. Unlike our clients, they never retry or fail over."""

import asyncio
import json
from dataclasses import dataclass, field
from time import monotonic
from typing import Any
from uuid import uuid4

from links import HOST
from websockets.asyncio.client import connect
from websockets.typing import Subprotocol

# Longer than the gateway's own timeout, so that its answer arrives.
REQUEST_TIMEOUT_S = 15
# Shorter than the time after which the gateway closes an idle connection.
IDLE_S_MAX = 2


@dataclass(frozen=True)
class Response:
    # 0 if no response arrived.
    status: int
    text: str
    headers: dict[str, str] = field(default_factory=dict)

    @property
    def is_success(self) -> bool:
        return 200 <= self.status < 300

    def json(self) -> Any:
        return json.loads(self.text)


class Gateway:
    def __init__(self, name: str, port: int) -> None:
        self.name, self.port = name, port
        self.url = f"http://{HOST}:{port}"
        self._idle: list[tuple[asyncio.StreamReader, asyncio.StreamWriter, float]] = []

    def websocket(self) -> connect:
        """It sends no pings, so only the gateway can end it."""
        url = f"ws://{HOST}:{self.port}/v1/ws?user_id={uuid4()}"
        protocols = [Subprotocol("grid.v1.json")]
        return connect(
            url, subprotocols=protocols, proxy=None, ping_interval=None, open_timeout=60, close_timeout=0, max_size=None
        )

    async def request(
        self,
        method: str,
        path: str,
        body: object = None,
        headers: dict[str, str] | None = None,
        timeout_s: float = REQUEST_TIMEOUT_S,
    ) -> Response:
        content = "" if body is None else json.dumps(body)
        fields = {"Host": f"{HOST}:{self.port}", "Content-Type": "application/json", "Content-Length": len(content)}
        lines = [f"{name}: {value}" for name, value in {**fields, **(headers or {})}.items()]
        try:
            async with asyncio.timeout(timeout_s):
                return await self._exchange("\r\n".join([f"{method} {path} HTTP/1.1", *lines, "", content]))
        except (OSError, EOFError) as error:
            return Response(0, f"no response ({type(error).__name__})")

    async def _exchange(self, request: str) -> Response:
        reader, writer = await self._connection()
        try:
            writer.write(request.encode())
            status, *lines = (await reader.readuntil(b"\r\n\r\n")).decode().strip().split("\r\n")
            headers = {name.lower(): value for name, _, value in (line.partition(": ") for line in lines)}
            body = await reader.readexactly(int(headers["content-length"]))
        except BaseException:
            writer.close()
            raise
        self._idle.append((reader, writer, monotonic()))
        return Response(int(status.split()[1]), body.decode(), headers)

    async def _connection(self) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        while self._idle:
            reader, writer, since = self._idle.pop()
            if not reader.at_eof() and monotonic() - since < IDLE_S_MAX:
                return reader, writer
            writer.close()
        return await asyncio.open_connection(HOST, self.port)

    def close(self) -> None:
        while self._idle:
            self._idle.pop()[1].close()
