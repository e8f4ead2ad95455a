"""The client against a real grid in mode `token`, which tests/e2e/spaces/packages.rs starts and names in variables."""

import asyncio
import contextlib
import json
import logging
import math
import os
import pickle
import subprocess
import threading
import unittest
from collections.abc import AsyncIterator
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal
from typing import Any, assert_type
from unittest.mock import patch
from uuid import uuid4

import spacegrid
from spacegrid import Batch, Client, Entry, Removed, blocking
from websockets.asyncio.client import connect
from websockets.asyncio.server import ServerConnection, serve
from websockets.exceptions import ConnectionClosed

URL, TLS_URL, CA = (os.environ[name] for name in ("GRID_URL", "GRID_TLS_URL", "GRID_CA"))
USER = str(uuid4())
ONE = {"amount": 1}


def cli(*arguments: str) -> Any:
    return json.loads(
        subprocess.check_output([os.environ["GRID"], "--json", "--data-dir", os.environ["GRID_DATA"], *arguments])
    )


def issue(lifetime: str) -> str:
    return str(cli("token", "issue", "--user", USER, "--roles=manager", "--ttl", lifetime)["token"])


TOKEN = issue("10m")


class Relay:
    """Two addresses of the gateway. Records requests, and can drop the connection in place of a message."""

    def __init__(self) -> None:
        self.urls: list[str] = []
        self.ports: list[int] = []
        self.sent: list[Any] = []
        self.drop_at: str | None = None
        # Each replaces the fields of one message from the gateway.
        self.overrides: list[dict[str, Any]] = []
        self._has_sent = asyncio.Event()

    @contextlib.asynccontextmanager
    async def running(self) -> AsyncIterator[None]:
        async with serve(self._handle, "127.0.0.1", 0) as first, serve(self._handle, "127.0.0.1", 0) as second:
            self.urls = [f"127.0.0.1:{next(iter(server.sockets)).getsockname()[1]}" for server in (first, second)]
            yield

    async def until_sent(self, kind: str) -> None:
        while not any(message["type"] == kind for message in self.sent):
            self._has_sent.clear()
            await self._has_sent.wait()

    async def _handle(self, client: ServerConnection) -> None:
        assert client.request
        self.ports.append(client.local_address[1])
        headers = {"Authorization": client.request.headers["Authorization"]}
        async with connect(
            f"ws{URL[4:]}/v1/ws", additional_headers=headers, proxy=None, max_size=None, max_queue=None
        ) as gateway:

            async def answer() -> None:
                with contextlib.suppress(ConnectionClosed):
                    async for text in gateway:
                        if self.drop_at and self.drop_at in str(text):
                            self.drop_at = None
                            break
                        override = self.overrides.pop(0) if self.overrides else None
                        await client.send(json.dumps(json.loads(text) | override) if override else text)
                client.transport.close()

            answering = asyncio.create_task(answer())
            with contextlib.suppress(ConnectionClosed):
                async for text in client:
                    await gateway.send(text)
                    self.sent.append(json.loads(text))
                    self._has_sent.set()
            answering.cancel()


class Relayed(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self) -> None:
        asyncio.get_running_loop().set_debug(False)
        self.relay = Relay()
        await self.enterAsyncContext(self.relay.running())
        self.grid = await self.enterAsyncContext(Client(self.relay.urls, token=TOKEN, decimals=True))
        self.counter = self.grid.entity(f"counter/counter/{uuid4()}")


