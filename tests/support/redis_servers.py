"""Deployments of Redis that only some tests need."""

from __future__ import annotations

from processes import port_is_open, until
from servers import Redis, RedisCluster, eventually


class Twemproxy(Redis):
    """twemproxy in front of two servers, which have the ``ports``."""

    name = "twemproxy"
    programs = (*Redis.programs, "nutcracker")

    def prepare(self) -> None:
        self.ports = [self.reserve_port(), self.reserve_port()]
        self._statistics_port = self.reserve_port()
        lines = ["pool:", f"  listen: {self.address}", "  redis: true", "  hash: murmur", "  servers:"]
        lines += [f"   - 127.0.0.1:{port}:1" for port in self.ports]
        (self.folder / "proxy.yml").write_text("\n".join(lines) + "\n")

    def commands(self) -> list[list[object]]:
        proxy: list[object] = ["nutcracker", "--conf-file", self.folder / "proxy.yml"]
        proxy += ["--stats-addr", "127.0.0.1", "--stats-port", self._statistics_port]
        return [*super().commands(), proxy]

    def is_ready(self) -> bool:
        return super().is_ready() and port_is_open(self.address)


class Sentinel(Redis):
    """A Sentinel that watches the master ``main`` at the port ``master``."""

    name = "sentinel"

    def prepare(self) -> None:
        self.master = self.reserve_port()
        self.ports = [self.master]
        lines = ["bind 127.0.0.1", f"port {self.port}", f"sentinel monitor main 127.0.0.1 {self.master} 1"]
        (self.folder / "sentinel.conf").write_text("\n".join(lines) + "\n")

    def commands(self) -> list[list[object]]:
        return [*super().commands(), ["redis-server", self.folder / "sentinel.conf", "--sentinel"]]

    def is_ready(self) -> bool:
        return super().is_ready() and port_is_open(self.address)


class RedisWithReplica(RedisCluster):
    """The first master has a replica at the port ``replica``."""

    def prepare(self) -> None:
        super().prepare()
        self.ports.append(replica := self.reserve_port())
        self.bus_ports[replica] = self.reserve_port()

    def command(self, port: int) -> list[object]:
        return [*super().command(port), "--cluster-node-timeout", 2000, "--repl-diskless-sync-delay", 0]

    def set_up(self) -> None:
        self.replica = self.ports.pop()
        super().set_up()
        self.cli("cluster", "meet", "127.0.0.1", self.port, self.bus_ports[self.port], port=self.replica)
        master = self.cli("cluster", "myid")
        assert eventually(lambda: self.cli("cluster", "replicate", master, port=self.replica) == "OK")

    def wait_for_replica(self) -> None:
        """Wait until the replica has its master's keys and could win an election."""
        assert until(lambda: "master_link_status:up" in self.cli("info", "replication", port=self.replica))
        assert eventually(lambda: self.cli("dbsize", port=self.replica) == self.cli("dbsize"))
        assert until(lambda: all("slave" in self.cli("cluster", "nodes", port=port) for port in self.ports))
        # The replica learns of the other masters only from its own master, and needs their votes.
        assert until(lambda: "cluster_state:ok" in self.cli("cluster", "info", port=self.replica))
