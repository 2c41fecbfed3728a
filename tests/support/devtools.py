"""Uses a page in headless Chromium like a reader: moves the mouse, presses keys, and evaluates scripts.

It speaks the DevTools protocol. ``Tab.log`` has the console messages, and ``Tab.asked`` the addresses that were
requested.
"""

from __future__ import annotations

import asyncio
import base64
import json
import tempfile
from contextlib import asynccontextmanager, closing
from pathlib import Path
from typing import TYPE_CHECKING, Any

from browser import PROGRAM
from tornado.httpclient import AsyncHTTPClient
from tornado.websocket import WebSocketClientConnection, websocket_connect

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

__all__ = ["Tab", "opened"]

START_S = 60.0
MOST_BYTES = 1 << 30  # of a message


class Tab:
    """An open page. Commands are those of https://chromedevtools.github.io/devtools-protocol/."""

    def __init__(self, line: WebSocketClientConnection) -> None:
        self._line = line
        self._sent = 0
        self.log: list[str] = []
        self.asked: list[str] = []

    async def command(self, method: str, **parameters: Any) -> dict[str, Any]:
        """Send a command, and return its result."""
        self._sent += 1
        await self._line.write_message(json.dumps({"id": self._sent, "method": method, "params": parameters}))
        while True:
            async with asyncio.timeout(START_S):
                answer = json.loads(await self._line.read_message() or "")
            if answer.get("id") == self._sent:
                assert "error" not in answer, answer["error"]
                result: dict[str, Any] = answer["result"]
                return result
            self._note(answer["method"], answer["params"])

    def _note(self, event: str, parameters: dict[str, Any]) -> None:
        if event == "Network.requestWillBeSent":
            self.asked.append(parameters["request"]["url"])
        elif event == "Log.entryAdded":
            self.log.append(parameters["entry"]["text"])
        elif event == "Runtime.exceptionThrown":
            self.log.append(str(parameters["exceptionDetails"]))
        elif event == "Runtime.consoleAPICalled":
            self.log.append(str(parameters["args"]))

    async def visit(self, address: str) -> None:
        """Open an address, and wait until its scripts have run."""
        for domain in ("Network", "Log", "Runtime", "Page"):
            await self.command(f"{domain}.enable")
        await self.command("Page.navigate", url=address)
        await self.evaluate("new Promise((done) => document.readyState === 'complete' ? done() : onload = done)")

    async def evaluate(self, script: str) -> Any:
        """The value of a JavaScript expression. A promise is awaited."""
        answer = await self.command("Runtime.evaluate", expression=script, awaitPromise=True, returnByValue=True)
        assert "exceptionDetails" not in answer, answer["exceptionDetails"]
        return answer["result"].get("value")

    async def mouse(self, kind: str, x: float, y: float, *, clicks: int = 0) -> None:
        """``mouseMoved``, ``mousePressed`` or ``mouseReleased``, at a position in the window."""
        button = "left" if clicks else "none"
        await self.command("Input.dispatchMouseEvent", type=kind, x=x, y=y, button=button, clickCount=clicks)

    async def press(self, key: str) -> None:
        await self.command("Input.dispatchKeyEvent", type="keyDown", key=key)
        await self.command("Input.dispatchKeyEvent", type="keyUp", key=key)

    async def picture(self, *, whole: bool = True) -> bytes:
        """A screenshot of the window, or of the whole page, as PNG."""
        answer = await self.command("Page.captureScreenshot", captureBeyondViewport=whole)
        return base64.b64decode(answer["data"])


@asynccontextmanager
async def opened(address: str, *, width: int = 1200, height: int = 900) -> AsyncIterator[Tab]:
    """Start a browser without access to the network, and open a page in it."""
    assert PROGRAM is not None
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        profile = Path(folder) / "profile"
        running = await asyncio.create_subprocess_exec(
            PROGRAM, "--headless", "--no-sandbox", "--disable-gpu", "--no-first-run", "--disable-background-networking",
            "--host-resolver-rules=MAP * ~NOTFOUND , EXCLUDE 127.0.0.1", f"--user-data-dir={profile}",
            f"--window-size={width},{height}", "--remote-debugging-port=0", "about:blank",
            stderr=asyncio.subprocess.PIPE, env={"HOME": folder, "PATH": "/usr/bin:/bin", "LANG": "C.UTF-8"},
        )  # fmt: skip
        try:
            assert running.stderr is not None
            async with asyncio.timeout(START_S):
                while b"listening on ws://" not in (line := await running.stderr.readline()):
                    assert line, "the browser ended"
            port = line.decode().split("127.0.0.1:")[1].split("/")[0]
            listed = json.loads((await AsyncHTTPClient().fetch(f"http://127.0.0.1:{port}/json/list")).body)
            url = next(page["webSocketDebuggerUrl"] for page in listed if page["type"] == "page")
            with closing(await websocket_connect(url, max_message_size=MOST_BYTES)) as line_:
                tab = Tab(line_)
                await tab.visit(address)
                yield tab
        finally:
            running.terminate()
            await running.communicate()  # its children may keep the pipe open a little longer
