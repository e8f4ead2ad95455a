"""Our Python, JavaScript and Rust clients, with default settings. Each writes to the space and watches it."""

import asyncio
import json
import shutil
from pathlib import Path

import spacegrid

from .cluster import CHECKOUT
from .entities import SPACE
from .ledger import Outcome, View, Write
from .waiting import POLL_S, Failed, in_background

LINE_BYTES_MAX = 1 << 24


class PythonClient:
    def __init__(self, urls: list[str]) -> None:
        self.view = View("Python", "space", ("entry",))
        self._client = spacegrid.Client(urls)
        # The client shuffles its gateways, and would then miss most faults.
        self._client._session._gateways.urls.sort(key=lambda url: urls[0].removeprefix("http") not in str(url))
        self._space = self._client.space(SPACE)

    async def run(self) -> None:
        watch, is_synced = self._space.watch(), False

        async def follow_liveness() -> None:
            while True:
                self.view.set_live(watch.is_live and is_synced)
                await asyncio.sleep(POLL_S)

        try:
            async with self._client, in_background(follow_liveness()):
                async for update in watch:
                    is_synced = update.synced
                    self.view.see(("entry", change.key) for change in update.changes)
        except spacegrid.Error as error:
            raise Failed(f"the Python client's watch ended: {error!r}") from error

    async def send(self, write: Write) -> None:
        try:
            await self._space.write(write.item[1], 1)
            write.finish(Outcome.ACKNOWLEDGED)
        except spacegrid.OutcomeUnknown as error:
            write.finish(Outcome.UNKNOWN, str(error))
        except spacegrid.Error as error:
            write.finish(Outcome.REJECTED, str(error))


class ClientProcess:
    """A program that reads keys from its standard input, and reports outcomes and changes as lines of JSON."""

    def __init__(self, language: str, command: list[str]) -> None:
        self.view = View(language, "space", ("entry",))
        self._command = command
        self._unanswered: dict[str, Write] = {}
        self._input: asyncio.StreamWriter | None = None

    async def run(self) -> None:
        pipe = asyncio.subprocess.PIPE
        process = await asyncio.create_subprocess_exec(*self._command, stdin=pipe, stdout=pipe, limit=LINE_BYTES_MAX)
        assert process.stdout
        self._input = process.stdin
        try:
            async for line in process.stdout:
                self._receive(line)
            raise Failed(f"the {self.view.source} client exited with code {await process.wait()}")
        finally:
            if process.returncode is None:
                process.kill()
            await process.wait()

    def _receive(self, line: bytes) -> None:
        message = json.loads(line)
        if "seen" in message:
            self.view.see(("entry", key) for key in message["seen"])
            self.view.set_live(message["is_live"])
        else:
            self._unanswered.pop(message["key"]).finish(Outcome(message["outcome"]), message["error"])

    async def send(self, write: Write) -> None:
        assert self._input
        self._unanswered[write.item[1]] = write
        self._input.write(f"{write.item[1]}\n".encode())


def javascript_client(urls: list[str], directory: Path) -> ClientProcess:
    shutil.copytree(CHECKOUT / "client/npm", directory)
    shutil.copy(Path(__file__).with_name("client.js"), directory)
    (directory / "node_modules").symlink_to(CHECKOUT / "target/lint/node_modules")
    return ClientProcess("JavaScript", ["node", str(directory / "client.js"), SPACE, *urls])


def rust_client(urls: list[str], binary: Path) -> ClientProcess:
    program = binary.with_name("grid-load")
    if not program.is_file():
        raise Failed(f"there is no {program}: build it with `cargo build --release -p grid-cli -p benches`")
    return ClientProcess("Rust", [str(program), "--json", "drill-client", SPACE, *urls])
