"""An HTTP server that plays PD's list of stores and their status ports."""

import json
import threading
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


class _Server(ThreadingHTTPServer):
    request_queue_size = 256


@contextmanager
def status_ports(pages, stores=1, context=None):
    """Yield the address. ``pages`` has a function for each path, which returns a body, or None for an error."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            entries = [{"store": {"id": n + 1, "address": address, "status_address": address}} for n in range(stores)]
            is_list = self.path == "/pd/api/v1/stores"
            body = json.dumps({"stores": entries}).encode() if is_list else pages[self.path]()
            with suppress(OSError):
                self.send_response(500 if body is None else 200)
                self.send_header("Content-Length", str(len(body or b"")))
                self.end_headers()
                self.wfile.write(body or b"")

        def log_message(self, *_):
            pass

    with _Server(("127.0.0.1", 0), Handler) as server:
        address = f"127.0.0.1:{server.server_port}"
        if context is not None:
            server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield address
        finally:
            server.shutdown()
