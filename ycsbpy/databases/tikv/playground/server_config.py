"""Builds the command lines and TOML files for the pd-server and tikv-server of a local cluster.

The command lines match those of ``tiup playground``. The defaults below suit a laptop. The user's configuration file
overrides them, and flags override that file.

TiKV:

- Each RocksDB instance opens at most 256 files. TiKV would otherwise need a limit of 50,152 files to start.
- No disk space is reserved, because the disk may be nearly full.
- Leaders are not moved away at shutdown, which would take up to 20 s.
- With a small Region size, split checks and heartbeats are more frequent.

PD:

- Low disk space is ignored.
- Stores are balanced by data size. Below 50 GiB free, PD would balance by free space, which is equal on a shared disk.
- Small Regions are not merged, so that they stay visible in a demonstration.
- ``max-replicas`` is 3 even with one store (newer TiUP would use 1), so that stores added later receive replicas.
"""

from __future__ import annotations

import json
import re
import tomllib
from contextlib import suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from ycsbpy.config.input_files import read_text, require_utf8
from ycsbpy.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Mapping
    from pathlib import Path

KIB, MIB, GIB = 1 << 10, 1 << 20, 1 << 30
BYTES_PER_UNIT = {"": 1, "B": 1} | {
    letter + more: KIB**power for power, letter in enumerate("KMGTP", 1) for more in ("", "B", "IB")
}
MIN_REGION_BYTES = 4 * KIB

DEFAULT_PD_CONFIG: dict[str, Any] = {
    "schedule": {
        "patrol-region-interval": "100ms",
        "low-space-ratio": 1.0,
        "merge-schedule-limit": 0,
        "region-score-formula-version": "v1",
    },
    "replication": {"max-replicas": 3},
}
DEFAULT_TIKV_CONFIG: dict[str, Any] = {
    "rocksdb": {"max-open-files": 256},
    "raftdb": {"max-open-files": 256},
    "storage": {"reserve-space": 0, "reserve-raft-space": 0},
    "server": {"graceful-shutdown-timeout": "0s"},
}


@dataclass(frozen=True, slots=True)
class ServerFolderAndPorts:
    """A process's name, folder, host and ports. ``peer_or_status_port`` is PD's peer port or TiKV's status port."""

    name: str
    folder: Path
    host: str
    port: int
    peer_or_status_port: int = 0

    @property
    def address(self) -> str:
        """The host:port at which this server accepts client connections."""
        return f"{self.host}:{self.port}"

    @property
    def peer_or_status_address(self) -> str:
        """PD's peer address or TiKV's status address, as host:port; empty if there is none."""
        return f"{self.host}:{self.peer_or_status_port}" if self.peer_or_status_port else ""


def size_in_bytes(text: str) -> int | None:
    """Parse a size in TiKV's format: ``16MB`` and ``16MiB`` are both 16 · 2^20. Return ``None`` if it is invalid."""
    match = re.fullmatch(r"\s*(\d+(?:\.\d+)?)\s*([A-Za-z]*)\s*", text)
    unit = BYTES_PER_UNIT.get(match[2].upper()) if match else None
    if match is None or unit is None:
        return None
    return int(float(match[1]) * unit)


def parse_region_size(text: str) -> int:
    """Parse the size of a Region. Raises ``UsageError`` if the text is invalid or the size is too small."""
    size = size_in_bytes(text)
    if size is None:
        raise UsageError(f"expected a size such as 16MB, not {text[:40]!r}")
    if size < MIN_REGION_BYTES:
        raise UsageError(f"the smallest Region size is {format_size(MIN_REGION_BYTES)}, not {text.strip()}")
    return size


def format_size(size: int) -> str:
    """Format a size for TiKV, in the largest unit that divides it."""
    for unit, name in ((GIB, "GiB"), (MIB, "MiB"), (KIB, "KiB")):
        if size and size % unit == 0:
            return f"{size // unit}{name}"
    return f"{size}B"


def pd_command(program: Path, layout: ServerFolderAndPorts, config: Path) -> list[str]:
    """Build the command line of a single-node pd-server."""
    client, peer = f"http://{layout.address}", f"http://{layout.peer_or_status_address}"
    return [
        str(program),
        f"--name={layout.name}",
        f"--data-dir={layout.folder / 'data'}",
        f"--peer-urls={peer}",
        f"--advertise-peer-urls={peer}",
        f"--client-urls={client}",
        f"--advertise-client-urls={client}",
        f"--log-file={layout.folder / 'pd.log'}",
        f"--initial-cluster={layout.name}={peer}",
        f"--config={config}",
    ]


def tikv_command(program: Path, layout: ServerFolderAndPorts, endpoints: tuple[str, ...], config: Path) -> list[str]:
    """Build the command line of a tikv-server."""
    return [
        str(program),
        f"--addr={layout.address}",
        f"--advertise-addr={layout.address}",
        f"--status-addr={layout.peer_or_status_address}",
        f"--pd-endpoints={','.join(f'http://{endpoint}' for endpoint in endpoints)}",
        f"--config={config}",
        f"--data-dir={layout.folder / 'data'}",
        f"--log-file={layout.folder / 'tikv.log'}",
    ]


def pd_config(user_config: Mapping[str, Any]) -> dict[str, Any]:
    """Build the content of pd.toml from ycsbpy's defaults for local clusters and the user's settings."""
    config = merge_configs(DEFAULT_PD_CONFIG, user_config)
    with suppress(TypeError):  # leave it to PD to report a setting of the wrong type
        # Near 1, so that PD balances by data size (with score formula v1). It must be below low-space-ratio.
        high_space_ratio = 0.99999 * config["schedule"]["low-space-ratio"]
        config = merge_configs({"schedule": {"high-space-ratio": high_space_ratio}}, config)
    return config


def tikv_config(user_config: Mapping[str, Any], region_split_size: int) -> dict[str, Any]:
    """Build the content of tikv.toml. ``region_split_size`` is in bytes; 0 keeps TiKV's default."""
    config = merge_configs(DEFAULT_TIKV_CONFIG, user_config)
    if not region_split_size:
        return config
    quick = {"raftstore": {"split-region-check-tick-interval": "1s", "pd-heartbeat-tick-interval": "5s"}}
    largest = region_split_size + region_split_size // 2  # the same ratio as TiKV's defaults
    sizes = {"region-split-size": format_size(region_split_size), "region-max-size": format_size(largest)}
    return merge_configs(merge_configs(quick, config), {"coprocessor": sizes})


def merge_configs(base: Mapping[str, Any], overrides: Mapping[str, Any]) -> dict[str, Any]:
    """Merge two configurations recursively. ``overrides`` takes precedence."""
    result = dict(base)
    for name, value in overrides.items():
        old = result.get(name)
        both = isinstance(old, dict) and isinstance(value, dict)
        result[name] = merge_configs(old, value) if both and isinstance(old, dict) else value
    return result


def read_toml(path: Path | None) -> dict[str, Any]:
    """Read the user's configuration file; empty if ``path`` is None. Raises ``UsageError`` if it cannot be read."""
    if path is None:
        return {}
    try:
        settings = tomllib.loads(read_text(path, MIB))
        require_utf8(json.dumps(settings, ensure_ascii=False, default=str))
    except RecursionError:
        raise UsageError(f"{path} is not valid TOML: it is nested too deeply") from None
    except ValueError as error:
        raise UsageError(f"{path} is not valid TOML: {error}") from None
    return settings


def write_toml(path: Path, config: Mapping[str, Any]) -> Path:
    """Write a configuration file and return its path."""
    import tomli_w

    path.write_text(tomli_w.dumps(config))
    return path
