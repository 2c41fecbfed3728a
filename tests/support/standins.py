"""Replacements for tiup, pd-server and tikv-server, for tests on machines without them.

Each accepts only the arguments that ``tiup playground`` passes or accepts. pd-server and tikv-server start the
mini-cluster's processes. tiup starts these two, and answers on its port like TiUP's playground.
"""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING

from ycsbpy.databases.tikv.playground.ports import is_port_free, with_port_offset

if TYPE_CHECKING:
    from pathlib import Path

__all__ = ["free_port", "make_binaries", "make_tiup"]

PD = """
import argparse, os, runpy, sys, tomllib
p = argparse.ArgumentParser(allow_abbrev=False)
for name in ("name", "data-dir", "peer-urls", "advertise-peer-urls", "client-urls", "advertise-client-urls",
             "log-file", "initial-cluster", "config"):
    p.add_argument("--" + name, required=True)
a = p.parse_args()
client, peer = a.client_urls, a.peer_urls
assert client.startswith("http://") and a.advertise_client_urls == client, "client urls"
assert peer != client and a.advertise_peer_urls == peer and a.initial_cluster == f"{a.name}={peer}", "peer urls"
config = tomllib.load(open(a.config, "rb"))
assert config["schedule"]["merge-schedule-limit"] == 0, "small Regions would be merged"
assert not [name for name in os.environ if name.lower() in ("http_proxy", "https_proxy")] or "no_proxy" in os.environ
own = f"{a.data_dir}/{os.getpid()}"
os.makedirs(own)
open(a.log_file, "a").write("[INFO] Welcome to Placement Driver (PD)\\n")
sys.argv[1:] = ["pd", "--dir", own, "--addr", client[7:], "--name", a.name]
runpy.run_module("ycsbpy.minicluster", run_name="__main__")  # others still see the flags of this process
"""
TIKV = """
import argparse, os, runpy, sys, tomllib
p = argparse.ArgumentParser(allow_abbrev=False)
for name in ("addr", "advertise-addr", "status-addr", "pd-endpoints", "config", "data-dir", "log-file"):
    p.add_argument("--" + name, required=True)
a = p.parse_args()
config = tomllib.load(open(a.config, "rb"))
open(a.log_file, "a").write("[INFO] Welcome to TiKV\\n")
assert a.advertise_addr == a.addr != a.status_addr
if config["rocksdb"]["max-open-files"] != 256 or config["raftdb"]["max-open-files"] != 256:
    sys.exit("[FATAL] the maximum number of open file descriptors is too small")
assert config["server"]["graceful-shutdown-timeout"] == "0s", "stops would take 20 s"
marks = os.path.dirname(os.path.abspath(__file__))
if os.path.exists(marks + "/no-more-stores"):
    sys.exit("[FATAL] failed to open the engine")
endpoints = a.pd_endpoints.split(",")
assert all(endpoint.startswith("http://") for endpoint in endpoints)
os.makedirs(a.data_dir, exist_ok=True)
own = f"{a.data_dir}/{os.getpid()}"  # each start creates a new store; only real stores keep their data
command = ["store", "--dir", own, "--addr", a.addr]
command += ["--pd", ",".join(endpoint[7:] for endpoint in endpoints), "--region-heartbeat=5"]
for name, size in config.get("coprocessor", {}).items():  # region-split-size and region-max-size
    command += [f"--{name}={int(size[:-3]) * {'KiB': 2**10, 'MiB': 2**20, 'GiB': 2**30}[size[-3:]]}"]
sys.argv[1:] = command
runpy.run_module("ycsbpy.minicluster", run_name="__main__")
"""
TIUP = """
import argparse, http.server, itertools, json, os, shutil, signal, socket, subprocess, sys, threading, time
import urllib.request
# Chooses ports, names folders and answers like components/playground in TiUP 1.16.

HERE = os.path.dirname(os.path.abspath(__file__))
HOME = os.environ.get("TIUP_HOME") or os.path.expanduser("~/.tiup")

if sys.argv[1:] == ["--version"]:
    print("1.16.5 tiup\\nGo Version: go1.21.13")
    sys.exit(0)
if sys.argv[1] in ("--binary", "install"):
    component, _, version = sys.argv[2].partition(":")
    versions = os.path.join(HOME, "components", component)
    installed = sorted(os.listdir(versions)) if os.path.isdir(versions) else []
    if sys.argv[1] == "--binary":
        if version not in installed and (version or not installed):
            sys.exit(f"Error: use `tiup install {sys.argv[2]}` to install specified version: component not installed")
        print(os.path.join(versions, version or installed[-1], component + "-server"))
    elif version == "v0.0.0":
        sys.exit(f"Error: version v0.0.0 on linux/amd64 for component {component} not found: unknown version")
    else:
        os.makedirs(os.path.join(versions, version or "v8.5.0"))
        shutil.copy(os.path.join(HERE, component + "-server"), os.path.join(versions, version or "v8.5.0"))
    sys.exit(0)
if sys.argv[1] == "clean":
    folder = os.path.join(HOME, "data", sys.argv[2])
    print(f"Clean instance of `playground`, directory: {folder}")
    shutil.rmtree(folder)
    sys.exit(0)
if sys.argv[1] == "playground":  # tiup itself waits for the component, which handles Ctrl-C
    child = subprocess.Popen([sys.executable, os.path.abspath(__file__), "tiup-playground", *sys.argv[2:]])
    signal.signal(signal.SIGINT, lambda *_: None)
    sys.exit(child.wait())
assert sys.argv[1] == "tiup-playground", sys.argv

p = argparse.ArgumentParser(allow_abbrev=False)
p.add_argument("version", nargs="?", default="v8.5.0")
p.add_argument("--tag", required=True)
p.add_argument("--mode", choices=["tikv-slim"], required=True)
p.add_argument("--kv", type=int, default=1)
p.add_argument("--pd", type=int, default=1)
p.add_argument("--host", default="127.0.0.1")
p.add_argument("--pd.port", dest="pd_port", type=int, default=2379)
p.add_argument("--kv.port", dest="kv_port", type=int, default=20160)
p.add_argument("--kv.config", dest="kv_config")
p.add_argument("--pd.config", dest="pd_config")
p.add_argument("--kv.binpath", dest="kv_binpath", default=HERE + "/tikv-server")
p.add_argument("--pd.binpath", dest="pd_binpath", default=HERE + "/pd-server")
p.add_argument("--without-monitor", action="store_true")
a = p.parse_args(sys.argv[2:])
folder = os.path.join(HOME, "data", a.tag)
os.makedirs(folder, exist_ok=True)
given = set()


def port(wanted):  # a port in use is replaced by any free one
    try:
        with socket.create_server((a.host, wanted)) as s:
            found = s.getsockname()[1]
    except OSError:
        return port(0)
    if found in given:
        return port(found + 1)
    given.add(found)
    return found


commands_port = port(9527 + int(os.environ.get("YCSBPY_PORT_OFFSET", "0")))  # used only when everything has started
open(os.path.join(folder, "port"), "w").write(str(commands_port))
if a.version == "v0.0.0":
    sys.exit("Error: Playground bootstrapping failed: version v0.0.0 on linux/amd64 for component pd not found")


class Instance:
    def __init__(self, role, number, command):
        self.role, self.number, self.began = role, number, time.time()
        self.command = command
        self.folder = os.path.join(folder, f"{role}-{number}")
        os.makedirs(self.folder, exist_ok=True)
        print(f"Start {role} instance: {a.version}", flush=True)
        self.process = subprocess.Popen(command, stdout=open(self.folder + "/out", "ab"), stderr=subprocess.STDOUT,
            process_group=0)

    def ended(self):
        status = self.process.poll()
        names = {-signal.SIGKILL: "signal: killed", -signal.SIGTERM: "signal: terminated"}
        return "" if status is None else names.get(status, f"exit status {status}")


def pd():
    where = os.path.join(folder, "pd-0")
    client = port(a.pd_port)
    peer, url = f"http://{a.host}:{port(client + 1)}", f"http://{a.host}:{client}"
    return f"{a.host}:{client}", Instance("pd", 0, [a.pd_binpath, "--name=pd-0", f"--data-dir={where}/data",
        f"--peer-urls={peer}", f"--advertise-peer-urls={peer}", f"--client-urls={url}",
        f"--advertise-client-urls={url}", f"--log-file={where}/pd.log", f"--initial-cluster=pd-0={peer}",
        f"--config={a.pd_config}"])


def kv(number, config):
    where = os.path.join(folder, f"tikv-{number}")
    addr, status = f"{a.host}:{port(a.kv_port)}", f"{a.host}:{port(a.kv_port + 20)}"
    return Instance("tikv", number, [a.kv_binpath, f"--addr={addr}", f"--advertise-addr={addr}",
        f"--status-addr={status}", f"--pd-endpoints=http://{endpoint}", f"--config={config}",
        f"--data-dir={where}/data", f"--log-file={where}/tikv.log"])


def pd_stores(path, method="GET"):
    with urllib.request.urlopen(urllib.request.Request(f"http://{endpoint}/pd/api/v1{path}", method=method)) as answer:
        return json.load(answer)


def remove(instance):
    address = next(word[7:] for word in instance.command if word.startswith("--addr="))
    stores = [item["store"] for item in pd_stores("/stores")["stores"]]
    path = "/store/" + str(next(store["id"] for store in stores if store["address"] == address))
    pd_stores(path, "DELETE")

    def stop_when_tombstone():
        while pd_stores(path)["store"]["state_name"] != "Tombstone":
            caught.wait(0.5)
        print(f"stop tombstone tikv {address}", flush=True)
        instance.process.terminate()
        instances.remove(instance)  # its folder remains

    threading.Thread(target=stop_when_tombstone, daemon=True).start()


class Commands(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def do_GET(self):
        self.send_error(405)

    def do_POST(self):
        assert self.path == "/command"
        command = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        print(f"receive command: {command['CommandType']}", flush=True)
        status, text = 200, ""
        if command["CommandType"] == "display":
            text = "Pid    Role  Uptime\\n---    ----  ------\\n"
            for instance in instances:
                uptime = instance.ended() or f"{time.time() - instance.began:.9f}s"
                text += f"{instance.process.pid}  {instance.role}  {uptime}\\n"
        elif command["CommandType"] == "scale-out" and command["ComponentID"] == "tikv":
            instances.append(kv(next(numbers), command["ConfigPath"]))
        elif command["CommandType"] == "scale-in":
            matches = [instance for instance in instances if instance.process.pid == command["PID"]]
            text = "tikv will be stop when tombstone\\n" if matches else f"no instance with id: {command['PID']}\\n"
            for instance in matches:
                remove(instance)
        else:
            status, text = 403, "unknown command"
        self.send_response(status)
        self.end_headers()
        self.wfile.write(text.encode())


caught = threading.Event()
endpoint, first = pd()
instances = [first]
numbers = itertools.count()  # never used twice in one run
instances += [kv(next(numbers), a.kv_config) for _ in range(a.kv)]
print(f"\\033]0;TiUP Playground: {a.tag}\\a", end="")
print(f"\\033[1mPD Endpoints:   \\033[0m{endpoint}", flush=True)
try:
    server = http.server.ThreadingHTTPServer(("127.0.0.1", commands_port), Commands)
    threading.Thread(target=server.serve_forever, daemon=True).start()
except OSError as error:
    print("listenAndServeHTTP quit:", error, flush=True)
for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP, signal.SIGQUIT):
    signal.signal(number, lambda *_: caught.set())
while not caught.wait(0.1):
    if all(instance.ended() for instance in instances):
        sys.exit(1)
print("Playground receive signal: interrupt", flush=True)
for instance in reversed(instances):
    print(f"Wait {instance.role}({instance.process.pid}) to quit...", flush=True)
    if instance.process.poll() is None:
        instance.process.send_signal(signal.SIGTERM)
    instance.process.wait()
    print(f"{instance.role}-{instance.number} quit", flush=True)
"""


def free_port() -> int:
    """Return the first of 30 consecutive free ports. They are reserved for this process (see ``conftest.py``)."""
    first = with_port_offset(2379) + 20
    for base in range(first, first + 210, 30):
        if all(is_port_free("127.0.0.1", port) for port in range(base, base + 30)):
            return base
    raise AssertionError("no free ports")


def make_binaries(folder: Path) -> Path:
    """Write pd-server and tikv-server to ``folder``. If it contains a file ``no-more-stores``, all new stores fail to
    start."""
    _write(folder / "pd-server", PD)
    _write(folder / "tikv-server", TIKV)
    return folder


def make_tiup(folder: Path) -> Path:
    """Write tiup and the programs that it runs to ``folder``. Return the path of tiup."""
    make_binaries(folder)
    return _write(folder / "tiup", TIUP)


def _write(path: Path, source: str) -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f"#!{sys.executable}{source}")
    path.chmod(0o755)
    return path
