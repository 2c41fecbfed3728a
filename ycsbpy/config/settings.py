"""Typed settings for each part of the program, built from a ``Config`` and checked for contradictions.

The values in a ``Config`` are valid individually. Here, combinations are checked. Errors name all properties involved
and where each was set. Warnings are for combinations that work but are probably not intended.
"""

import re
import time
from dataclasses import dataclass, fields
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal

from ycsbpy._native.workload import INTEGRITY_HEADER_BYTES
from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.config.config import Rank, is_endless
from ycsbpy.config.length_histogram import LengthHistogram, read_length_histogram
from ycsbpy.config.no_effect_warnings import no_effect_warning
from ycsbpy.config.origins import Origin
from ycsbpy.config.shard import UNSHARDED, Shard, parse_start_time_ns
from ycsbpy.config.stages import RateRamp, parse_stages
from ycsbpy.config.tls import TlsFiles, find_tls_file_error
from ycsbpy.config.values import AllowedErrors, Latency, format_value, printable
from ycsbpy.errors import PropertyError, UsageError

if TYPE_CHECKING:
    from ycsbpy.config.config import Config

Command = Literal["load", "run"]

PROPORTION_PROPERTIES = (
    "readproportion",
    "updateproportion",
    "insertproportion",
    "scanproportion",
    "readmodifywriteproportion",
    "deleteproportion",
)
"""The properties that define the operation mix, in the order of ``OpKind``."""

YCSB_ZIPFIAN_EXPONENT = 0.99
MAX_KEY_BYTES = 8192
"""TiKV's default ``storage.max-key-size``."""
MAX_ROW_BYTES = 64 * 2**20
"""The maximum record size: eight times TiKV's default limit."""
MAX_BATCH_BYTES = 256 * 2**20
_MAX_KEY_DIGITS = 19  # of 2^63, the largest hash; record numbers are smaller
_MAX_START_DELAY_DAYS = 30
_MIN_TARGET_RATE = 0.001  # operations per second
_ADD_RECORDCOUNT = "write -p recordcount=N"
_MINIMUM_ABOVE_MAXIMUM = "the minimum is above the maximum; lower the first, or raise the second"
_HOST_PORT_PATTERN = re.compile(r"(?P<host>\[[0-9A-Fa-f:.]+\]|[A-Za-z0-9._-]+):(?P<port>[0-9]{1,5})")


