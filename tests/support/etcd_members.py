"""An etcd of several members, and the counters of one."""

from __future__ import annotations

import contextlib
import json
import re
from typing import TYPE_CHECKING
from urllib.request import urlopen

from processes import port_is_open, reserved_port, until
from servers import UP_S, Etcd, ProgramError

if TYPE_CHECKING:
    from collections.abc import Iterator


class Member(Etcd):
    def __init__(self, peer: str, peers: list[str]) -> None:
        super().__init__()
        self._peer, self._peers = peer, peers

    def prepare(self) -> None:
        pass

    def commands(self) -> list[list[object]]:
        cluster = ",".join(f"m{number}={peer}" for number, peer in enumerate(self._peers))
        (command,) = super().commands()
        return [[*command, "--name", f"m{self._peers.index(self._peer)}", "--initial-cluster", cluster, "--pre-vote"]]

    def is_ready(self) -> bool:
        """It serves only when another member has started too."""
        return port_is_open(self.address)

    def serves(self) -> bool:
        with contextlib.suppress(ProgramError):
            return super().is_ready()
        return False

    def is_leader(self) -> bool:
        return "\netcd_server_is_leader 1\n" in _metrics(self)


@contextlib.contextmanager
def three_members() -> Iterator[list[Member]]:
    with contextlib.ExitStack() as stack:
        peers = [f"http://127.0.0.1:{stack.enter_context(reserved_port())}" for _ in range(3)]
        members = [stack.enter_context(Member(peer, peers)) for peer in peers]
        assert until(lambda: all(member.serves() for member in members), UP_S)
        yield members


def kv_calls(etcd: Etcd) -> float:
    """The calls of the service KV."""
    calls = re.findall(r'^grpc_server_started_total.*"etcdserverpb.KV".* (.+)', _metrics(etcd), re.MULTILINE)
    return sum(map(float, calls))


def proposals(etcd: Etcd) -> int:
    """The committed Raft proposals. The metric for them can lag behind the answers; the status does not."""
    with urlopen(f"{etcd.url}/v3/maintenance/status", b"{}", timeout=UP_S) as answer:
        return int(json.load(answer)["raftIndex"])


def _metrics(etcd: Etcd) -> str:
    with urlopen(f"{etcd.url}/metrics", timeout=UP_S) as answer:
        return str(answer.read().decode())