class Calls(Relayed):
    async def test_batched_commands_apply_once_across_a_failover(self) -> None:
        self.relay.drop_at = "answers"
        sums = await asyncio.gather(*(self.counter.command("add", ONE) for _ in range(260)))
        self.assertEqual(sorted(reply["value"] for reply in sums), list(range(1, 261)))
        self.assertEqual(len(self.relay.sent[0]["calls"]), 256)
        self.assertEqual(len(set(self.relay.ports)), 2)

    async def test_batches_are_cut_by_bytes_and_errors_stay_with_their_call(self) -> None:
        inputs = [{"amount": 1, "padding": "€" * size} for size in [4000] * 8 + [30000]] + [{"amount": math.nan}]
        calls = [self.counter.command("add", input) for input in [*inputs, {"amount": "x"}]]
        *_, large, nan, text = await asyncio.gather(*calls, return_exceptions=True)
        self.assertIn("message_too_large", str(large))
        self.assertEqual((type(nan), type(text)), (ValueError, spacegrid.BadRequest))
        self.assertEqual((await self.counter.query("get"), len(self.relay.ports)), ({"value": 8}, 1))

    async def test_an_unknown_outcome_can_be_repeated_with_its_key(self) -> None:
        self.relay.drop_at = "reply"
        async with Client(self.relay.urls, token=["", TOKEN].pop) as grid:
            with self.assertRaises(spacegrid.OutcomeUnknown) as caught:
                await grid.entity(self.counter.address).command("add", ONE)
        key = pickle.loads(pickle.dumps(caught.exception)).idempotency_key
        self.assertEqual(await self.counter.command("add", ONE, idempotency_key=key), {"value": 1})

    async def test_only_a_recorded_rejection_ends_the_doubt(self) -> None:
        for code, error in [("memory_full", spacegrid.OutcomeUnknown), ("unit_rejected", spacegrid.UnitRejected)]:
            self.relay.drop_at = "reply"
            self.relay.overrides = [{"type": "error", "code": one, "message": ""} for one in ("overloaded", code)]
            with self.assertRaises(error):
                await self.counter.command("add", ONE)

    async def test_a_gateway_is_left_only_if_it_is_cut_off(self) -> None:
        unavailable = {"type": "error", "code": "unavailable", "message": ""}
        for is_cut_off, connections in [(False, 1), (True, 2)]:
            self.relay.overrides = [unavailable, {"data": {"cut_off": is_cut_off}}]
            for _ in range(2):
                await self.counter.command("add", ONE)
            self.assertEqual(len(self.relay.ports), connections)

    async def test_the_answer_to_a_cancelled_call_reaches_no_other_call(self) -> None:
        cancelled = asyncio.create_task(self.counter.command("add", ONE))
        await self.relay.until_sent("unit_command")
        cancelled.cancel()
        self.assertIn("items", await self.grid.call("auctions"))

    async def test_a_subscription_resumes_after_a_disconnect_and_an_overflow(self) -> None:
        async with self.counter.watch() as watch:
            self.assertEqual((await watch.next())["type"], "snapshot")
            self.relay.drop_at = "unit_event"
            # Room for `resumed`, but not for two events.
            with patch("spacegrid._streams.BUFFER_LENGTH_MAX", 300):
                await asyncio.gather(*(self.counter.command("add", ONE) for _ in range(3)))
                self.assertEqual([(await watch.next())["data"]["data"]["value"] for _ in range(3)], [1, 2, 3])

    async def test_tls_and_token_errors_name_their_cause_but_no_token(self) -> None:
        with self.assertLogs(level=logging.DEBUG) as logs:
            for client, cause in [
                (Client(TLS_URL, token=TOKEN), "private CA"),
                (Client(URL.replace("http", "https"), token=TOKEN, ca=CA), "TLS port"),
                (Client(TLS_URL, token=f"{TOKEN}x", ca=CA), "unauthenticated"),
                (Client(URL, token=f"Bearer {TOKEN}"), "malformed"),
            ]:
                async with client:
                    with self.assertRaisesRegex(spacegrid.Error, cause):
                        await client.call("auctions")
        self.assertNotIn(TOKEN, str(logs.output))

    async def test_a_token_is_renewed_on_the_open_connection(self) -> None:
        tokens = [issue("20m"), TOKEN]
        renewed = tokens[0]

        async def source() -> str:
            return tokens.pop()

        with patch("spacegrid._session.remaining_lifetime_s", lambda token: 0 if token == TOKEN else None):
            async with Client(self.relay.urls, token=source) as grid:
                await grid.call("ping")
                await self.relay.until_sent("authenticate")
                await grid.call("ping")
        self.assertEqual(
            ([sent["token"] for sent in self.relay.sent if "token" in sent], len(self.relay.ports)), ([renewed], 1)
        )

    def test_threads_share_a_blocking_client_and_closing_wakes_them(self) -> None:
        with ThreadPoolExecutor(5) as pool, blocking.Client(TLS_URL, token=f"\ufeff{TOKEN}\r\n", ca=CA) as grid:
            counter = grid.entity(self.counter.address)
            sums = pool.map(lambda _: counter.command("add", ONE)["value"], range(20))
            self.assertEqual(sorted(sums), list(range(1, 21)))
            watch = counter.watch()
            self.assertEqual(watch.next()["data"], {"value": 20})
            self.assertRaises(TimeoutError, watch.next, 0.01)
            rest = pool.submit(lambda: list(watch))
            self.assertEqual(list(grid.items("auctions")), [])
        self.assertEqual(rest.result(), [])
        self.assertRaises(spacegrid.Closed, counter.query, "get")