@dataclass(frozen=True, slots=True)
class WorkloadSettings:
    """The settings of YCSB's core workload.

    Most fields hold the property of the same name, with ``_`` for a dot. Others are derived from properties:

    - ``proportions``: the weight of each operation type, in the order of ``OpKind``.
    - ``fieldlengths``: the histogram of value lengths, if ``fieldlengthdistribution=histogram``.
    - ``shard``, ``shards``: this load generator's index in a distributed run, and the number of generators.
    """

    table: str
    recordcount: int
    insertstart: int
    insertcount: int
    operationcount: int
    proportions: tuple[float, ...]
    requestdistribution: str
    hotspotdatafraction: float
    hotspotopnfraction: float
    exponential_percentile: float
    exponential_frac: float
    minscanlength: int
    maxscanlength: int
    scanlengthdistribution: str
    fieldnames: tuple[str, ...]
    minfieldlength: int
    fieldlength: int
    fieldlengthdistribution: str
    fieldlengths: LengthHistogram | None
    readallfields: bool
    readallfieldsbyname: bool
    writeallfields: bool
    dataintegrity: bool
    strict: bool = False
    """Whether ``dataintegrity=strict`` is set.

    In this mode, each write replaces the whole record, and its values contain an ID of the write. A later check can
    then tell which write a stored record came from.
    """
    compressibility: float = 0.0
    keyprefix: str = "user"
    zeropadding: int = 1
    insertorder: str = "hashed"
    shard: int = 0
    shards: int = 1
    batchsize: int = 1
    go_ycsb_values: bool = False
    """Whether ``dataintegrity`` generates the same field values as go-ycsb."""
    warnings: tuple[str, ...] = ()
    zipfian_exponent: float = YCSB_ZIPFIAN_EXPONENT
    absentreadfraction: float = 0.0
    blindupdates: bool = False
    minkeylength: int = 0
    maxkeylength: int = 0
    keylengthdistribution: str = "uniform"
    has_mix: bool = True
    """Whether any operation proportion is above 0. They may all be 0 for a load, but not for a run."""
    original: str = ""
    """The tool whose generators are reproduced: ``ycsb``, ``go-ycsb``, or none."""
    zipfian_slots: int = 0
    """Over how many record numbers ``zipfian`` scatters the popular ones; 0 to derive it from the other settings."""

    @classmethod
    def from_config(cls, config: Config) -> WorkloadSettings:
        """Read and check the settings, and read the histogram file if one is set. Raises ``PropertyError``."""
        recordcount, insertstart, insertcount = _record_count_and_insert_range(config)
        _check_scan_lengths(config)
        _check_exponential_distribution(config)
        _check_dataintegrity_settings(config)
        _check_key_length(config)
        fieldlengths = _read_field_length_histogram(config)
        longest = config.integer("fieldlength") if fieldlengths is None else fieldlengths.max_length
        _check_row_size(config, longest)
        warnings = _zipfian_exponent_warnings(config)
        shard = _parse_shard_property(config)
        prefix = config.text("fieldnameprefix")
        strict = config.text("dataintegrity") == "strict"
        computed: dict[str, Any] = {
            "recordcount": recordcount,
            "insertstart": insertstart,
            "insertcount": insertcount,
            "proportions": _operation_weights(config),
            "has_mix": any(config.number(name) for name in PROPORTION_PROPERTIES),
            "requestdistribution": _request_distribution(config),
            "fieldnames": tuple(f"{prefix}{number}" for number in range(config.integer("fieldcount"))),
            "fieldlengths": fieldlengths,
            "dataintegrity": config.text("dataintegrity") == "true",
            "strict": strict,
            "writeallfields": strict or config.boolean("writeallfields"),
            "compressibility": config.number("value.compressibility"),
            "insertorder": _effective_insert_order(config),
            "minkeylength": _min_key_length(config),
            "shard": shard.index,
            "shards": shard.count,
            "batchsize": config.integer("batch.size"),
            "go_ycsb_values": config.text("dataintegrity") == "true" and config.text("profile") == "go-ycsb",
            "warnings": tuple(warnings),
            "original": "",
            "zipfian_slots": 0,
        }
        for field in fields(cls):
            if field.name not in computed:
                computed[field.name] = config.value(field.name.replace("_", "."))
        return cls(**computed)

    @property
    def largest_record(self) -> int:
        """The maximum total size of a record's field values, in bytes."""
        return len(self.fieldnames) * (self.fieldlength if self.fieldlengths is None else self.fieldlengths.max_length)

    def source_arguments(self) -> dict[str, Any]:
        """Return these settings as keyword arguments for the native operation generator, ``OperationSource``, without a
        seed."""
        others = ("table", "fieldlengths", "strict", "go_ycsb_values", "warnings", "has_mix")
        arguments = {field.name: getattr(self, field.name) for field in fields(self) if field.name not in others}
        lengths = self.fieldlengths
        arguments["fieldlengthhistogram"] = () if lengths is None else lengths.counts
        arguments["fieldlengthblocksize"] = 1 if lengths is None else lengths.bucket_width_bytes
        if self.go_ycsb_values:
            arguments["go_ycsb_values"] = True
        return arguments


