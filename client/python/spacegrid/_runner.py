"""Runs coroutines for blocking callers, on one event loop for each client and process.

The loop has a thread of the operating system, also under gevent. In a greenlet, it would count as running in every
other greenlet, which stops Django's database calls and a second loop, and a busy caller would delay its renewals.
"""

import _thread
import asyncio
import contextlib
import importlib
import os
import selectors
import sys
from collections.abc import Awaitable, Callable, Iterator
from typing import Any, TypeVar

from ._errors import Closed

T = TypeVar("T")


def active_gevent() -> Any:
    """None unless gevent has patched this process, which a server may do after it has loaded this module."""
    monkey = sys.modules.get("gevent.monkey")
    return importlib.import_module("gevent") if monkey and monkey.is_module_patched("socket") else None


def native(name: str) -> Any:
    monkey = sys.modules.get("gevent.monkey")
    return monkey.get_original("_thread", name) if monkey else getattr(_thread, name)


@contextlib.contextmanager
def wait_for_signal() -> Iterator[Callable[[], object]]:
    """The block's end waits until any thread has called the yielded function. Other greenlets run meanwhile."""
    if gevent := active_gevent():
        hub, event = gevent.get_hub(), importlib.import_module("gevent.event").Event()
        # Without an active watcher, the hub would report a deadlock.
        with hub.loop.async_() as watcher:
            watcher.start(event.set)
            try:
                yield lambda: hub.loop.run_callback_threadsafe(event.set)
                event.wait()
            finally:
                watcher.stop()
    else:
        lock = native("allocate_lock")()
        lock.acquire()
        yield lock.release
        lock.acquire()


class Loop(asyncio.SelectorEventLoop):
    def __init__(self) -> None:
        # A forked child would share an epoll instance with its parent.
        super().__init__(getattr(selectors, "PollSelector", selectors.SelectSelector)())

    def run_in_executor(self, executor: Any, func: Callable[..., T], *args: Any) -> asyncio.Future[T]:  # type: ignore[override]
        """Under gevent, the standard executor would run a token function in a greenlet of the loop's thread."""
        if not (gevent := active_gevent()):
            return super().run_in_executor(executor, func, *args)
        future: asyncio.Future[T] = self.create_future()

        def settle(setter: Callable[[Any], None], outcome: object) -> None:
            # The loop may have been closed meanwhile.
            with contextlib.suppress(RuntimeError):
                self.call_soon_threadsafe(lambda: None if future.done() else setter(outcome))

        def work() -> None:
            try:
                settle(future.set_result, func(*args))
            except Exception as error:
                settle(future.set_exception, error)

        gevent.get_hub().threadpool.spawn(work)
        return future


class LoopThread:
    """Starts on first use."""

    def __init__(self) -> None:
        # No greenlet yields while it holds this lock.
        self.lock = native("allocate_lock")()
        self.loop: Loop | None = None
        self.calls: set[asyncio.Task[Any]] = set()

    def started(self) -> Loop:
        ready = native("allocate_lock")()

        def serve() -> None:
            try:
                # gevent ties the loop's sockets to the thread that creates them.
                self.loop = loop = Loop()
            finally:
                ready.release()
            loop.run_forever()
            loop.close()
            if gevent := active_gevent():
                gevent.get_hub().destroy(destroy_loop=True)

        if self.loop is None:
            ready.acquire()
            native("start_new_thread")(serve, ())
            ready.acquire()
        if self.loop is None:
            raise OSError("the client's event loop did not start: check the limit of open files")
        return self.loop


class Runner:
    def __init__(self) -> None:
        # By process ID. A child keeps its parent's entry, so that no finaliser touches the parent's connection.
        self._threads: dict[int, LoopThread] = {}
        self._is_closed = False

    def _current(self) -> LoopThread:
        pid = os.getpid()
        return self._threads.get(pid) or self._threads.setdefault(pid, LoopThread())

    def run(
        self, work: Callable[[], Awaitable[T]], *, undo: Callable[[T], None] | None = None, is_last: bool = False
    ) -> T:
        """`undo` gets a result that an interrupted caller has missed."""
        thread = self._current()
        tasks: list[asyncio.Task[T]] = []

        async def call() -> T:
            return await work()

        def start() -> None:
            tasks.append(task := asyncio.create_task(call()))
            thread.calls.add(task)
            task.add_done_callback(thread.calls.remove)
            task.add_done_callback(lambda _: signal())
            if is_last:
                task.add_done_callback(lambda _: task.get_loop().stop())

        def cancel() -> None:
            for task in tasks:
                if not task.cancel() and undo and not task.cancelled() and not task.exception():
                    undo(task.result())

        try:
            with wait_for_signal() as signal, thread.lock:
                if self._is_closed:
                    raise Closed("the client is closed")
                self._is_closed = is_last
                thread.started().call_soon_threadsafe(start)
        except BaseException:
            # Ends the call after a KeyboardInterrupt or gevent's Timeout. It gets one turn first, so a release begins.
            with thread.lock:
                if thread.loop and not self._is_closed:
                    thread.loop.call_soon_threadsafe(thread.loop.call_soon, cancel)
            raise
        return tasks[0].result()

    def close(self, close_client: Callable[[], Awaitable[None]]) -> None:
        async def finish() -> None:
            await close_client()
            # Each waiting thread must get its error before the loop stops.
            await asyncio.gather(*thread.calls - {asyncio.current_task()}, return_exceptions=True)
            await asyncio.get_running_loop().shutdown_asyncgens()

        thread = self._current()
        with thread.lock:
            self._is_closed |= thread.loop is None
        with contextlib.suppress(Closed):
            self.run(finish, is_last=True)
