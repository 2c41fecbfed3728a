"""Real database servers on loopback, which tests and benchmarks start, kill, freeze and start again.

To add a database, write a subclass of ``Server`` and list it in ``SERVERS``. The tests in ``tests/databases/common``
then run on it. ``.ci/install-servers`` installs the programs.
"""

from __future__ import annotations

import contextlib
import importlib.util
import os
import shutil
import signal
import subprocess
from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, ClassVar, Self

import psutil
import pytest
from processes import port_is_open, reserved_port, until

from ycsbpy.processes.child import ProcessSupervisor, log_tail

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

    from ycsbpy.processes.child import Child

PASSWORD = "p@ss:w/rd 1"
"""The password of secured servers. Its characters need care in a URL."""
UP_S = 120.0
NOBODY = 65534
UNSANITIZED = ["env", "-u", "LD_PRELOAD"]
"""With the library that ``.ci/sanitized`` preloads, PostgreSQL hangs and MongoDB does not start."""


class Server(ABC):
    """A context manager. With ``certificates``, a folder of ``make_certificates``, the server is secured: it demands
    TLS, and ``PASSWORD`` if it has passwords."""

    name: ClassVar[str]
    """The name in the ids of tests."""
    database: ClassVar[str]
    """The DB argument of ycsbpy and go-ycsb."""
    programs: ClassVar[tuple[str, ...]]
    libraries: ClassVar[tuple[str, ...]]
    """The modules that the driver imports."""
    impatient: ClassVar[dict[str, str]]
    """Properties that limit each call to one second."""
    password_property: ClassVar[str] = ""
    ca_property: ClassVar[str] = ""
    """The property with the file of the authority that signed the server's certificate."""
    scans: ClassVar[bool] = True
    up_s: ClassVar[float] = UP_S

    def __init__(self, certificates: Path | None = None) -> None:
        self.certificates = certificates
        self._exits = contextlib.ExitStack()
        self._children: list[Child] = []

    @classmethod
    def missing(cls) -> str:
        """Why the server cannot be used on this machine; an empty string if it can."""
        for program in cls.programs:
            if shutil.which(program) is None:
                return f"{program} is not in PATH; .ci/install-servers installs it"
        for library in cls.libraries:
            if importlib.util.find_spec(library) is None:
                return f"the library {library} is not installed"
        return ""

    @property
    @abstractmethod
    def properties(self) -> dict[str, str]:
        """What ycsbpy needs to reach the server; without ``certificates``, go-ycsb too."""

    def properties_at(self, port: int) -> dict[str, str]:
        """The properties for a server of this kind at another port."""
        return {name: text.replace(str(self.port), str(port)) for name, text in self.properties.items()}

    def prepare(self) -> None:  # noqa: B027  optional
        """Create files in ``folder`` and reserve more ports, before the first start."""

    @abstractmethod
    def commands(self) -> list[list[object]]:
        """The command of each process. Acknowledged writes must survive when the processes are killed."""

    def is_ready(self) -> bool:
        return port_is_open(self.address)

    def set_up(self) -> None:  # noqa: B027  optional
        """Create users and databases, after the first start."""

    def __enter__(self) -> Self:
        """Start the server, or skip the test if this machine lacks the server."""
        if reason := self.missing():
            pytest.skip(reason)
        try:
            self._supervisor = self._exits.enter_context(ProcessSupervisor())
            self._exits.callback(self.kill)
            self.folder = self._supervisor.create_temp_folder(f"ycsbpy-{self.name}-")
            self.port = self.reserve_port()
            self.address = f"127.0.0.1:{self.port}"
            self.prepare()
            self.start()
            self.set_up()
        except BaseException:
            self._exits.close()
            raise
        return self

    def __exit__(self, *_exc: object) -> None:
        self._exits.close()

    def reserve_port(self) -> int:
        return self._exits.enter_context(reserved_port())

    def pem(self, name: str) -> str:
        return f"{self.certificates}/{name}.pem"

    def start(self) -> None:
        """Start the server, or start it again with its files and ports after ``kill``."""
        log = self.folder / "output.log"
        for command in self.commands():
            words = [*UNSANITIZED, *map(str, command)]
            self._children.append(self._supervisor.start(self.name, words, log, stop_signal=signal.SIGKILL, group=True))
        is_up = False
        with contextlib.suppress(ProgramError):  # the server's log says more
            is_up = eventually(lambda: self._has_ended() or self.is_ready(), self.up_s) and self.is_ready()
        assert is_up, f"{self.name} has not started:\n{log_tail(log, 30)}"

    def _has_ended(self) -> bool:
        return not all(_is_alive(child.pid) for child in self._children)

    def processes(self) -> list[psutil.Process]:
        """The server's processes, with those that they have started."""
        found = []
        for child in self._children:
            with contextlib.suppress(psutil.NoSuchProcess):
                process = psutil.Process(child.pid)
                found += [process, *process.children(recursive=True)]
        return found

    def _signal(self, number: int) -> None:
        for process in self.processes():
            with contextlib.suppress(psutil.NoSuchProcess):
                process.send_signal(number)

    def kill(self) -> None:
        """Kill all processes of the server. Its files remain."""
        self._signal(signal.SIGSTOP)  # so that it starts no more processes
        pids = [process.pid for process in self.processes()]
        self._signal(signal.SIGKILL)
        for child in self._children:
            child.stop(0.0)
            self._supervisor.untrack(child)
        self._children = []
        assert until(lambda: not any(map(_is_alive, pids)))

    @contextlib.contextmanager
    def killed(self) -> Iterator[None]:
        """The server is dead while the block runs."""
        self.kill()
        try:
            yield
        finally:
            self.start()

    @contextlib.contextmanager
    def frozen(self) -> Iterator[None]:
        """The server answers nothing while the block runs. Its connections stay open."""
        try:
            assert until(self._is_stopped)
            yield
        finally:
            self._signal(signal.SIGCONT)

    def _is_stopped(self) -> bool:
        """Stop all processes. Their threads can still answer until one of them has handled the signal."""
        self._signal(signal.SIGSTOP)
        try:
            threads = [psutil.Process(thread.id) for process in self.processes() for thread in process.threads()]
            return all(thread.status() in (psutil.STATUS_STOPPED, psutil.STATUS_ZOMBIE) for thread in threads)
        except psutil.NoSuchProcess:
            return False