@dataclass(frozen=True, slots=True)
class RunSettings:
    """The concurrency, rate and limits of a load or run. Times are in seconds; None means unlimited or unset.

    A setting keeps its name in ``PhasePlan`` and in the native engine.

    - ``time_limit_s``: the maximum duration.
    - ``max_retries``, ``retry_interval_s``: how often a failed insert is retried, and after what delay.
    - ``arrivals``: whether operations start at fixed intervals (``uniform``) or at random (``poisson``).
    - ``catch_up``: whether overdue operations are sent at once (``burst``), at twice the rate (``paced``) or dropped
      (``none``).
    - ``warnings``: messages for the user about questionable settings.
    """

    clients: int
    max_operations: int | None
    """The total number of operations to perform: the number of records to insert in a load, or ``operationcount`` in a
    run."""
    target_rate: float | None
    """The target rate of all clients together, in operations per second; None if unlimited or set by ``stages``."""
    time_limit_s: float | None
    warmup_seconds: float
    """The warm-up duration; 0 for none, and always 0 for a load."""
    allowed_errors: AllowedErrors
    report_interval_s: float
    """Time between status lines; 0 for none."""
    shown_latency: Latency
    """The kind of latency that result tables show. Without a target rate, it is always ``OP``, the service time."""
    seed: int | None
    """The seed for generating operations; None to choose one at random."""
    batch_size: int = 1
    """Records per operation."""
    shard: Shard = UNSHARDED
    """This load generator's part of a distributed run. The other settings describe the whole run."""
    start_at_ns: int | None = None
    """The start time of the first phase, in nanoseconds since 1970; None to start immediately."""
    max_retries: int = 0
    retry_interval_s: float = 3.0
    insert_from_found: bool = True
    """Whether the inserts of a run start after the existing records, rather than at ``recordcount``."""
    pre_split: int = 1
    """The number of Regions to pre-split the table into before a load; 0 to derive it from the data size."""
    give_up_after_s: float = 60.0
    """How long a load or run continues without any successful operation before it aborts; 0 for no limit."""
    stages: tuple[RateRamp, ...] = ()
    """The stages that ramp the target rate; empty for a constant rate."""
    arrivals: str = "uniform"
    catch_up: str = "burst"
    slo_abort_after_s: float = 0.0
    """How long an SLO may be missed before the run aborts; 0 to never abort."""
    warnings: tuple[str, ...] = ()
    command: Command = "run"
    label: str = ""

    @classmethod
    def from_config(cls, config: Config, command: Command, *, paced: bool = False) -> RunSettings:
        """Read and check the settings for `command`.

        ``paced`` means that the caller will supply a target rate later. Raises ``PropertyError`` for invalid settings,
        including a load of zero records, or a run with neither an operation count nor a duration.
        """
        stages, warnings = _read_rate_stages(config, command)
        operations = (
            _record_count_to_load(config) if command == "load" else _operation_count_to_run(config, staged=bool(stages))
        )
        target = config.number("target")
        if 0 < target < _MIN_TARGET_RATE:
            raise config.error(
                "target", f"{format_value(target)} is too small; the minimum is {_MIN_TARGET_RATE} per second"
            )
        paced = paced or bool(target or stages)
        latency, latency_warnings = _choose_latency_to_show(config, paced=paced)
        warnings += [*latency_warnings, *_ineffective_setting_warnings(config, paced=paced)]
        if command == "run":
            _check_operation_mix(config)
            warnings += [*_proportion_sum_warnings(config), *_zero_duration_warnings(config, operations)]
            _reject_batched_scans(config)
            _check_allowmisses(config)
        catch_up = config.text("catchup")
        if command == "load" and paced and catch_up == "none":  # dropped records would be missing from the table
            catch_up, reason = "paced", "a load drops no records, but sends late ones at twice the target rate"
            warnings.append(no_effect_warning("catchup", reason, f"{format_setting(config, 'catchup')}: {reason}"))
        return cls(
            command=command,
            label=config.text("label"),
            clients=config.integer("threadcount"),
            max_operations=operations,
            target_rate=target or None,
            time_limit_s=config.number("maxexecutiontime") or None,
            warmup_seconds=config.number("warmuptime") if command == "run" else 0.0,
            allowed_errors=config.allowed_errors(),
            report_interval_s=_status_interval_seconds(config),
            shown_latency=latency,
            seed=config.optional_integer("seed"),
            batch_size=config.integer("batch.size"),
            shard=_parse_shard_property(config),
            start_at_ns=_start_at_ns(config),
            max_retries=config.integer("core_workload_insertion_retry_limit"),
            retry_interval_s=config.number("core_workload_insertion_retry_interval"),
            insert_from_found=config.text("insertfrom") == "found",
            pre_split=config.integer("presplit"),
            give_up_after_s=config.number("giveupafter"),
            stages=stages,
            arrivals=config.text("arrivals"),
            catch_up=catch_up,
            slo_abort_after_s=config.number("slo.abort"),
            warnings=tuple(warnings),
        )


