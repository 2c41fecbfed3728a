"""The command ``ycsbpy doctor``: checks the installation and the machine."""

import asyncio
import json
from typing import TYPE_CHECKING

import click

from ycsbpy.cli.flags.cluster import configured_pd_endpoints, pd_option
from ycsbpy.cli.flags.env_vars import list_env_vars
from ycsbpy.cli.flags.tls import tls_options
from ycsbpy.cli.subcommands import doctor_checks
from ycsbpy.cli.subcommands.doctor_checks import CheckStatus, DoctorCheck
from ycsbpy.cli.terminal import echo
from ycsbpy.cli.user_properties import find_user_config_file
from ycsbpy.config.user_folders import state_folder
from ycsbpy.errors import DriverError, of_exit_code
from ycsbpy.version import __version__

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.config.tls import TlsFiles


@click.command()
@pd_option
@tls_options
@click.option("--json", "as_json", is_flag=True, help="Print the results as JSON.")
@click.pass_context
def doctor(ctx: click.Context, pd: str | None, as_json: bool, tls: TlsFiles | None) -> None:
    """Check the installation, drivers, system limits, clock, installed programs and the cluster.

    \b
    ycsbpy doctor
    ycsbpy doctor --pd 10.0.1.5:2379 --json

    The exit code is 0 if everything necessary works: ycsbpy, a driver for TiKV, writable folders and your settings
    file. If load and run would find a cluster, that must work too. Otherwise, the first problem sets the exit code, for
    example 4 if PD does not respond.
    """
    endpoints = configured_pd_endpoints(pd) if pd is not None else ()
    checks = _run_all_checks(ctx, endpoints, tls)
    broken = [check for check in checks if check.must_pass and check.state is CheckStatus.FAIL]
    if as_json:
        report = {"version": __version__, "ok": not broken, "checks": [check.to_json() for check in checks]}
        click.echo(json.dumps(report, indent=2))
    else:
        echo.print_result("\n".join(_format_checks(checks)))
    if broken:
        first = broken[0]
        error = type(of_exit_code(first.exit_code, "", DriverError))
        raise error(f"doctor: {first.name}: {first.text}")


def _run_all_checks(ctx: click.Context, endpoints: tuple[str, ...], tls: TlsFiles | None) -> list[DoctorCheck]:
    user_file_check, config = doctor_checks.check_user_properties(find_user_config_file())
    names = _list_cli_env_var_names(ctx)
    return [
        *doctor_checks.check_installation(),
        user_file_check,
        *([] if names is None else doctor_checks.check_env_vars(names)),
        *doctor_checks.check_drivers(config),
        doctor_checks.check_open_file_limit(),
        doctor_checks.check_cores(),
        doctor_checks.check_clock(),
        *doctor_checks.check_writable_folders(state_folder()),
        *doctor_checks.check_tikv_programs(),
        *asyncio.run(doctor_checks.check_pd(endpoints, config, tls)),
    ]


def _list_cli_env_var_names(ctx: click.Context) -> list[str] | None:
    """Return the environment variable names of all flags, or None if a command cannot be imported."""
    root = ctx.find_root().command
    assert isinstance(root, click.Group)
    try:
        commands = [root.get_command(ctx, name) for name in root.list_commands(ctx)]
    except click.ClickException:
        return None
    return [
        *list_env_vars(click.Command("", params=root.params)),
        *(v for command in commands if command for v in list_env_vars(command)),
    ]


def _format_checks(checks: Sequence[DoctorCheck]) -> list[str]:
    widest = max(len(check.name) for check in checks)
    return [f"{check.state:<4}  {check.name:<{widest}}  {check.text}" for check in checks]
