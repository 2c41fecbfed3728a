"""Manages a sweep's output folder. For ``--resume``, a run is done once its report exists.

If changed settings prevent that, their old values are read from a saved report, because the sweep's state file has
only their checksum.
"""

import fcntl
import os
import secrets
import time
from contextlib import contextmanager, suppress
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.errors import UsageError
from ycsbpy.experiment.legacy import legacy_settings_checksums
from ycsbpy.experiment.plan import SweepRun
from ycsbpy.jobs.job_files import input_files, measurement_output_files
from ycsbpy.report.document import read_document
from ycsbpy.report.files import check_writable
from ycsbpy.report.run_extract import TURNS_ENTRY
from ycsbpy.report.storage.overwrite_checks import (
    SWEEP_STATE_FILE_LABEL,
    attach_description_to_paths,
    check_no_overwrites,
)
from ycsbpy.report.sweep.state import CSV_FILE, FUNCTIONS_FILE, HTML_REPORT_FILE, STATE_FILE, PlannedVariant, SweepState
from ycsbpy.report.sweep.turn_totals import TurnTotals
from ycsbpy.scenario.builtin_identity import CHECKSUM_PROPERTY
from ycsbpy.scenario.config import upgrade_legacy_settings
from ycsbpy.tables.lifecycle.factory import make_data_lifecycle
from ycsbpy.tables.metadata.manifest import Manifest, is_set_by_user
from ycsbpy.wording import format_command, format_count

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ycsbpy.experiment.plan import SweepCase, SweepPlan
    from ycsbpy.report.document import Document

_MAX_VALUES_SHOWN = 3
_MAX_VALUE_CHARS = 40


class SweepFolder:
    """A sweep's output folder, with its saved state and remaining runs. Nothing is written before ``save``.

    ``plan`` is the plan to follow, which has the sides of the saved runs. ``saved_runs`` are those that ``--resume``
    takes from the folder, and ``remaining_runs`` the others.
    """

    def __init__(self, path: Path, plan: SweepPlan, junit_file: str | None = None) -> None:
        """Read any saved progress from the output folder, and determine which benchmark runs remain.

        Raises ``UsageError`` if the folder has runs and the sweep does not resume, if those used different settings, or
        if an output path collides with an input or another output.
        """
        self.path = path
        _check_no_file_collisions(path, plan, junit_file)
        with _translate_os_errors(path):
            files = {file.name for file in path.iterdir()} if path.exists() else set()
        self.state = state = SweepState.read(path) if STATE_FILE in files else SweepState(secrets.randbits(32))
        saved_reports, advice = sorted(files.intersection(state.checksums)), _how_to_restart_sweep(state, plan)
        if saved_reports and not plan.options.resume:
            raise UsageError(
                f"{printable(str(path))}: has {format_count(len(saved_reports), 'run')} of an earlier sweep; "
                f"to use them, add --resume, and to measure anew, {advice}"
            )
        self.plan = plan = plan.with_saved_sides(state.side_setting) if saved_reports else plan
        case_checksums = {case: plan.hash_case_settings(case) for case in plan.cases}
        checksums = {run.report_file_name: case_checksums[run.case] for run in plan.runs}
        legacy = {case: legacy_settings_checksums(plan, case) for case in plan.cases}
        for run in plan.runs:
            if state.checksums.get(run.report_file_name) in legacy[run.case]:
                state.checksums[run.report_file_name] = checksums[run.report_file_name]
        self.has_same_variants = state.checksums.items() <= checksums.items()
        """Whether the current plan includes every run that was ever planned in this folder."""
        if saved_reports:
            before, now = (
                ", ".join(each) or "nothing" for each in (state.variants[0].values, plan.cases[0].redacted_settings)
            )
            if before != now:
                raise _settings_changed_error(
                    path / saved_reports[0], f"--vary was {printable(before)} and is {printable(now)} now", advice
                )
        for run in plan.runs:
            if (
                run.report_file_name in files
                and (stored := state.checksums.get(run.report_file_name, "")) != checksums[run.report_file_name]
            ):
                raise _settings_changed_error(
                    path / run.report_file_name,
                    _describe_changed_settings(path / run.report_file_name, stored, run.case, plan),
                    advice,
                )
        if STATE_FILE not in files and (found := sorted(files & {CSV_FILE, HTML_REPORT_FILE})):
            raise _settings_changed_error(path / found[0], f"the folder has no {STATE_FILE}", advice)
        numbers = range(1, plan.options.repeat + 1)
        state.variants = tuple(
            PlannedVariant(case.redacted_settings, tuple(SweepRun(case, n).report_file_name for n in numbers))
            for case in plan.cases
        )
        state.checksums |= checksums
        state.failures = {}
        state.without_scans = plan.without_scans
        state.is_interleaved = plan.options.interleave
        state.fail_on = tuple(map(str, plan.options.gate.conditions))
        state.fail_inconclusive = plan.options.gate.fail_inconclusive
        self.remaining_runs = [run for run in plan.runs if run.report_file_name not in files]
        if plan.options.interleave:  # half a pair is worth nothing
            blocks = {run.block for run in self.remaining_runs}
            self.remaining_runs = [run for run in plan.runs if run.block in blocks]
        state.side_setting = plan.side_setting
        remaining = set(self.remaining_runs)
        self.saved_runs = [run for run in plan.runs if run not in remaining]

    def skip_for_lack_of_scans(self, case: SweepCase) -> None:
        """Take a variant out of the suite. Whether a binding of go-ycsb can scan shows only when it runs."""
        self.state.variants = tuple(each for each in self.state.variants if each.values != case.redacted_settings)
        self.state.without_scans += (case.database,)

    def has_variant(self, case: SweepCase) -> bool:
        return any(variant.values == case.redacted_settings for variant in self.state.variants)

    def save(self) -> None:
        """Write the sweep's state file. Raises ``RunError``."""
        self.state.write(self.path)