@dataclass(frozen=True, slots=True)
class TikvSettings:
    """The settings for connecting to TiKV. Most fields hold the ``tikv.*`` property of the same name.

    - ``pd``: PD's addresses; empty if none is set.
    - ``type``: the TiKV API to use, ``raw`` or ``txn``.
    - ``conncount``: the number of connections per store.
    - ``ca``, ``cert``, ``key``: the CA certificate, client certificate and private key files; None without TLS.
    - ``cf``: the column family.
    - ``one_pc``: whether transactions may use one-phase commit.
    - ``txn_timestamps``: how many timestamps (1 or 2) a transaction fetches from PD for a one-phase or async commit.
    """

    pd: tuple[str, ...]
    driver: str
    type: str
    apiversion: str
    conncount: int
    timeout_seconds: float
    """The timeout of one operation, including retries."""
    ca: Path | None = None
    cert: Path | None = None
    key: Path | None = None
    batchsize: int = 128
    native_threads: int = 0
    ttl: int = 0
    """Seconds until written data expire; 0 for never."""
    cf: str = "default"
    keyspace: str = "DEFAULT"
    """The name of the keyspace, for API V2."""
    async_commit: bool = True
    one_pc: bool = True
    pessimistic: bool = False
    txn_retries: int = 0
    txn_timestamps: int = 1
    replica_read: str = "leader"
    chooses_connections: bool = False
    """Whether the native driver chooses the number of connections itself, instead of opening ``conncount``."""

    @property
    def tls_files(self) -> TlsFiles | None:
        """The certificate files; None without TLS."""
        return None if self.ca is None else TlsFiles(self.ca, self.cert, self.key)

    @classmethod
    def from_config(cls, config: Config) -> TikvSettings:
        """Read and check the settings for TiKV drivers. Raises ``PropertyError``, also for missing or invalid
        certificate files."""
        ca, cert, key = (_require_readable_file(config, name) for name in ("tikv.ca", "tikv.cert", "tikv.key"))
        if (cert is None) != (key is None):
            missing = "tikv.cert" if cert is None else "tikv.key"
            raise conflicting_properties_error(
                config, f"a client certificate and its key go together; set {missing} too", "tikv.cert", "tikv.key"
            )
        if cert is not None and ca is None:
            raise conflicting_properties_error(
                config, "a client certificate needs TLS; set tikv.ca too", "tikv.cert", "tikv.ca"
            )
        if ca is not None and (problem := find_tls_file_error(ca, cert, key)) is not None:
            which_file, reason = problem
            raise config.error(f"tikv.{which_file}", printable(reason))
        _check_txn_settings(config)
        return cls(
            pd=tuple(_parse_pd_endpoint(config, text) for text in config.items("tikv.pd")),
            driver=config.text("tikv.driver"),
            type=config.text("tikv.type"),
            apiversion=config.text("tikv.apiversion"),
            conncount=config.integer("tikv.conncount") or 1,
            chooses_connections=not config.integer("tikv.conncount"),
            timeout_seconds=config.number("tikv.timeout"),
            ca=ca,
            cert=cert,
            key=key,
            batchsize=config.integer("tikv.batchsize"),
            native_threads=config.integer("native.threads"),
            ttl=config.integer("tikv.ttl"),
            cf=config.text("tikv.cf"),
            keyspace=config.text("tikv.keyspace"),
            async_commit=config.boolean("tikv.async_commit"),
            one_pc=config.boolean("tikv.one_pc"),
            pessimistic=config.boolean("tikv.pessimistic"),
            txn_retries=config.integer("txn.retries"),
            txn_timestamps=config.integer("txn.timestamps"),
            replica_read=config.text("tikv.replica_read"),
        )


def _check_txn_settings(config: Config) -> None:
    if config.text("tikv.type") != "txn":
        for name in ("tikv.pessimistic", "txn.retries"):
            if config.value(name):
                error = conflicting_properties_error(config, "only transactions have this; write tikv.type=txn", name)
                raise add_property_names_to_error(("tikv.type",), error)
        return
    if config.text("tikv.cf") != "default":
        raise conflicting_properties_error(
            config, "transactions cannot select a column family; leave one of them out", "tikv.cf", "tikv.type"
        )
    if config.integer("tikv.ttl"):
        raise conflicting_properties_error(
            config, "transactional data cannot expire; leave one of them out", "tikv.ttl", "tikv.type"
        )
    if config.text("tikv.apiversion") == "V1TTL":
        raise conflicting_properties_error(
            config,
            "such a cluster refuses transactions; use raw data, or another cluster",
            "tikv.apiversion",
            "tikv.type",
        )


def _effective_insert_order(config: Config) -> str:
    """Return the ``insertorder`` for the key generator. With ``profile=go-ycsb``, "hashed" becomes "hashed-big-endian".

    go-ycsb hashes a record number's bytes in big-endian order, and Java YCSB in little-endian order.
    """
    order = config.text("insertorder")
    return "hashed-big-endian" if order == "hashed" and config.text("profile") == "go-ycsb" else order


def _request_distribution(config: Config) -> str:
    """Return the name of the distribution from which the operation generator picks keys.

    This is normally ``requestdistribution``. YCSB's approximate ``zipfian`` is replaced by ``zipfian-exact`` if the
    user set ``profile=exact`` or changed ``zipfian.exponent``.
    """
    distribution = config.text("requestdistribution")
    is_exact = config.text("profile") == "exact" or config.number("zipfian.exponent") != YCSB_ZIPFIAN_EXPONENT
    return "zipfian-exact" if distribution == "zipfian" and is_exact else distribution


def _zipfian_exponent_warnings(config: Config) -> list[str]:
    uses_exponent = _request_distribution(config) in ("zipfian-exact", "latest")
    if uses_exponent or config.number("zipfian.exponent") == YCSB_ZIPFIAN_EXPONENT:
        return []
    exponent = format_setting(config, "zipfian.exponent")
    text = f"{exponent} has no effect with {format_setting(config, 'requestdistribution')}"
    return [no_effect_warning("zipfian.exponent", "it needs another requestdistribution", text)]


