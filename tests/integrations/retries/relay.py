"""A TCP relay on loopback that can delay, hold back or refuse traffic."""

import asyncio
import contextlib
import math
import threading
import time
from collections.abc import Coroutine
from typing import Any

_LOOP = asyncio.new_event_loop()
threading.Thread(target=_LOOP.run_forever, daemon=True).start()


def _wait_for(work: Coroutine[Any, Any, None]) -> None:
    asyncio.run_coroutine_threadsafe(work, _LOOP).result()


class _Gate:
    """Passes the data of one direction that arrived before a time."""

    def __init__(self) -> None:
        self._until = math.inf
        self._moved = asyncio.Condition()

    async def move(self, until: float) -> None:
        async with self._moved:
            self._until = until
            self._moved.notify_all()

    async def wait(self, arrival: float) -> None:
        async with self._moved:
            await self._moved.wait_for(lambda: arrival < self._until)


class Relay:
    """Listens on `address`, and passes each connection on to `target`, with `delay_s` in each direction."""

    def __init__(self, address: str, target: str, delay_s: float = 0) -> None:
        self.address = address
        self._target = target
        self._delay_s = delay_s
        self._requests = _Gate()
        self._answers = _Gate()
        self._connections: set[asyncio.Task[Any]] = set()
        self._server: asyncio.Server | None = None
        self.restore()

    def restore(self) -> None:
        """Passes all traffic again. What was held back arrives late, as after retransmission."""
        _wait_for(self._pass_until(math.inf, math.inf))

    def silence(self) -> None:
        """Holds back all traffic. Connections stay open, and new ones are accepted."""
        _wait_for(self._pass_until(0, 0))

    def hold_answers(self, since: float) -> None:
        """Holds back what the target sends from a time of `time.monotonic` on."""
        _wait_for(self._pass_until(math.inf, since))

    def close(self) -> None:
        """Breaks all connections, which loses what was held back, and refuses new ones until `restore`."""
        _wait_for(self._close())

    async def _pass_until(self, requests: float, answers: float) -> None:
        await self._requests.move(requests)
        await self._answers.move(answers)
        if self._server is None:
            host, port = self.address.split(":")
            self._server = await asyncio.start_server(self._serve, host, int(port))

    async def _close(self) -> None:
        if self._server is not None:
            self._server.close()
            self._server = None
        for connection in self._connections:
            connection.cancel()
        await asyncio.gather(*self._connections)

    async def _serve(self, requests: asyncio.StreamReader, to_caller: asyncio.StreamWriter) -> None:
        connection = asyncio.current_task()
        assert connection is not None
        self._connections.add(connection)
        connection.add_done_callback(self._connections.discard)
        with contextlib.suppress(OSError, asyncio.CancelledError), contextlib.closing(to_caller):
            answers, to_target = await asyncio.open_connection(*self._target.split(":"))
            with contextlib.closing(to_target):
                await asyncio.gather(
                    self._copy(requests, to_target, self._requests),
                    self._copy(answers, to_caller, self._answers),
                )

    async def _copy(self, source: asyncio.StreamReader, sink: asyncio.StreamWriter, gate: _Gate) -> None:
        """Reads ahead of writing, so that the delay does not limit the throughput."""
        in_flight: asyncio.Queue[tuple[float, bytes]] = asyncio.Queue()

        async def read() -> None:
            with contextlib.suppress(OSError):
                while data := await source.read(1 << 16):
                    in_flight.put_nowait((time.monotonic(), data))
            in_flight.put_nowait((time.monotonic(), b""))

        async def write() -> None:
            # A failed write must not end the other direction: a TLS alert may still be on its way.
            with contextlib.suppress(OSError):
                while True:
                    arrival, data = await in_flight.get()
                    await asyncio.sleep(arrival + self._delay_s - time.monotonic())
                    await gate.wait(arrival)
                    if not data:
                        return sink.write_eof()
                    sink.write(data)
                    await sink.drain()

        await asyncio.gather(read(), write())
