"""The flags of the commands that start a TiKV cluster or ask its PD."""

from typing import TYPE_CHECKING

import click

from ycsbpy.cli.completion import completers
from ycsbpy.cli.flags.duration_type import DurationRange
from ycsbpy.cli.flags.env_vars import OptionWithGlobalEnvVar
from ycsbpy.cli.flags.options import PATH_TYPE
from ycsbpy.cli.terminal import echo
from ycsbpy.cli.user_properties import find_user_config_file
from ycsbpy.errors import ClusterError, UsageError

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.config.tls import TlsFiles
    from ycsbpy.databases.tikv.observe.pd_http import PdHttp

PD_FLAG_HELP = (
    "PD's address. [default: tikv.pd in the file of --config, else a running playground, else 127.0.0.1:2379]"
)
PORT_TYPE = click.IntRange(1, 65535)


def _parse_split_size(_ctx: click.Context, _parameter: click.Parameter, value: str | None) -> int:
    from ycsbpy.databases.tikv.playground.server_config import parse_region_size

    return parse_region_size(value) if value is not None else 0


def playground_options(command: Callable[..., None]) -> Callable[..., None]:
    """Add the flags for starting a cluster, named like the fields of ``topology.Spec``."""
    for option in reversed(
        [
            click.option("--kv", type=click.IntRange(1, 100), default=3, show_default=True, metavar="N",
                         help="Number of stores."),
            click.option("--backend", default="auto", metavar="NAME", shell_complete=completers.complete_backends,
                         help="What runs the cluster: real servers (binaries), the embedded cluster (minicluster), "
                              "tiup playground (tiup), or the first two in this order (auto). [default: auto]"),
            click.option("--pd.port", "pd_port", type=PORT_TYPE,
                         help="PD's port. [default: 2379 or the next free port]"),
            click.option("--kv.port", "kv_port", type=PORT_TYPE,
                         help="The first store's port. [default: 20160 or the next free port]"),
            click.option("--region-split-size", callback=_parse_split_size, metavar="SIZE",
                         help="Split Regions at this size, for example 16MB."),
            click.option("-T", "--tag", default="", metavar="TAG", shell_complete=completers.complete_tags,
                         help="Name of the playground. Its data are kept for the next start."),
            click.option("--version", default="", metavar="VERSION", help="TiKV version for TiUP, such as v8.5.0."),
            click.option("--bin-dir", type=PATH_TYPE, metavar="DIR",
                         help="Folder with pd-server and tikv-server. [default: PATH]"),
            click.option("--pd.binpath", "pd_binpath", type=PATH_TYPE, metavar="FILE", help="The pd-server program."),
            click.option("--kv.binpath", "kv_binpath", type=PATH_TYPE, metavar="FILE", help="The tikv-server program."),
            click.option("--tiup", default="", metavar="FILE", help="The tiup program. [default: from PATH]"),
            click.option("--pd.config", "pd_config", type=PATH_TYPE, metavar="FILE",
                         help="Configuration file for PD; overrides ycsbpy's defaults."),
            click.option("--kv.config", "kv_config", type=PATH_TYPE, metavar="FILE",
                         help="Configuration file for TiKV; overrides ycsbpy's defaults."),
            click.option("--data-dir", type=PATH_TYPE, metavar="DIR", help="Keep the data in this folder for the next "
                                                                      "start."),
            click.option("--wait", "wait_s", type=DurationRange(1.0), default=120.0, show_default=True,
                         help="Timeout for starting the cluster."),
        ]
    ):  # fmt: skip
        command = option(command)
    return command


def pd_option(command: Callable[..., None]) -> Callable[..., None]:
    """Add the flag ``--pd`` to a command that has no properties."""
    option = click.option(
        "--pd",
        cls=OptionWithGlobalEnvVar,
        metavar="HOST:PORT",
        help=PD_FLAG_HELP,
        shell_complete=completers.complete_pd_addresses,
    )
    return option(command)


def connect_to_pd(pd: str | None, tls: TlsFiles | None = None) -> PdHttp:
    """Locate PD and return an HTTP client for it.

    The address comes from ``pd``, else the user's default properties, else a running playground, else 127.0.0.1:2379.
    The client uses TLS if ``tls`` or the default properties specify certificates.

    Raises ``UsageError`` if the address or a certificate is invalid, and ``ClusterError`` if there is no PD.
    """
    import asyncio

    from ycsbpy.databases.tikv.observe.pd_http import PdHttp
    from ycsbpy.databases.tikv.playground.locate import ClusterSource, find_tikv_cluster

    if tls is None:
        tls = _default_tls_files()
    located = asyncio.run(find_tikv_cluster(configured_pd_endpoints(pd), tls=tls))
    if located.kind is ClusterSource.EMBEDDED:
        raise ClusterError(f"{located.selection_reason}, and no playground is running: "
"choose a cluster with --pd HOST:PORT, or "
                           "start one with ycsbpy playground -d")  # fmt: skip
    if located.kind is not ClusterSource.USER_SPECIFIED:
        echo.notify(located.selection_reason)
    return PdHttp(located.endpoints, tls=tls)


def _default_tls_files() -> TlsFiles | None:
    """Return the TLS files set in the user's default properties file, if any."""
    from ycsbpy.config import TikvSettings, load_config, written_value

    file = find_user_config_file()
    if file is None or not written_value("tikv.ca", user_file=file):
        return None
    return TikvSettings.from_config(load_config(user_file=file)).tls_files


def configured_pd_endpoints(pd: str | None) -> tuple[str, ...]:
    """Return the PD addresses from ``--pd`` or the user's default properties, or an empty tuple.

    Raises ``UsageError`` if an address is not HOST:PORT.
    """
    from ycsbpy.config import written_value

    origin, file = "--pd", find_user_config_file()
    if pd is None and file is not None:
        origin, pd = f"{file}: tikv.pd", written_value("tikv.pd", user_file=file) or None
    arguments = tuple(address.strip() for address in pd.split(",") if address.strip()) if pd else ()
    if pd is not None and any(
        "/" in address or not address.rpartition(":")[2].isdigit() for address in arguments or ("",)
    ):
        raise UsageError(f'{origin}: "{pd}" is not HOST:PORT')
    return arguments