def conflicting_properties_error(config: Config, reason: str, *names: str, flag: str = "") -> PropertyError:
    """Create the error for settings that contradict each other, or the database.

    The message begins with ``flag``, which is no property, and with each of ``names`` that has a value, as the user
    wrote it. So ``reason`` should not name them again, but say what to do. The error's ``name`` is the property that
    was set with the highest precedence; for example, a command-line flag outranks a file.
    """
    blamed = max(names, key=config.rank)
    shown = [format_setting(config, name) for name in names if config.was_set(name) or config.value(name)]
    *others, last = [flag, *shown] if flag else shown or names
    settings = f"{', '.join(others)} and {last}" if others else last
    return add_property_names_to_error(names, config.error(blamed, reason)._headed_by(settings))  # noqa: SLF001  ours


def add_property_names_to_error(names: tuple[str, ...], error: PropertyError) -> PropertyError:
    """Record in ``error`` that the properties ``names`` are also involved, and return the error.

    The message does not change. Code that catches the error uses the names to decide whether different values for those
    properties could fix it.
    """
    error._properties += names  # noqa: SLF001  ours
    return error


def format_setting(config: Config, name: str) -> str:
    """Return a setting as the user wrote it: ``--threads 8``, ``-p threadcount=8`` or ``threadcount=8 (file:3)``."""
    return config._format_setting(name)  # noqa: SLF001  ours


def _record_count_and_insert_range(config: Config) -> tuple[int, int, int]:
    """Return ``(recordcount, insertstart, insertcount)``, after checking that the insert range lies within the table.

    Zero counts are accepted here, because not every command needs records.
    """
    recordcount, insertstart = config._total_records_to_load(), config.integer("insertstart")  # noqa: SLF001  ours
    insertcount = config.optional_integer("insertcount")
    if recordcount == 0 and insertstart:
        start = format_setting(config, "insertstart")
        raise _missing_count_error(config, "recordcount", f"{start} needs the number of records", _ADD_RECORDCOUNT)
    if insertstart > recordcount:
        raise conflicting_properties_error(
            config,
            "the first record is after the last; start earlier, or raise the number of records",
            "insertstart",
            "recordcount",
        )
    if insertcount is None:
        insertcount = recordcount - insertstart
    if insertstart + insertcount > recordcount:
        reason = f"the range ends after the last record; shorten it, or raise the total to {insertstart + insertcount}"
        raise conflicting_properties_error(config, reason, "insertcount", "insertstart", "recordcount")
    return recordcount, insertstart, insertcount


def _record_count_to_load(config: Config) -> int:
    recordcount, _, insertcount = _record_count_and_insert_range(config)
    if recordcount == 0:
        raise _missing_count_error(config, "recordcount", "there is nothing to load", _ADD_RECORDCOUNT)
    if insertcount == 0:
        raise conflicting_properties_error(
            config,
            "no record is left to load; choose a range with at least one",
            "insertcount",
            "insertstart",
            "recordcount",
        )
    return insertcount


def _read_rate_stages(config: Config, command: Command) -> tuple[tuple[RateRamp, ...], list[str]]:
    """Parse the ``stages`` property. Return the stages and any warnings."""
    texts = config.items("stages")
    if not texts or (command == "load" and config.origin("stages") is Origin.SCENARIO):
        return (), []
    if command == "load":
        return (), [f"{format_setting(config, 'stages')} has no effect on a load; --target limits its rate"]
    if config.number("target"):
        raise conflicting_properties_error(
            config, "both set the target rate; leave one of them out", "stages", "target"
        )
    try:
        stages = parse_stages(texts)
    except ValueError as error:
        raise config.error("stages", str(error)) from None
    given = config.rank("operationcount") >= config.rank("stages") and config.integer("operationcount")
    if given and config.origin("operationcount") is not Origin.SCENARIO:
        reason = "the stages define the duration of the run"
        return stages, [no_effect_warning("operationcount", reason, f"operationcount is not used: {reason}")]
    return stages, []


def _operation_count_to_run(config: Config, *, staged: bool) -> int | None:
    """Return the number of operations to run, or None if only a duration or stages limit the run."""
    recordcount, _, insertcount = _record_count_and_insert_range(config)
    needs_records = any(config.number(name) > 0 for name in PROPORTION_PROPERTIES if name != "insertproportion")
    if needs_records and recordcount == 0:
        raise _missing_count_error(config, "recordcount", "a run needs the number of loaded records", _ADD_RECORDCOUNT)
    if needs_records and insertcount == 0:
        raise conflicting_properties_error(
            config,
            "there are no records to read; choose a range with at least one",
            "insertcount",
            "insertstart",
            "recordcount",
        )
    is_timed = config.number("maxexecutiontime") > 0 or is_endless(config)
    by_flag = config.rank("maxexecutiontime") is Rank.FLAG and config.rank("operationcount") <= Rank.FILE
    only_time = is_timed and (by_flag or config.is_example("operationcount"))
    count = 0 if staged or only_time else config.integer("operationcount")
    if not staged and count == 0 and not is_timed:
        advice = "add --duration 1m or -p operationcount=N"
        raise _missing_count_error(config, "operationcount", "a run needs an end", advice)
    return count or None