def _is_alive(pid: int) -> bool:
    """A process counts as a zombie as soon as its first thread has ended, while the others may still hold its ports."""
    try:
        process = psutil.Process(pid)
        return process.status() != psutil.STATUS_ZOMBIE or process.num_threads() > 1
    except psutil.NoSuchProcess:
        return False


class ProgramError(Exception):
    """A client program has failed. The message has its output."""


def output_of(*command: object) -> str:
    """Run a client program, and return its output. Raises ``ProgramError`` if it fails."""
    words = [str(word) for word in command]
    done = subprocess.run([*UNSANITIZED, *words], capture_output=True, text=True, check=False, timeout=UP_S)
    if done.returncode:
        raise ProgramError(f"{words[0]} ended with exit code {done.returncode}: {done.stderr or done.stdout}")
    return done.stdout


def eventually(condition: Callable[[], object], within_s: float = UP_S) -> bool:
    """Wait until a condition holds whose client program fails at first. A program that keeps failing raises."""

    def holds() -> bool:
        with contextlib.suppress(ProgramError):
            return bool(condition())
        return False

    return until(holds, within_s) or bool(condition())


class Redis(Server):
    name = database = "redis"
    programs = ("redis-server", "redis-cli")
    libraries = ("hiredis",)
    impatient: ClassVar = {"redis.read_timeout": "1s", "redis.dial_timeout": "1s"}
    password_property = "redis.password"
    ca_property = "redis.tls_ca"
    scans = False

    @property
    def properties(self) -> dict[str, str]:
        properties = {"redis.addr": self.address}
        if self.certificates:
            properties |= {"redis.password": PASSWORD, "redis.tls_ca": self.pem("ca")}
            properties |= {"redis.tls_cert": self.pem("client"), "redis.tls_key": self.pem("client-key")}
        return properties

    def prepare(self) -> None:
        self.ports = [self.port]

    def commands(self) -> list[list[object]]:
        return [self.command(port) for port in self.ports]

    def command(self, port: int) -> list[object]:
        folder = self.folder / str(port)
        folder.mkdir(exist_ok=True)
        command: list[object] = ["redis-server", "--bind", "127.0.0.1", "--dir", folder, "--save", ""]
        command += ["--appendonly", "yes", "--appendfsync", "no"]
        if not self.certificates:
            return [*command, "--port", port]
        command += ["--port", 0, "--tls-port", port, "--requirepass", PASSWORD, "--tls-ca-cert-file", self.pem("ca")]
        return [*command, "--tls-cert-file", self.pem("server"), "--tls-key-file", self.pem("server-key")]

    def cli(self, *words: object, port: int = 0) -> str:
        command: list[object] = ["redis-cli", "-e", "-h", "127.0.0.1", "-p", port or self.port]
        if self.certificates:
            command += ["-a", PASSWORD, "--tls", "--cacert", self.pem("ca")]
            command += ["--cert", self.pem("client"), "--key", self.pem("client-key")]
        return output_of(*command, *words).strip()

    def is_ready(self) -> bool:
        return all(port_is_open(f"127.0.0.1:{port}") and self.cli("ping", port=port) == "PONG" for port in self.ports)


