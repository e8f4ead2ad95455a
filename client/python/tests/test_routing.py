"""Routing to leaders, against two scripted gateways with one partition."""

import json
import logging
import unittest
from pathlib import Path
from typing import Any
from unittest.mock import patch

from spacegrid import Client, OutcomeUnknown, _routing
from websockets.asyncio.server import ServerConnection, serve


class Routing(unittest.IsolatedAsyncioTestCase):
    def test_calls_have_the_grids_slots(self) -> None:
        for data, is_grouped, slot in json.loads((Path(__file__).parents[2] / "tests/slots.json").read_bytes()):
            self.assertEqual(_routing.slot_of_call(data, {"bank/account": is_grouped}), slot)

    async def test_a_gateway_of_another_grid_gets_no_calls(self) -> None:
        self.enterContext(patch.multiple(_routing, TICK_S=0.01, BUSY_CALLS_MIN=0))
        self.enterContext(patch.object(logging.getLogger("websockets.server"), "disabled", True))
        sockets: list[ServerConnection] = []

        async def handle(socket: ServerConnection) -> None:
            name = "copy" if sockets else "main"
            sockets.append(socket)
            routes = {"grid": name, "partitions": 1, "leads": [0], "grouped": {"a/b": True}}
            async for text in socket:
                request = json.loads(text)
                data = {"routes": routes} if "routes" in request else name
                await socket.send(json.dumps({"id": request["id"], "type": "reply", "data": data}))

        servers = [await self.enterAsyncContext(serve(handle, "127.0.0.1", 0)) for _ in range(2)]
        async with Client([f"127.0.0.1:{next(iter(server.sockets)).getsockname()[1]}" for server in servers]) as grid:
            with self.assertLogs("spacegrid", "WARNING") as logs:
                while not logs.output:
                    self.assertEqual(await grid.entity("a/b/c").query("get"), "main")
            self.assertIn("different grids", logs.output[0])

    async def test_calls_follow_the_leader_and_keep_their_key_and_doubt(self) -> None:
        self.enterContext(patch.multiple(_routing, TICK_S=0.01, BUSY_CALLS_MIN=0, RECONNECT_PAUSE_S=0))
        # A direct connection ends without a closing handshake.
        self.enterContext(patch.object(logging.getLogger("websockets.server"), "disabled", True))
        sockets: list[ServerConnection] = []
        failed_keys: list[str] = []
        leader = "main"

        async def handle(socket: ServerConnection) -> None:
            name = "direct" if sockets else "main"
            sockets.append(socket)
            async for text in socket:
                request = json.loads(text)
                routes = {"partitions": 1, "leads": [0] if name == leader else [], "grouped": {"a/b": True}}
                answer: dict[str, Any] = {"type": "reply", "data": {"routes": routes} if "routes" in request else name}
                if "key" in request:
                    failed_keys.append(request["key"])
                    answer = {"type": "error", "code": "forbidden", "message": ""}
                    if name == "direct":
                        return
                await socket.send(json.dumps({"id": request["id"], **answer}))

        servers = [await self.enterAsyncContext(serve(handle, "127.0.0.1", 0)) for _ in range(2)]
        async with Client([f"127.0.0.1:{next(iter(server.sockets)).getsockname()[1]}" for server in servers]) as grid:
            entity = grid.entity("a/b/c")
            for leader in ("direct", "main", "direct"):
                while await entity.query("get") != leader:
                    pass
            with self.assertRaises(OutcomeUnknown) as raised:
                await entity.command("add")
            self.assertEqual(failed_keys, [raised.exception.idempotency_key] * 2)