def _missing_count_error(config: Config, name: str, reason: str, advice: str) -> PropertyError:
    """Build the error for a count of 0. If the user has named no workload, that is the likely mistake."""
    has_workload = config.was_set("workload") or any(map(config.was_set, PROPORTION_PROPERTIES))
    if not has_workload and not config.was_set(name):
        advice = f"name a workload, such as -P workloada, or {advice}"
    if not config.was_set(name):
        reason = f"is not set, and {reason}"
    return config.error(name, f"{reason}; {advice}")


def _parse_shard_property(config: Config) -> Shard:
    if config.value("shard") is None:
        return UNSHARDED
    try:
        shard = Shard.parse(config.text("shard"))
    except ValueError as error:
        raise config.error("shard", printable(str(error))) from None
    if not shard.is_unsharded and config.value("seed") is None:
        reason = "all shards must use the same seed; give each of them the same --seed N"
        raise add_property_names_to_error(("seed",), config.error("shard", reason))
    if not shard.is_unsharded and config.number("deleteproportion") > 0:
        reason = "one shard would read the records that another has deleted; leave one of them out"
        raise conflicting_properties_error(config, reason, "shard", "deleteproportion")
    return shard


def _start_at_ns(config: Config) -> int | None:
    if config.value("startat") is None:
        return None
    text = config.text("startat")
    try:
        start_ns = parse_start_time_ns(text)
    except ValueError as error:
        raise config.error("startat", printable(str(error))) from None
    if start_ns - time.time_ns() > _MAX_START_DELAY_DAYS * 86_400 * NS_PER_SECOND:
        raise config.error("startat", f"{text} is more than {_MAX_START_DELAY_DAYS} days ahead; numbers are in seconds")
    return start_ns


def _operation_weights(config: Config) -> tuple[float, ...]:
    """Return the weights of the operation mix.

    A load may set all weights to 0, because it ignores them. A read-only mix is then returned as a placeholder.
    """
    weights = tuple(config.number(name) for name in PROPORTION_PROPERTIES)
    return weights if any(weights) else (1.0, *weights[1:])


def _check_operation_mix(config: Config) -> None:
    if not any(config.number(name) > 0 for name in PROPORTION_PROPERTIES):
        raise conflicting_properties_error(
            config, "all proportions are 0, so there is nothing to do; raise one of them", *PROPORTION_PROPERTIES
        )


def _reject_batched_scans(config: Config) -> None:
    if config.integer("batch.size") > 1 and config.number("scanproportion") > 0:
        raise conflicting_properties_error(
            config, "scans cannot be sent in batches; use batches only for the load", "batch.size", "scanproportion"
        )


def allowed_misses(config: Config) -> AllowedErrors:
    """Return how many operations may find no record, unless every record is known to have been loaded."""
    return AllowedErrors(percent=1) if config.value("allowmisses") is None else config.allowed_errors("allowmisses")


def database_may_evict_records(config: Config) -> bool:
    """Return whether the database is treated as a cache that may evict data.

    This is the case if the user allows over 1% of operations to find no record (the property ``allowmisses``).
    """
    return (allowed_misses(config).percent or 0) > 1


def _check_allowmisses(config: Config) -> None:
    if database_may_evict_records(config) and config.text("dataintegrity") != "false":
        raise conflicting_properties_error(
            config,
            "a run that checks values counts each missing record as wrong data; leave one of them out",
            "allowmisses",
            "dataintegrity",
        )


def _check_scan_lengths(config: Config) -> None:
    if config.integer("minscanlength") > config.integer("maxscanlength"):
        raise conflicting_properties_error(config, _MINIMUM_ABOVE_MAXIMUM, "minscanlength", "maxscanlength")


def _check_exponential_distribution(config: Config) -> None:
    if config.text("requestdistribution") != "exponential":
        return
    percentile, frac = config.number("exponential.percentile"), config.number("exponential.frac")
    if not 0.001 <= percentile < 100:
        raise config.error("exponential.percentile", f"{format_value(percentile)} is not from 0.001 to less than 100")
    if frac < 0.000001:
        raise config.error("exponential.frac", f"{format_value(frac)} is too small; the minimum is 0.000001")