class RedisStrings(Redis):
    name = "redis-strings"

    @property
    def properties(self) -> dict[str, str]:
        return {**super().properties, "redis.datatype": "string"}


class RedisCluster(Redis):
    """Three masters without replicas."""

    name = "redis-cluster"

    @property
    def properties(self) -> dict[str, str]:
        return {**super().properties, "redis.mode": "cluster"}

    def prepare(self) -> None:
        self.ports = [self.port, self.reserve_port(), self.reserve_port()]
        self.bus_ports = {port: self.reserve_port() for port in self.ports}
        self._is_formed = False

    def command(self, port: int) -> list[object]:
        command = [*super().command(port), "--cluster-enabled", "yes", "--cluster-port", self.bus_ports[port]]
        return [*command, "--tls-cluster", "yes"] if self.certificates else command

    def is_ready(self) -> bool:
        if not self._is_formed:
            return super().is_ready()
        return all("cluster_state:ok" in self.cli("cluster", "info", port=port) for port in self.ports)

    def set_up(self) -> None:
        output = self.cli("--cluster", "create", *(f"127.0.0.1:{port}" for port in self.ports), "--cluster-yes")
        self._is_formed = True
        assert until(self.is_ready, UP_S), output


class Etcd(Server):
    name = database = "etcd"
    programs = ("etcd", "etcdctl")
    libraries = ()
    impatient: ClassVar = {"etcd.timeout": "1s"}
    password_property = "etcd.password"
    ca_property = "etcd.cacert_file"

    @property
    def url(self) -> str:
        return f"https://{self.address}" if self.certificates else f"http://{self.address}"

    @property
    def properties(self) -> dict[str, str]:
        properties = {"etcd.endpoints": self.url}
        if self.certificates:
            properties |= {"etcd.cacert_file": self.pem("ca"), "etcd.username": "root", "etcd.password": PASSWORD}
            properties |= {"etcd.cert_file": self.pem("client"), "etcd.key_file": self.pem("client-key")}
        return properties

    def prepare(self) -> None:
        self._peer = f"http://127.0.0.1:{self.reserve_port()}"

    def commands(self) -> list[list[object]]:
        command: list[object] = ["etcd", "--data-dir", self.folder / "data", "--logger", "zap", "--bcrypt-cost", 4]
        command += ["--listen-client-urls", self.url, "--advertise-client-urls", self.url]
        command += ["--listen-peer-urls", self._peer, "--initial-advertise-peer-urls", self._peer]
        command += ["--initial-cluster", f"default={self._peer}"]
        if self.certificates:
            command += ["--client-cert-auth", "--trusted-ca-file", self.pem("ca")]
            command += ["--cert-file", self.pem("server"), "--key-file", self.pem("server-key")]
        return [command]

    def cli(self, *words: object) -> str:
        command: list[object] = ["etcdctl", "--endpoints", self.url]
        if self.certificates:
            command += ["--cacert", self.pem("ca"), "--cert", self.pem("client"), "--key", self.pem("client-key")]
        return output_of(*command, "--user", "root", "--password", PASSWORD, *words).strip()

    def is_ready(self) -> bool:
        return super().is_ready() and "revision" in self.cli("get", "any", "--write-out", "json")

    def set_up(self) -> None:
        if self.certificates:
            self.demand_passwords()

    def demand_passwords(self) -> None:
        if "root" not in self.cli("user", "list").split():
            self.cli("user", "add", "root", "--new-user-password", PASSWORD)
        assert self.cli("auth", "enable") == "Authentication Enabled"