class Spaces(Relayed):
    def create(self, name: str, *options: str) -> spacegrid.Space[Any]:
        cli("space", "create", name, "--read=manager", "--write=manager", "--take=manager", *options)
        return self.grid.space(name)

    async def test_a_lost_lock_cancels_its_block_and_a_failed_job_returns(self) -> None:
        space = self.create("held")
        with self.assertRaises(spacegrid.LeaseLost):
            async with space.lock("lock", lease=2):
                await space.delete("lock")
                await asyncio.Event().wait()
        stop = asyncio.Event()

        async def handle(job: spacegrid.Lease[Any]) -> None:
            if not job.value:
                await job.patch({"step": 1})
                await job.patch({"step": 2})
                raise ValueError("the first attempt fails")
            stop.set()

        await space.write("job", {}, delay=0.01)
        with self.assertLogs("spacegrid", logging.ERROR):
            await space.work(handle, prefix="job", stop=stop)
        self.assertIsNone(await space.read("job"))
        self.assertEqual((await self.grid.whoami())["user"], USER)

    def test_a_forked_child_has_its_own_connection_and_not_the_lock(self) -> None:
        self.create("forked")
        with blocking.Client(TLS_URL, token=TOKEN, ca=CA) as grid:
            space, stop = grid.space("forked"), threading.Event()
            with space.lock("lock") as lock:
                if not (child := os.fork()):
                    try:
                        space.write("child", [lock.is_held, 6.022e23])
                        grid.close()
                    finally:
                        os._exit(0)
                os.waitpid(child, 0)
                self.assertRaises(TimeoutError, space.lock("lock", wait=0).__enter__)
            self.assertEqual([entry.value for entry in space.query_all(prefix="child")], [[False, 6.022e23]])
            space.work(lambda _: stop.set(), prefix="child", stop=stop)
            self.assertIsNone(space.read("child"))

    def test_a_handler_that_returns_a_generator_keeps_its_job(self) -> None:
        self.create("lazy")
        with blocking.Client(TLS_URL, token=TOKEN, ca=CA) as grid:
            space, stop = grid.space("lazy"), threading.Event()

            def handle(_: object) -> object:
                stop.set()
                return (step for step in range(2))

            space.write("job", {})
            with self.assertLogs("spacegrid", logging.ERROR):
                space.work(handle, stop=stop)
            self.assertIsNotNone(space.read("job"))

    async def test_a_release_deletes_a_lock_unless_its_holder_wrote_a_value(self) -> None:
        space = self.create("cache")
        async with space.lock("price") as lock:
            await space.write("price", 450, if_version=lock.token)
        taken = await space.take(key="price")
        self.assertEqual(taken and taken.value, 450)
        async with space.lock("price"):
            pass
        self.assertIsNone(await space.read("price"))

    async def test_a_release_with_a_rejected_delay_ends_the_lease(self) -> None:
        space = self.create("brief", "--ttl=1h")
        await space.write("job", {})
        with self.assertRaises(spacegrid.BadRequest):
            async with space.lock("job", lease=1800) as held:
                await held.release(delay=7200)
        self.assertIsNotNone(await space.take(key="job", wait=60))

    async def test_entries_batches_and_pages(self) -> None:
        space = self.create("things", "--index=n", "--ttl=1h")
        for value in [None, 2**100, Decimal("0.1234567890123456789012"), {"é": [1]}]:
            written = await space.write("../ü %", value, ttl=math.inf)
            self.assertEqual(await space.read("../ü %"), Entry("../ü %", value, written.version))
        self.assertEqual([await space.delete("../ü %") for _ in range(2)], [True, False])
        self.assertIsNone(await space.read("never", stale=True))
        self.assertEqual((await space.increment("hits", 2, field="today")).value, 2)

        batch = (
            Batch().check("{g}a", 0).write("{g}a", {"x": 1}).patch("{g}a", {"x": None}).increment("{g}b").delete("{g}c")
        )
        checked, created, *_, deleted = await space.batch(batch)
        assert isinstance(created, spacegrid.Written) and created.created and created.expires_at
        self.assertEqual((checked, deleted), (None, False))
        with self.assertRaises(spacegrid.VersionConflict):
            await space.batch(batch)
        self.assertEqual([entry.value async for entry in space.query_all(prefix="{g}")], [{}, 1])

        await asyncio.gather(*(space.write(f"n/{n}", {"n": n}) for n in range(7)))
        found = space.query_all(where={"n": {"gte": 1, "lt": 6}}, reverse=True, page_size=2)
        self.assertEqual([entry.value["n"] async for entry in found], [5, 4, 3, 2, 1])

    async def test_a_cancelled_take_loses_no_entry(self) -> None:
        space = self.create("work")
        self.assertIsNone(await space.take(wait=0.01))
        self.relay.sent.clear()
        cancelled = asyncio.create_task(space.take("job", wait=math.inf))
        await self.relay.until_sent("space_take")
        cancelled.cancel()
        await space.write("job", 1)
        await self.relay.until_sent("space_release")
        job = await space.take(wait=60)
        assert job and job.deliveries == 2 and job.leased_until
        until = job.leased_until
        await space.renew(job, 600)
        self.assertGreater(job.leased_until, until)
        await space.release(job)
        with self.assertRaises(spacegrid.LeaseLost):
            await space.ack(job)
        self.assertIsNotNone(await space.take("job", wait=60))
        self.assertIsNone(await space.read("job"))

    async def test_a_resumed_watch_is_not_live_before_it_has_caught_up(self) -> None:
        async with self.create("resumed").live_copy() as copy:
            await copy.next()
            self.assertTrue(copy.is_live)
            copy._feed._unsubscribe()
            with patch.object(copy._feed, "on_message"):
                await copy._feed.open()
            self.assertFalse(copy.is_live)

    async def test_watches_resume_and_end_with_their_space(self) -> None:
        space = self.create("watched")
        await space.write("old", 1)
        async with space.watch() as first:
            while not (await first.next()).synced:
                pass
        async with space.live_copy() as copy:
            self.assertEqual(list(await copy.next()), ["old"])
            self.relay.drop_at = "removed"
            await space.delete("old")
            while await copy.next():
                pass
            self.assertEqual(len(self.relay.ports), 2)
            async with space.watch(cursor=first.cursor) as resumed:
                while not (update := await resumed.next()).changes:
                    self.assertFalse(update.reset)
                self.assertEqual(update.changes, [Removed("old", "deleted")])
            await asyncio.to_thread(cli, "space", "drop", "watched", "--yes")
            with self.assertRaises(spacegrid.NotFound):
                async for _ in copy:
                    pass


def blocking_methods_keep_their_types(space: blocking.Space[int]) -> None:
    """Checked by mypy, which also reports an `ignore` that hides no error."""
    assert_type(space.read("key"), Entry[int] | None)
    assert_type(space.live_copy().next(), dict[str, Entry[int]])
    space.write("key", "text")  # type: ignore[arg-type]