def _check_dataintegrity_settings(config: Config) -> None:
    kind = config.text("dataintegrity")
    if kind == "false":
        return
    if config.text("fieldlengthdistribution") != "constant":
        reason = "values can be checked only if all have the same length; leave one of them out"
        raise conflicting_properties_error(config, reason, "dataintegrity", "fieldlengthdistribution")
    if config.integer("tikv.ttl"):
        raise conflicting_properties_error(
            config, "records that expire would count as lost; leave one of them out", "dataintegrity", "tikv.ttl"
        )
    if kind == "strict":
        _validate_strict_mode_settings(config)
        return
    if config.number("value.compressibility"):
        raise conflicting_properties_error(
            config,
            "checked values cannot be compressible; leave one of them out",
            "dataintegrity",
            "value.compressibility",
        )
    for name in ("keyprefix", "fieldnameprefix"):
        if not config.text(name).isascii():
            raise conflicting_properties_error(
                config,
                "values can be checked only if keys and names are ASCII; choose another prefix",
                "dataintegrity",
                name,
            )


def _validate_strict_mode_settings(config: Config) -> None:
    if config.integer("fieldlength") < INTEGRITY_HEADER_BYTES:
        raise conflicting_properties_error(
            config,
            f"each value must hold the ID of its write; raise the length to {INTEGRITY_HEADER_BYTES}",
            "dataintegrity",
            "fieldlength",
        )
    if config.was_set("writeallfields") and not config.boolean("writeallfields"):
        raise conflicting_properties_error(
            config,
            "these checks need writes of whole records; leave one of them out",
            "dataintegrity",
            "writeallfields",
        )
    if config.number("deleteproportion") > 0:
        raise conflicting_properties_error(
            config, "these checks cannot follow deletes; leave one of them out", "dataintegrity", "deleteproportion"
        )


def _max_key_bytes(config: Config) -> int:
    """Return the length of the longest key that fits TiKV's size limit after encoding.

    API V2 adds a 4-byte keyspace prefix. Transactions encode every 8 bytes as 9, and add a terminator.
    """
    max_length = MAX_KEY_BYTES // 9 * 8 - 1 if config.text("tikv.type") == "txn" else MAX_KEY_BYTES
    return max_length - 4 if config.text("tikv.apiversion") == "V2" else max_length


def _check_key_length(config: Config) -> None:
    parts = {
        "table": len(config.text("table").encode()) + 1,  # and a colon
        "keyprefix": len(config.text("keyprefix").encode()),
        "zeropadding": max(config.integer("zeropadding"), _MAX_KEY_DIGITS),
    }
    if sum(parts.values()) > _max_key_bytes(config):
        longest = max(parts, key=lambda name: parts[name])
        reason = f"keys would have {sum(parts.values())} bytes, but the limit is {_max_key_bytes(config)}"
        error = config.error(longest, f"{reason} for the table's name, keyprefix and zeropadding together")
        raise add_property_names_to_error(tuple(parts), error)


def _min_key_length(config: Config) -> int:
    """Check ``minkeylength`` and ``maxkeylength``, and return the length of the shortest keys; 0 if neither is set."""
    name = "minkeylength" if config.integer("minkeylength") else "maxkeylength"
    min_length, max_length = config.integer(name), config.integer("maxkeylength")
    if min_length and not max_length:
        error = conflicting_properties_error(config, "keys need a maximum length too; set maxkeylength", name)
        raise add_property_names_to_error(("maxkeylength",), error)
    if min_length > max_length:
        raise conflicting_properties_error(config, _MINIMUM_ABOVE_MAXIMUM, "minkeylength", "maxkeylength")
    if len(config.text("table").encode()) + 1 + max_length > _max_key_bytes(config):
        raise config.error("maxkeylength", f"with the table's name, keys would exceed {_max_key_bytes(config)} bytes")
    last = max(0, config.integer("recordcount") - 1)
    digits = len(str(last)) if config.text("insertorder") == "ordered" else _MAX_KEY_DIGITS
    needed = len(config.text("keyprefix").encode()) + max(digits, config.integer("zeropadding"))
    if 0 < min_length < needed:
        hint = "raise it, or shorten them with keyprefix, zeropadding or insertorder=ordered"
        error = conflicting_properties_error(config, f"the prefix and the number take {needed} bytes; {hint}", name)
        raise add_property_names_to_error(("keyprefix", "zeropadding", "insertorder"), error)
    return min_length


def _read_field_length_histogram(config: Config) -> LengthHistogram | None:
    distribution = config.text("fieldlengthdistribution")
    if distribution in ("uniform", "zipfian") and config.integer("minfieldlength") > config.integer("fieldlength"):
        raise conflicting_properties_error(config, _MINIMUM_ABOVE_MAXIMUM, "minfieldlength", "fieldlength")
    if distribution != "histogram":
        return None
    try:
        return read_length_histogram(Path(config.text("fieldlengthhistogram")).expanduser())
    except (UsageError, RuntimeError) as error:
        raise config.error("fieldlengthhistogram", printable(str(error))) from error