def new_folder_name() -> Path:
    """Return the default folder. Its end tells apart the sweeps that start in the same second."""
    return Path(f"sweep-{time.strftime('%Y%m%d-%H%M%S')}-{secrets.token_hex(2)}")


def check_resume_has_folder(out: str | Path | None, *, resume: bool) -> None:
    """Raise ``UsageError`` if a sweep is to be resumed, but the user has not said which."""
    if resume and out is None:
        raise UsageError("--resume: name the folder of the earlier sweep with --out")


def _how_to_restart_sweep(state: SweepState, plan: SweepPlan) -> str:
    """Return advice on how to restart a parameter sweep from scratch.

    If the workload hard-codes its table names, the advice includes dropping the leftover tables first.
    """
    if not state.tables or not any(make_data_lifecycle(case.config).tables_listed_in_script for case in plan.cases):
        return "write another --out"
    flags = " and with ".join(format_command("--table", state.table_name(table)) for table in state.tables.values())
    return f"run ycsbpy drop with this database and scenario and with {flags}, and then write another --out"


def _settings_changed_error(file: Path, difference: str, advice: str) -> UsageError:
    which = f" ({difference})" if difference else ""
    return UsageError(f"{printable(str(file))}: is a result of other settings{which}; {advice}")


def _check_no_file_collisions(path: Path, plan: SweepPlan, junit_file: str | None) -> None:
    inputs = list(dict.fromkeys(file for case in plan.cases for file in input_files(case.config)))
    names = [CSV_FILE, *(run.report_file_name for run in plan.runs)]  # the state says whether these are the sweep's
    others = [HTML_REPORT_FILE]
    if plan.options.functions:
        others += [FUNCTIONS_FILE, *{run.recording_file_name for run in plan.runs}]
    outputs = [
        *attach_description_to_paths(SWEEP_STATE_FILE_LABEL, path / STATE_FILE),
        *attach_description_to_paths("a result of the sweep", *(path / name for name in names)),
        *attach_description_to_paths("a result of the sweep", *(path / name for name in others), is_typed=False),
        *attach_description_to_paths("the JUnit file", junit_file),
    ]
    for measurements in dict.fromkeys(tuple(measurement_output_files(case.job)) for case in plan.cases):
        check_no_overwrites(inputs, [*outputs, *measurements])


@contextmanager
def lock_folder(path: Path) -> Iterator[None]:
    """Create the folder and lock it against other sweeps. Raises ``UsageError``."""
    with _translate_os_errors(path):
        is_new = not path.exists()
        path.mkdir(parents=True, exist_ok=True)
        check_writable(str(path / STATE_FILE))
        descriptor = os.open(path, os.O_RDONLY)
    try:
        with suppress(OSError):  # not every network file system has locks
            try:
                fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                raise UsageError(f"{printable(str(path))}: another sweep is using this folder") from None
        yield
    finally:
        os.close(descriptor)
        if is_new:
            with suppress(OSError):  # the folder is empty only if the sweep did not start
                path.rmdir()


