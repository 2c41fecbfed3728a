"""An HTTP server that starts at its first connection, because most mini-clusters never need it."""

import asyncio
import contextlib
import importlib
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    import socket
    from collections.abc import AsyncIterator


@contextlib.asynccontextmanager
async def serving_on_demand(listener: socket.socket, host: str, module: str, *parts: Any) -> AsyncIterator[None]:
    """Serve on a listening socket, and close it at the end. The function ``handler`` in ``module`` makes the handler
    from ``parts``."""
    loop = asyncio.get_running_loop()
    connected = asyncio.Event()

    async def serve() -> None:
        await connected.wait()
        loop.remove_reader(listener)
        # Import in a thread, because gRPC must continue.
        server, api = [await asyncio.to_thread(importlib.import_module, name) for name in ("ycsbpy.webserver", module)]
        async with server.serve_http(listener, api.handler(*parts), host):
            await asyncio.Event().wait()  # until the task is cancelled

    loop.add_reader(listener, connected.set)
    task = asyncio.create_task(serve())
    try:
        yield
    finally:
        loop.remove_reader(listener)
        task.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await task
        listener.close()