class MongoDB(Server):
    name = database = "mongodb"
    programs = ("mongod",)
    libraries = ("pymongo",)
    impatient: ClassVar = {"mongodb.timeout": "1s"}
    password_property = "mongodb.password"
    ca_property = "mongodb.tls_ca_file"

    @property
    def properties(self) -> dict[str, str]:
        url = f"mongodb://{self.address}/ycsb?w=1&journal=true"
        if not self.certificates:
            return {"mongodb.url": url}
        login = {"mongodb.username": "bench", "mongodb.password": PASSWORD}
        return {"mongodb.url": f"{url}&tls=true", "mongodb.tls_ca_file": self.pem("ca"), **login}

    def commands(self) -> list[list[object]]:
        command: list[object] = ["mongod", "--bind_ip", "127.0.0.1", "--port", self.port, "--nounixsocket"]
        command += ["--dbpath", self.folder, "--wiredTigerCacheSizeGB", 0.5]
        command += ["--setParameter", "diagnosticDataCollectionEnabled=false"]
        if self.certificates:
            both = self.folder / "server.pem"
            both.write_bytes(b"".join((self.certificates / f"server{end}.pem").read_bytes() for end in ("", "-key")))
            command += ["--auth", "--tlsMode", "requireTLS", "--tlsCertificateKeyFile", both]
            command += ["--tlsCAFile", self.pem("ca"), "--tlsAllowConnectionsWithoutCertificates"]
        return [command]

    def set_up(self) -> None:
        if self.certificates:
            import pymongo

            with pymongo.MongoClient(self.address, tls=True, tlsCAFile=self.pem("ca")) as client:
                client.admin.command("createUser", "bench", pwd=PASSWORD, roles=["root"])


class MariaDB(Server):
    name, database = "mariadb", "mysql"
    programs = ("mariadbd", "mariadb-install-db", "mariadb")
    libraries = ("asyncmy", "cryptography")
    impatient: ClassVar = {"mysql.timeout": "1s"}
    password_property = "mysql.password"
    ca_property = "mysql.sslrootcert"

    @property
    def properties(self) -> dict[str, str]:
        properties = {"mysql.port": str(self.port)}
        if self.certificates:
            properties |= {"mysql.user": "bench", "mysql.password": PASSWORD, "mysql.sslmode": "verify-full"}
            properties |= {"mysql.sslrootcert": self.pem("ca")}
            properties |= {"mysql.sslcert": self.pem("client"), "mysql.sslkey": self.pem("client-key")}
        return properties

    def prepare(self) -> None:
        self._options: list[object] = ["--no-defaults", f"--datadir={self.folder}/data", "--skip-name-resolve"]
        self._options += ["--innodb-log-file-size=16M", "--innodb-flush-log-at-trx-commit=2"]
        self._options += [f"--tmpdir={self.folder}"]  # a server that starts deletes all temporary tables there
        self._options += ["--user=root"] if os.geteuid() == 0 else []
        output_of("mariadb-install-db", *self._options, "--auth-root-authentication-method=normal", "--skip-test-db")

    def commands(self) -> list[list[object]]:
        command = ["mariadbd", *self._options, "--bind-address=127.0.0.1", f"--port={self.port}", "--socket=socket"]
        if self.certificates:
            command += [f"--ssl-ca={self.pem('ca')}", f"--ssl-cert={self.pem('server')}"]
            command += [f"--ssl-key={self.pem('server-key')}"]
        return [command]

    def sql(self, statements: str) -> str:
        login = ("--no-defaults", "--host=127.0.0.1", f"--port={self.port}", "--user=root", "--skip-ssl")
        database = "CREATE DATABASE IF NOT EXISTS test; USE test;\n"
        return output_of("mariadb", *login, "--batch", "--skip-column-names", "-e", database + statements).strip()

    def is_ready(self) -> bool:
        return super().is_ready() and self.sql("SELECT 1") == "1"

    def set_up(self) -> None:
        self.sql(f"CREATE USER bench IDENTIFIED BY '{PASSWORD}' REQUIRE X509; GRANT ALL ON test.* TO bench")