@contextmanager
def _translate_os_errors(path: Path) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        raise UsageError(f"{printable(str(path))}: cannot be the folder of a sweep: {error.strerror}") from error


def _describe_changed_settings(report: Path, checksum: str, case: SweepCase, plan: SweepPlan) -> str:
    """Describe how the current settings differ from those in a saved report: ``fieldlength was 100 and is 10 now``.

    ``checksum`` is the checksum of the earlier settings, from ``sweep.json``. Return an empty string if the report is
    unreadable or shows no difference.
    """
    try:
        document = read_document(str(report))
    except UsageError:
        return ""
    before, now = upgrade_legacy_settings(document.everything), case.config.everything()
    if document.database != case.database:
        return _format_setting_change("the database", document.database, case.database)
    if change := _describe_changed_mode(document, plan):
        return change
    if before.get("workload") != now["workload"]:
        return _format_setting_change("workload", before.get("workload", ""), now["workload"])
    if before.get(CHECKSUM_PROPERTY) != now.get(CHECKSUM_PROPERTY):
        return "the scenario's file has changed"
    return _describe_changed_properties(document, checksum, case, plan)


def _describe_changed_mode(document: Document, plan: SweepPlan) -> str:
    totals = None
    with suppress(ValueError):
        totals = TurnTotals.read(document)
    modes = {
        "--interleave": (TURNS_ENTRY in document.environment, plan.options.interleave),
        "--functions": (bool(totals and totals.samples), plan.options.functions),
        "--capacity": (document.command == "capacity", plan.options.capacity),
    }
    for flag, (was_set, is_set) in modes.items():
        if was_set != is_set:
            return f"it was made {'with' if was_set else 'without'} {flag}"
    if totals and totals.has_cut_turns:
        return "version 0.12.0 made it, whose turns did not wait for their responses"
    return ""


def _describe_changed_properties(document: Document, checksum: str, case: SweepCase, plan: SweepPlan) -> str:
    before, now = upgrade_legacy_settings(document.everything), case.config.everything()
    names = dict.fromkeys([*case.non_default_settings, *document.config, "operationcount"])
    differing = [name for name in names if before.get(name, "") != now.get(name, "")]
    if before.get("label") == case.name and not now["label"]:
        differing = [name for name in differing if name != "label"]
    doubtful = [name for name in differing if _may_be_set_by_sweep(name, document, case)]
    certain = [name for name in differing if name not in doubtful]
    for name in doubtful:
        with suppress(UsageError):
            earlier = replace(case, config=case.config.with_value(name, before.get(name, ""), "its report"))
            if plan.hash_case_settings(earlier) == checksum:
                certain = [name]
    if certain:
        texts = [
            _format_setting_change(name, before.get(name, ""), now.get(name, ""))
            for name in certain[:_MAX_VALUES_SHOWN]
        ]
        if rest := certain[_MAX_VALUES_SHOWN:]:
            texts.append(f"also {printable(', '.join(rest))}")
        return "; ".join(texts)
    if case.hashes_of_secret_settings:  # reports do not record secrets or these flags
        doubtful.append("a varied secret")
    if plan.options.server:
        doubtful.append("--server")
    if plan.options.capacity:
        doubtful += ["--minutes", "--max-rate"]
    return f"{' or '.join(doubtful)} has changed" if doubtful else ""


def _may_be_set_by_sweep(name: str, document: Document, case: SweepCase) -> bool:
    """Return whether ycsbpy may have filled in this setting automatically. If so, a changed value need not come from
    the user."""
    if name == "table":
        return document.everything.get(name, "").startswith("sweep_")
    if name in ("tikv.pd", "native.threads", "seed"):
        return not case.config.value(name)
    manifest = Manifest.from_config(case.config)
    return name in {*manifest.properties, *manifest.properties_for_load_phase} and not is_set_by_user(case.config, name)


def _format_setting_change(name: str, before: str, now: str) -> str:
    before, now = (printable(text, _MAX_VALUE_CHARS) or "unset" for text in (before, now))
    return f"{printable(name)} was {before} and is {now} now"