def _check_row_size(config: Config, max_field_length: int) -> None:
    """Raise ``PropertyError`` if a record could exceed ``MAX_ROW_BYTES``, or a batch ``MAX_BATCH_BYTES``."""
    row = config.integer("fieldcount") * max_field_length
    if row > MAX_ROW_BYTES:
        size = f"records would have up to {row} bytes, but the limit is {MAX_ROW_BYTES}; lower one of them"
        histogram = config.text("fieldlengthdistribution") == "histogram"
        raise conflicting_properties_error(
            config, size, "fieldlengthhistogram" if histogram else "fieldlength", "fieldcount"
        )
    if (batch := row * config.integer("batch.size")) > MAX_BATCH_BYTES:
        size = f"a batch would have up to {batch} bytes, but the limit is {MAX_BATCH_BYTES}; lower one of them"
        raise conflicting_properties_error(config, size, "batch.size", "fieldlength", "fieldcount")


def _proportion_sum_warnings(config: Config) -> list[str]:
    fractions = {name: config.number(name) for name in PROPORTION_PROPERTIES}
    total = sum(fractions.values())
    if abs(total - 1) <= 1e-6:
        return []
    mix = ", ".join(
        f"{name.removesuffix('proportion')} {fraction / total:.1%}" for name, fraction in fractions.items() if fraction
    )
    by_default = [name for name in fractions if fractions[name] and not config.was_set(name)]
    hint = f" ({', '.join(format_setting(config, name) for name in by_default)})" if by_default else ""
    return [f"proportions sum to {total:.6g}{hint} and are scaled to 1: {mix}"]


def _zero_duration_warnings(config: Config, operations: int | None) -> list[str]:
    """Return a warning for ``--duration 0``, which sysbench users expect to run forever."""
    is_zero = config.rank("maxexecutiontime") is Rank.FLAG and config.value("maxexecutiontime") == 0
    if not is_zero or operations is None or config.rank("operationcount") > Rank.FILE:
        return []
    advice = "to run until Ctrl-C, write --duration inf"
    return [f"with a duration of 0, the run ends after the workload's operationcount of {operations:,}; {advice}"]


def _ineffective_setting_warnings(config: Config, *, paced: bool) -> list[str]:
    """Return warnings for properties that have no effect without a target rate or an SLO."""
    needs = {} if paced else dict.fromkeys(("arrivals", "catchup"), "a target rate (--target or --stages)")
    if not config.items("slo"):
        needs["slo.abort"] = "an SLO (--slo)"
    return [
        no_effect_warning(name, f"it needs {needed}", f"{format_setting(config, name)} has no effect without {needed}")
        for name, needed in needs.items()
        if not config.is_default(name) and config.origin(name) is not Origin.SCENARIO
    ]


def _choose_latency_to_show(config: Config, *, paced: bool) -> tuple[Latency, list[str]]:
    wanted = config.interval().latency or Latency.BOTH
    if paced:
        return wanted, []
    if wanted is Latency.INTENDED:
        where = config.origin("measurement.interval")
        return Latency.OP, [
            f"{where}: measurement.interval: intended latency needs a target rate; service time is shown instead"
        ]
    return Latency.OP, []


def _status_interval_seconds(config: Config) -> float:
    """Return the seconds between status lines, or 0 for none.

    The value comes from ``status.interval`` or go-ycsb's ``measurement.interval``. If both are set, their sources
    decide: for example, the command line overrides a file.
    """
    seconds = config.number("status.interval")
    other = config.interval().seconds
    if other is not None and config.rank("measurement.interval") >= config.rank("status.interval"):
        if config.rank("measurement.interval") == config.rank("status.interval") and other != seconds:
            raise conflicting_properties_error(
                config, "they set different intervals; leave one of them out", "measurement.interval", "status.interval"
            )
        seconds = other
    return seconds if config.boolean("status") else 0.0


def _parse_pd_endpoint(config: Config, text: str) -> str:
    address = text.removeprefix("http://").rstrip("/")
    if address.startswith("https://"):
        raise config.error("tikv.pd", f'"{printable(text)}" is not HOST:PORT; for TLS, also set tikv.ca')
    match = _HOST_PORT_PATTERN.fullmatch(address)
    if match is None or not 0 < int(match["port"]) < 65536:
        hint = f"; write {address}:2379" if re.fullmatch(r"[A-Za-z0-9._-]*[A-Za-z.][A-Za-z0-9._-]*", address) else ""
        raise config.error("tikv.pd", f'"{printable(text)}" is not HOST:PORT{hint}')
    return address


def _require_readable_file(config: Config, name: str) -> Path | None:
    text = config.text(name)
    if not text:
        return None
    path = Path(text)
    try:
        path = path.expanduser()
        with path.open("rb"):
            return path
    except (OSError, RuntimeError) as error:
        raise config.error(name, f"{printable(text)}: {getattr(error, 'strerror', None) or error}") from error