class PostgreSQL(Server):
    name, database = "postgresql", "pg"
    programs = ("postgres", "initdb", "psql")
    libraries = ("asyncpg",)
    impatient: ClassVar = {"pg.timeout": "1s"}
    password_property = "pg.password"
    ca_property = "pg.sslrootcert"

    @property
    def properties(self) -> dict[str, str]:
        properties = {"pg.port": str(self.port), "pg.db": "postgres"}
        if self.certificates:
            properties |= {"pg.user": "bench", "pg.password": PASSWORD, "pg.sslmode": "verify-full"}
            properties |= {"pg.sslrootcert": self.pem("ca")}
            properties |= {"pg.sslcert": self.pem("client"), "pg.sslkey": self.pem("client-key")}
        return properties

    def prepare(self) -> None:
        """PostgreSQL refuses to run as root, and to read a key that belongs to somebody else."""
        self._as_user: list[object] = []
        for name in ("ca", "server", "server-key") if self.certificates else ():
            shutil.copy(self.pem(name), self.folder)
        rules = [
            "local all root trust",
            "hostssl all bench 127.0.0.1/32 scram-sha-256 clientcert=verify-ca",
            "host all bench 127.0.0.1/32 reject",
            "host all all 127.0.0.1/32 trust",
        ]
        (self.folder / "rules").write_text("\n".join(rules))
        if os.geteuid() == 0:
            self._as_user = ["setpriv", "--reuid", NOBODY, "--regid", NOBODY, "--clear-groups", "env", "-C", "/"]
            for path in (self.folder, *self.folder.iterdir()):
                os.chown(path, NOBODY, NOBODY)
        output_of(
            *self._as_user, "initdb", self.folder / "data", "-U", "root", "-E", "UTF8", "--no-locale", "--no-sync"
        )

    def commands(self) -> list[list[object]]:
        for lock in (self.folder / "data" / "postmaster.pid", *self.folder.glob(".s.PGSQL.*.lock")):
            lock.unlink(missing_ok=True)
        settings = {"listen_addresses": "127.0.0.1", "port": self.port, "fsync": "off"}
        settings |= {"unix_socket_directories": self.folder}
        settings |= {"hba_file": self.folder / "rules", "dynamic_shared_memory_type": "mmap"}
        if self.certificates:
            settings |= {"ssl": "on", "ssl_ca_file": "../ca.pem", "ssl_cert_file": "../server.pem"}
            settings |= {"ssl_key_file": "../server-key.pem"}
        options = [f"--{name}={value}" for name, value in settings.items()]
        return [[*self._as_user, "postgres", "-D", self.folder / "data", *options]]

    def sql(self, statements: str) -> str:
        place = f"host=127.0.0.1 port={self.port} user=root dbname=postgres sslmode=disable"
        return output_of("psql", place, "--no-psqlrc", "--quiet", "--no-align", "-t", "-c", statements).strip()

    def is_ready(self) -> bool:
        return super().is_ready() and self.sql("SELECT 1") == "1"

    def set_up(self) -> None:
        self.sql(f"CREATE USER bench PASSWORD '{PASSWORD}'; GRANT ALL ON SCHEMA public TO bench")


def set_read_only(server, is_on):
    """Make Redis, MariaDB or PostgreSQL reject writes, or accept them again. MariaDB's root may always write."""
    if server.database == "redis":
        server.cli("replicaof", *(("127.0.0.1", server.reserve_port()) if is_on else ("no", "one")))
    elif server.database == "mysql":
        server.sql(f"SET GLOBAL read_only = {is_on}")
    else:
        value = "on" if is_on else "off"
        server.sql(f"ALTER SYSTEM SET default_transaction_read_only = {value}")
        server.sql("SELECT pg_reload_conf()")
        assert eventually(lambda: server.sql("SHOW default_transaction_read_only") == value)


SERVERS: tuple[type[Server], ...] = (MariaDB, PostgreSQL, Redis, RedisStrings, RedisCluster, Etcd, MongoDB)
"""The servers that the shared tests run on."""
