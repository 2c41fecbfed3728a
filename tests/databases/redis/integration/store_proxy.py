"""A proxy that makes a real Redis behave like a simulated store, in real time, and logs every request."""

import asyncio
import contextlib
import threading
import time

import hiredis
from simulated_store import Outage


class StoreProxy:
    """A context manager. The requests for the records of ``table`` get the delays and errors of ``store``."""

    def __init__(self, server_port, table, store):
        self._server_port, self._prefix, self._store = server_port, f"{table}/".encode(), store
        self._origin_s = time.time()

    def __enter__(self):
        is_listening = threading.Event()
        self._thread = threading.Thread(target=asyncio.run, args=(self._listen(is_listening),))
        self._thread.start()
        assert is_listening.wait(30)
        return self

    def __exit__(self, *_):
        self._loop.call_soon_threadsafe(self._is_closed.set)
        self._thread.join()

    def begin_outage(self, seconds, effect="hang"):
        now = self._now()
        self._store.outages += (Outage(now, now + seconds, effect),)

    def log_of(self, summary):
        """Return the requests of a phase, with the times at which they really arrived and ended, since its start."""
        start = summary.started_wall_ns / 1e9 - self._origin_s
        log = (one._replace(arrived=one.arrived - start, ended=one.ended - start) for one in self._store.log)
        return [one for one in log if one.arrived >= 0]

    def _now(self):
        return time.time() - self._origin_s

    async def _listen(self, is_listening):
        self._loop, self._is_closed = asyncio.get_running_loop(), asyncio.Event()
        listener = await asyncio.start_server(self._serve, "127.0.0.1", 0, backlog=1000)
        self.port = listener.sockets[0].getsockname()[1]
        is_listening.set()
        await self._is_closed.wait()
        listener.close()

    async def _serve(self, from_client, to_client):
        from_server, to_server = await asyncio.open_connection("127.0.0.1", self._server_port)
        commands, replies = hiredis.Reader(), hiredis.Reader()

        async def ask_server(command):
            to_server.write(hiredis.pack_command(tuple(command)))
            reply = b""
            while data := await from_server.read(1 << 16):
                reply += data
                replies.feed(data)
                if replies.gets() is not False:
                    break
            return reply

        with (
            contextlib.closing(to_client),
            contextlib.closing(to_server),
            contextlib.suppress(OSError, asyncio.CancelledError),
        ):
            while data := await from_client.read(1 << 16):
                commands.feed(data)
                while command := commands.gets():
                    to_client.write(await self._answer(command, ask_server))

    async def _answer(self, command, ask_server):
        if len(command) < 2 or not command[1].startswith(self._prefix):
            return await ask_server(command)
        request, error = self._store.admit(command[1], self._now(), is_write=command[0] == b"HSET")
        reply = b"-ERR refused by the proxy\r\n" if error else await ask_server(command)
        await asyncio.sleep(request.ended - self._now())
        self._store.log.append(request._replace(ended=self._now()))
        return reply
