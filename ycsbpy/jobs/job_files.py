"""Lists the files that a job reads and writes, so that they can be checked together before it starts."""

import os
import re
from typing import TYPE_CHECKING
from urllib.parse import unquote

from ycsbpy.config.property_class import Section
from ycsbpy.config.values import Kind
from ycsbpy.drivers.registry import credential_files
from ycsbpy.measure.summary import INTENDED
from ycsbpy.ops import TOTAL, Outcome
from ycsbpy.report.export.go_ycsb_styles import go_ycsb_name, to_java_ycsb_series_name
from ycsbpy.report.storage.overwrite_checks import PathWithDescription, attach_description_to_paths

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.config import Config
    from ycsbpy.jobs.job import Job

_FILE_OPTION_PATTERN = re.compile(r"(file|path|cert|key|[._-]ca)$", re.IGNORECASE)
_URL_OPTION_PATTERN = re.compile(r"[?&;]([\w.-]+)=([^&;]+)")
_CREDENTIAL_FILE_VARIABLES = (
    *("SSL_CERT_FILE", "OPENSSL_CONF", "GRPC_DEFAULT_SSL_ROOTS_FILE_PATH"),
    *("KRB5_CONFIG", "KRB5CCNAME", "KRB5_CLIENT_KTNAME"),
    *("AWS_CONFIG_FILE", "AWS_SHARED_CREDENTIALS_FILE", "AWS_WEB_IDENTITY_TOKEN_FILE", "AZURE_FEDERATED_TOKEN_FILE"),
)
"""Environment variables that name files which drivers or client libraries read to authenticate."""


def input_files(config: Config) -> list[PathWithDescription]:
    """Return a job's input files: its property files, and the files named by properties or environment variables."""
    files = attach_description_to_paths("the file of the settings", *config.files)
    for role, path in credential_files():
        files += attach_description_to_paths(role, path)
    for variable in _CREDENTIAL_FILE_VARIABLES:
        files += attach_description_to_paths(
            f"the file of {variable}", os.environ.get(variable, "").removeprefix("FILE:")
        )
    for name, entry in config.properties.items():
        if (
            entry.kind is Kind.PATH
            and entry.section is not Section.MEASUREMENT
            and _is_path_property_in_use(config, name)
        ):
            files += attach_description_to_paths(f"the file of {name}", config.text(name))
        elif entry.section is Section.DRIVER and isinstance(text := config.value(name), str):
            files += _guess_file_paths_in_setting(name, text)
    for name, text in config.unknown.items():  # such as those of another database
        files += _guess_file_paths_in_setting(name, text)
    return files


def _guess_file_paths_in_setting(name: str, text: str) -> list[PathWithDescription]:
    """Return the possible file paths in a free-text property, including those in the options of a URL."""
    values = [(name, text), *((option, unquote(value)) for option, value in _URL_OPTION_PATTERN.findall(text))]
    paths = [value for key, value in values if _FILE_OPTION_PATTERN.search(key) or "." in value or "/" in value]
    return attach_description_to_paths(f"the file of {name}", *(path for path in paths if path != "-"))


def _is_path_property_in_use(config: Config, name: str) -> bool:
    if name == "fieldlengthhistogram" and not config.was_set(name):
        return config.text("fieldlengthdistribution") == "histogram"
    return bool(config.value(name))


def measurement_output_files(job: Job) -> list[PathWithDescription]:
    """Return the files to which a job may write measurements, such as latency logs. If an option gives only a file name
    prefix, list every file that could be created with that prefix."""
    outputs = job.outputs
    files = [
        *attach_description_to_paths("the final results", outputs.tables_file),
        *attach_description_to_paths("the raw lines", outputs.raw_file),
        *attach_description_to_paths("the interval log", outputs.hlog),
        *attach_description_to_paths("the history", outputs.history),
        *attach_description_to_paths("the log of writes", outputs.write_log),
    ]
    for role, prefix, suffix in (
        ("a percentile file", outputs.percentile_files, "-percentiles.txt"),
        ("a latency spectrum", outputs.hgrm, ".hgrm"),
        ("an interval log", outputs.logs, ".hdr"),
    ):
        if prefix is not None:
            paths = (f"{prefix}{name}{suffix}" for name in _latency_series_names(job.workload.kind_names))
            files += attach_description_to_paths(role, *paths, is_typed=False)
    return files


def _latency_series_names(kinds: Sequence[str]) -> list[str]:
    ours = [TOTAL, *kinds]
    ours += [f"{kind}-{outcome.name}" for kind in kinds for outcome in Outcome if outcome is not Outcome.OK]
    names = {*ours, *map(to_java_ycsb_series_name, ours), *map(go_ycsb_name, ours)}
    return sorted({*names, *(INTENDED + name for name in names)})
