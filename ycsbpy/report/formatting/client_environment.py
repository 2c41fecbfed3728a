"""Describes the client's side of a run, for pages."""

from typing import TYPE_CHECKING

from ycsbpy.report.formatting.detail_titles import ReportLineTitle
from ycsbpy.wording import format_command, format_count

if TYPE_CHECKING:
    from ycsbpy.report.document import Document


def describe_client_environment(document: Document) -> list[tuple[str, str]]:
    """Return (title, text) pairs for the driver, machine, versions and command. A text may be empty."""
    environment = document.environment
    if not environment:  # users may strip private details, such as the host name
        return []
    cpus = format_count(environment["cpus"], "CPU") if "cpus" in environment else ""
    versions = {"Python": environment.get("python"), **environment.get("versions", {})}
    return [
        (ReportLineTitle.DRIVER, document.driver.get("name", "")),
        (ReportLineTitle.CLIENT_LIBRARY, document.driver.get("client", "") if "server" in document.driver else ""),
        ("Machine", ", ".join(filter(None, (environment.get("hostname"), cpus, environment.get("system"))))),
        ("Versions", ", ".join(f"{name} {version}" for name, version in versions.items() if version)),
        (
            ReportLineTitle.COMMAND,
            format_command("ycsbpy", *environment["arguments"]) if environment.get("arguments") else "",
        ),
    ]
