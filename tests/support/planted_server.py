"""A Redis whose reads have a planted cost, as a truth for interleaved sweeps. Run it with ``sweep --server``:

    python planted_server.py wait=2,stall=120,every=100

It responds to the reads of one field (``readallfields=false``) by itself, and passes everything else, such as the
checks of a load, to a real Redis. Times are in milliseconds.

- wait: each read waits this long.
- cpu: each read takes this much CPU time.
- stall, slow: after ``every`` reads, all clients stall this long, or this one read takes that much longer.

If it is ever continued from a suspension while a read waits, it ends with the exit code 9.
"""

import heapq
import itertools
import os
import select
import signal
import socket
import subprocess
import sys
import time
from pathlib import Path

COMMAND = f"exec {sys.executable} -I -S {__file__}"
READ = b"*3\r\n$5\r\nHMGET"
FIELD = b"*1\r\n$100\r\n%s\r\n" % (b"x" * 100)


def true_rate(
    clients: int, wait: float = 0, cpu: float = 0, stall: float = 0, slow: float = 0, every: float = 1
) -> float:
    """Return the reads per second that the planted costs allow, if nothing else takes time."""
    return 1000 / (cpu + (wait + slow / every) / clients + stall / every)


class PlantedServer:
    def __init__(self, wait=0.0, cpu=0.0, stall=0.0, slow=0.0, every=1):
        self.wait_s, self.cpu_s, self.stall_s, self.slow_s = (ms / 1000 for ms in (wait, cpu, stall, slow))
        self.every, self.numbers = every, itertools.count(1)
        self.waiting, self.stalled_until = [], 0.0
        self.peers, self.clients = {}, set()

    def serve(self, port):
        redis = f'exec redis-server --bind 127.0.0.1 --port {port + 1} --dir "$SWEEP_DATA" --save ""'
        log = subprocess.Popen(["sh", "-c", redis], stdout=subprocess.PIPE).stdout
        next(line for line in log if b"Ready to accept" in line)
        listener = socket.create_server(("127.0.0.1", port))
        while True:
            timeout = max(0, self.next_due() - time.monotonic()) if self.waiting else None
            for ready in select.select([listener, *self.peers], [], [], timeout)[0]:
                if ready is listener:
                    client, upstream = listener.accept()[0], socket.create_connection(("127.0.0.1", port + 1))
                    self.peers |= {client: upstream, upstream: client}
                    self.clients.add(client)
                elif ready in self.peers:
                    self.receive(ready)
            while self.waiting and self.next_due() <= time.monotonic():
                self.send(heapq.heappop(self.waiting)[2], FIELD)

    def next_due(self):
        return max(self.waiting[0][0], self.stalled_until)

    def receive(self, connection):
        try:
            data = connection.recv(1 << 16)
        except ConnectionError:
            data = b""
        if not data:
            for end in (self.peers[connection], connection):
                del self.peers[end]
                end.close()
        elif connection in self.clients and data.startswith(READ):
            for _ in range(data.count(READ)):
                self.plant_cost(connection)
        else:
            self.send(self.peers[connection], data)

    def plant_cost(self, client):
        number, now = next(self.numbers), time.monotonic()
        is_chosen = number % self.every == 0
        if is_chosen:
            self.stalled_until = now + self.stall_s
        heapq.heappush(self.waiting, (now + self.wait_s + is_chosen * self.slow_s, number, client))
        busy_until = time.thread_time() + self.cpu_s
        while time.thread_time() < busy_until:
            pass

    def send(self, connection, data):
        if connection in self.peers:
            connection.sendall(data)

    def on_continued(self, *_):
        if self.waiting:
            sys.exit(9)


if __name__ == "__main__":
    server = PlantedServer(**{name: float(value) for name, value in (one.split("=") for one in sys.argv[1].split(","))})
    Path("/proc/self/timerslack_ns").write_text("1")
    signal.signal(signal.SIGCONT, server.on_continued)
    server.serve(int(os.environ["SWEEP_PORT"]))
