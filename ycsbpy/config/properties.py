"""The table of all properties: name, type, default, choices, meaning, and the other tools that have the property.

The table drives parsing, validation and the command-line flags. After a change, run
``python -m ycsbpy.docgen.properties``, which generates the flags' table and the lists of properties from it.

A property has the same default as in YCSB and go-ycsb, provided that the two agree and their default is safe. Any other
default is explained in the property's ``differs`` field.

Some properties of other tools are not fully supported:

- An *ignored* property has no effect, and setting it prints a warning.
- A property with a ``Refusal`` rejects the values that are not implemented. Remove the ``Refusal`` when you add the
  feature.
"""

from __future__ import annotations

from types import MappingProxyType
from typing import TYPE_CHECKING

from ycsbpy.config.measurement_properties import MEASUREMENT_PROPERTIES
from ycsbpy.config.property_class import MAX_CLIENTS, Property, Refusal, Role, Section, Tool
from ycsbpy.config.rate_properties import RATE_PROPERTIES
from ycsbpy.config.tikv_properties import TIKV_PROPERTIES
from ycsbpy.config.values import MAX_DURATION_S, Kind
from ycsbpy.flag import Flag

if TYPE_CHECKING:
    from collections.abc import Mapping

MAX_RECORDS_OR_OPERATIONS = 2**60
"""The maximum number of records or operations. It is far below 2^64, so sums of counts cannot overflow."""
MAX_FIELD_BYTES = 2**30
"""The maximum length of a value in bytes."""

MAX_PRE_SPLIT_REGIONS = 10_000
"""The maximum number of Regions into which a load splits its table."""

_TOOLS_GO_YCSB, _TOOLS_JAVA_YCSB, _TOOLS_BOTH_YCSBS = (Tool.GO,), (Tool.JAVA,), (Tool.GO, Tool.JAVA)
_RECORDS_DOC_SECTION, _OPERATIONS_DOC_SECTION, _RUN_DOC_SECTION = Section.RECORDS, Section.OPERATIONS, Section.RUN
_IGNORED_PROPERTIES_DOC_SECTION = Section.PEERS
_UNSUPPORTED_JAVA_WORKLOADS = tuple(
    f"site.ycsb.workloads.{name}" for name in ("ConstantOccupancyWorkload", "RestWorkload", "TimeSeriesWorkload")
)


def _define_count_property(
    name: str,
    default: str | None,
    meaning: str,
    section: Section,
    *,
    example: str = "",
    unset: str = "",
    differs: str = "",
    affects_result: bool = True,
    role: Role | None = None,
) -> Property:
    return Property(
        name,
        Kind.INT,
        default,
        meaning,
        section,
        _TOOLS_BOTH_YCSBS,
        minimum=0,
        maximum=MAX_RECORDS_OR_OPERATIONS,
        example=example,
        unset=unset,
        differs=differs,
        affects_result=affects_result,
        _role=role,
    )


def _fraction_property(name: str, default: str, meaning: str, tools: tuple[Tool, ...] = _TOOLS_BOTH_YCSBS) -> Property:
    return Property(
        name, Kind.FLOAT, default, meaning, _OPERATIONS_DOC_SECTION, tools, minimum=0, maximum=1, _role=Role.WORK
    )


def _operation_weight_property(
    name: str, default: str, meaning: str, tools: tuple[Tool, ...] = _TOOLS_BOTH_YCSBS
) -> Property:
    """Define an operation's weight in the mix. The weights are normalised to a sum of 1."""
    return Property(
        name, Kind.FLOAT, default, meaning, _OPERATIONS_DOC_SECTION, tools, minimum=0, maximum=1e9, _role=Role.WORK
    )


def _bool_property(
    name: str, default: str, meaning: str, section: Section, tools: tuple[Tool, ...] = _TOOLS_BOTH_YCSBS, *, role: Role
) -> Property:
    return Property(name, Kind.BOOL, default, meaning, section, tools, _role=role)


def _define_ignored_property(
    name: str, why: str, tools: tuple[Tool, ...], default: str | None = None, kind: Kind = Kind.TEXT
) -> Property:
    return Property(name, kind, default, "", _IGNORED_PROPERTIES_DOC_SECTION, tools, ignored=why, affects_result=False)


_DATASET_PROPERTIES = (
    Property(
        "ignoremanifest",
        Kind.BOOL,
        "false",
        "A load stores a manifest of the table in the database, from which later commands take the properties of the "
        "records. With true, the manifest is neither written nor used.",
        _RECORDS_DOC_SECTION,
        _flag=Flag(
            "--ignore-manifest",
            "",
            "Ignore the properties that the load has stored with the table, such as recordcount.",
        ),
        _role=Role.CLIENT,
    ),
    Property(
        "force",
        Kind.BOOL,
        "false",
        "Continue although a safety check fails: raw calls beside transactional data, writes with tikv.cf, a load "
        "that cannot fit or whose table has other data, or a server that is down. The report records it. It has no "
        "effect in a file.",
        _RECORDS_DOC_SECTION,
        _flag=Flag(
            "--force", "", "Continue even if a safety check warns of harm to the cluster.", has_global_env_var=False
        ),
        affects_result=False,
    ),
    Property(
        "dropdata",
        Kind.BOOL,
        "false",
        "Drop the table before a load. Through the links go-ycsb and ycsb, it has no effect on TiKV.",
        _RECORDS_DOC_SECTION,
        _TOOLS_GO_YCSB,
        _role=Role.CLIENT,
        extensible=True,  # a driver that cannot drop tables replaces this property
    ),
    Property(
        "load.ingest",
        Kind.BOOL,
        "false",
        "Whether a load fills its empty table in the quickest way, instead of measuring inserts: as SST files on TiKV, "
        "in key order on MySQL, PostgreSQL, MongoDB and SQLite, and otherwise in batches. Only for the core workload.",
        _RECORDS_DOC_SECTION,
        _flag=Flag(
            "--ingest",
            "",
            "Fill an empty table in the quickest way: as SST files, in key order, or in batches.",
            has_global_env_var=False,
            env_var_can_turn_off=True,
        ),
        _role=Role.CLIENT,
    ),
    Property(
        "workload",
        Kind.TEXT,
        "core",
        "The workload: core, to which all other properties belong; closedeconomy, which transfers money between "
        "accounts; the name of a workload registered by a package; or your own class as MODULE:CLASS.",
        _RECORDS_DOC_SECTION,
        _TOOLS_BOTH_YCSBS,
        aliases=(("site.ycsb.workloads.CoreWorkload", "core"), ("com.yahoo.ycsb.workloads.CoreWorkload", "core")),
        minimum=1,
        differs="YCSB has none and refuses to start",
        refused=(Refusal("this YCSB workload is not supported; use core", _UNSUPPORTED_JAVA_WORKLOADS),),
        _role=Role.WORK,
    ),
    Property(
        "profile",
        Kind.CHOICE,
        "ycsb",
        "Which tool's keys and distributions to use: ycsb is compatible with Java YCSB; go-ycsb has those of "
        "go-ycsb; exact is like ycsb, but zipfian means zipfian-exact.",
        _RECORDS_DOC_SECTION,
        choices=("ycsb", "go-ycsb", "exact"),
        _role=Role.KEYS,
    ),
    Property(
        "seed",
        Kind.INT,
        None,
        "Seed of the operations. The same seed and properties give the same kinds, keys and sizes, for any number of "
        "clients.",
        _RECORDS_DOC_SECTION,
        minimum=0,
        maximum=2**64 - 1,
        _flag=Flag(
            "--seed", "N", "Seed for the random choices; the same seed repeats the same operations. [default: random]"
        ),
        example="42",
        unset="random, and shown in the report",
        affects_result=False,
    ),
    Property(
        "valueseed",
        Kind.INT,
        None,
        "Seed for the contents of values. Together with seed, it makes each run write the same values; some databases "
        "then skip the writes.",
        _RECORDS_DOC_SECTION,
        minimum=0,
        maximum=2**64 - 1,
        example="0",
        unset="random in each load and run",
        _role=Role.CLIENT,
    ),
    Property(
        "allowmisses",
        Kind.ERRORS,
        None,
        "Number or percentage of operations that may find no record. With more than 1%, the database counts as a "
        "cache, which may evict records and ycsbpy's metadata during a load too.",
        _RECORDS_DOC_SECTION,
        example="100%",
        unset="0 if a complete load has written every record and nothing can have removed it, otherwise 1%",
        affects_result=False,
    ),
    Property(
        "table",
        Kind.TEXT,
        "usertable",
        "The table. In TiKV, it is the part of each key before the colon.",
        _RECORDS_DOC_SECTION,
        _TOOLS_BOTH_YCSBS,
        minimum=1,
        _flag=Flag("--table", "NAME", "Table to use. [default: usertable]"),
        _role=Role.CLIENT,
    ),
    _define_count_property(
        "recordcount",
        "0",
        "Number of records in the table: a load writes them, and a run uses them.",
        _RECORDS_DOC_SECTION,
        example="1000",
        differs="0 is an error where records are needed; other tools assume 2147483647 and read records that do "
        "not exist",
        role=Role.RECORDS,
    ),
    _define_count_property(
        "insertstart",
        "0",
        "Number of the first record to load or to use in a run.",
        _RECORDS_DOC_SECTION,
        role=Role.WORK,
    ),
    _define_count_property(
        "insertcount",
        None,
        "Number of records to load or to use in a run, starting at insertstart.",
        _RECORDS_DOC_SECTION,
        unset="recordcount minus insertstart",
        example="500",
        role=Role.WORK,
    ),
    Property(
        "fieldcount",
        Kind.INT,
        "10",
        "Fields in a record.",
        _RECORDS_DOC_SECTION,
        _TOOLS_BOTH_YCSBS,
        minimum=1,
        maximum=100_000,
        _role=Role.RECORDS,
    ),
    Property(
        "fieldnameprefix",
        Kind.TEXT,
        "field",
        "Prefix of the field names; a number from 0 follows.",
        _RECORDS_DOC_SECTION,
        _TOOLS_JAVA_YCSB,
        maximum=1024,
        _role=Role.RECORDS,
    ),
    Property(
        "fieldlength",
        Kind.INT,
        "100",
        "Length of each value in bytes; the maximum if lengths vary.",
        _RECORDS_DOC_SECTION,
        _TOOLS_BOTH_YCSBS,
        minimum=0,
        maximum=MAX_FIELD_BYTES,
        _role=Role.RECORDS,
    ),
    Property(
        "minfieldlength",
        Kind.INT,
        "1",
        "Minimum length of a value in bytes, if lengths are uniform or zipfian.",
        _RECORDS_DOC_SECTION,
        _TOOLS_JAVA_YCSB,
        minimum=0,
        maximum=MAX_FIELD_BYTES,
        _role=Role.LOAD,
    ),
    Property(
        "fieldlengthdistribution",
        Kind.CHOICE,
        "constant",
        "Distribution of value lengths: always fieldlength (constant), between minfieldlength and fieldlength "
        "(uniform, or zipfian with more short values), or as defined by a histogram file.",
        _RECORDS_DOC_SECTION,
        _TOOLS_BOTH_YCSBS,
        choices=("constant", "uniform", "zipfian", "histogram"),
        _role=Role.RECORDS,
    ),
    Property(
        "fieldlengthhistogram",
        Kind.PATH,
        "hist.txt",
        "File with the distribution of value lengths. The first line has BlockSize, a tab and a number of bytes; "
        "further lines have a bucket, a tab and a count. Bucket 0 stands for BlockSize bytes, bucket 1 for twice "
        "as many, and so on.",
        _RECORDS_DOC_SECTION,
        _TOOLS_BOTH_YCSBS,
        minimum=1,
        _role=Role.LOAD,
    ),
    Property(
        "keyprefix",
        Kind.TEXT,
        "user",
        "Prefix of each key.",
        _RECORDS_DOC_SECTION,
        _TOOLS_GO_YCSB,
        maximum=8192,
        _role=Role.KEYS,
    ),
    Property(
        "maxkeylength",
        Kind.INT,
        "0",
        "Maximum length of a key in bytes, without the table's name. Letters after the number give each key its "
        "length. 0 means that keys end with their number.",
        _RECORDS_DOC_SECTION,
        minimum=0,
        maximum=8192,
        _role=Role.KEYS,
    ),
    Property(
        "minkeylength",
        Kind.INT,
        "0",
        "Minimum length of a key in bytes. 0 means that all keys have maxkeylength.",
        _RECORDS_DOC_SECTION,
        minimum=0,
        maximum=8192,
        _role=Role.KEYS,
    ),
    Property(
        "keylengthdistribution",
        Kind.CHOICE,
        "uniform",
        "Distribution of key lengths between minkeylength and maxkeylength: uniform, or zipfian (more short keys).",
        _RECORDS_DOC_SECTION,
        choices=("uniform", "zipfian"),
        _role=Role.KEYS,
    ),
    Property(
        "zeropadding",
        Kind.INT,
        "1",
        "Minimum number of digits in a key; shorter numbers are padded with zeros.",
        _RECORDS_DOC_SECTION,
        _TOOLS_BOTH_YCSBS,
        minimum=0,
        maximum=4096,
        _role=Role.KEYS,
    ),
    Property(
        "insertorder",
        Kind.CHOICE,
        "hashed",
        "Whether keys contain the hash of the record number, which spreads neighbours over the table, or the "
        "number itself.",
        _RECORDS_DOC_SECTION,
        _TOOLS_BOTH_YCSBS,
        choices=("hashed", "ordered"),
        _role=Role.KEYS,
    ),
    Property(
        "value.compressibility",
        Kind.FLOAT,
        "0",
        "Share of each value that consists of spaces, from 0 to 1. With 0, 0.5 and 0.75, zstd compresses values to 75, "
        "39 and 20 %, and lz4 to 100, 55 and 29 %.",
        _RECORDS_DOC_SECTION,
        minimum=0,
        maximum=1,
        _role=Role.LOAD,
    ),
    Property(
        "dataintegrity",
        Kind.CHOICE,
        "false",
        "Check all values that are read. true: values are computed from key and field. strict: each row has a stamp "
        "with its record, its writer, a sequence number and a checksum, and --log lists the acknowledged writes for "
        "ycsbpy verify data. Use the same setting for load and run.",
        _RECORDS_DOC_SECTION,
        _TOOLS_BOTH_YCSBS,
        choices=("false", "true", "strict"),
        aliases=(("no", "false"), ("off", "false"), ("0", "false"), ("yes", "true"), ("on", "true"), ("1", "true")),
        _role=Role.RECORDS,
    ),
)

_OPERATION_PROPERTIES = (
    _operation_weight_property("readproportion", "0.95", "Share of operations that read a record."),
    _operation_weight_property("updateproportion", "0.05", "Share of operations that update fields of a record."),
    _operation_weight_property("insertproportion", "0", "Share of operations that insert a new record."),
    _operation_weight_property("scanproportion", "0", "Share of operations that read several records in key order."),
    _operation_weight_property(
        "readmodifywriteproportion", "0", "Share of operations that read a record, change it and write it back."
    ),
    _operation_weight_property(
        "deleteproportion", "0", "Share of operations that delete the oldest remaining record.", ()
    ),
    _bool_property(
        "readallfields",
        "true",
        "Read all fields of a record; if false, one random field.",
        _OPERATIONS_DOC_SECTION,
        role=Role.WORK,
    ),
    _bool_property(
        "readallfieldsbyname",
        "false",
        "List all field names when all fields are read; this matters for some databases.",
        _OPERATIONS_DOC_SECTION,
        _TOOLS_JAVA_YCSB,
        role=Role.CLIENT,
    ),
    _bool_property(
        "writeallfields",
        "false",
        "Update all fields of a record; if false, one random field.",
        _OPERATIONS_DOC_SECTION,
        role=Role.WORK,
    ),
    Property(
        "requestdistribution",
        Kind.CHOICE,
        "uniform",
        "Distribution of requests over the records: all equally often (uniform), a few popular ones (zipfian, "
        "which hashes 10,000,000,000 ranks onto the table as YCSB does, or zipfian-exact with one rank per "
        "record), the newest (latest), a hot set (hotspot), newer ones more often (exponential), or each in turn "
        "(sequential).",
        _OPERATIONS_DOC_SECTION,
        _TOOLS_BOTH_YCSBS,
        choices=("uniform", "zipfian", "zipfian-exact", "latest", "hotspot", "exponential", "sequential"),
        _role=Role.WORK,
    ),
    Property(
        "zipfian.exponent",
        Kind.FLOAT,
        "0.99",
        "zipfian, zipfian-exact and latest: the exponent of Zipf's law. 0 is uniform; the larger it is, the more "
        "requests go to a few records. With another value than 0.99, zipfian means zipfian-exact.",
        _OPERATIONS_DOC_SECTION,
        minimum=0,
        maximum=100,
        _role=Role.WORK,
    ),
    Property(
        "absentreadfraction",
        Kind.FLOAT,
        "0",
        "Share of the reads that ask for a key that does not exist. They succeed, under the name READ_ABSENT.",
        _OPERATIONS_DOC_SECTION,
        minimum=0,
        maximum=1,
        _role=Role.WORK,
    ),
    Property(
        "blindupdates",
        Kind.BOOL,
        "false",
        "Whether an update overwrites the whole record without reading it first.",
        _OPERATIONS_DOC_SECTION,
        _role=Role.WORK,
    ),
    _fraction_property("hotspotdatafraction", "0.2", "hotspot: share of the records that are hot."),
    _fraction_property("hotspotopnfraction", "0.8", "hotspot: share of the operations that go to the hot set."),
    Property(
        "exponential.percentile",
        Kind.FLOAT,
        "95",
        "exponential: percentage of operations on the newest part of the table. As in YCSB, the actual percentage "
        "is slightly higher.",
        _OPERATIONS_DOC_SECTION,
        _TOOLS_BOTH_YCSBS,
        minimum=0,
        maximum=100,
        _role=Role.WORK,
    ),
    _fraction_property(
        "exponential.frac", "0.8571428571", "exponential: size of that newest part, as a share of the table."
    ),
    Property(
        "minscanlength",
        Kind.INT,
        "1",
        "Minimum number of records in a scan.",
        _OPERATIONS_DOC_SECTION,
        _TOOLS_BOTH_YCSBS,
        minimum=1,
        maximum=2**31 - 1,
        _role=Role.WORK,
    ),
    Property(
        "maxscanlength",
        Kind.INT,
        "1000",
        "Maximum number of records in a scan.",
        _OPERATIONS_DOC_SECTION,
        _TOOLS_BOTH_YCSBS,
        minimum=1,
        maximum=2**31 - 1,
        _role=Role.WORK,
    ),
    Property(
        "scanlengthdistribution",
        Kind.CHOICE,
        "uniform",
        "Distribution of scan lengths between minscanlength and maxscanlength: uniform, or zipfian (short scans "
        "more often).",
        _OPERATIONS_DOC_SECTION,
        _TOOLS_BOTH_YCSBS,
        choices=("uniform", "zipfian"),
        _role=Role.WORK,
    ),
)

_RUN_PROPERTIES = (
    _define_count_property(
        "operationcount",
        "0",
        "Number of operations in a run, across all clients. 0 means no limit; maxexecutiontime must then be set.",
        _RUN_DOC_SECTION,
        example="1000",
        affects_result=False,
    ),
    Property(
        "threadcount",
        Kind.INT,
        "1",
        "Number of concurrent clients. Each has one operation in flight. On TiKV with a target rate, auto starts a "
        "client whenever an operation is due and none is free.",
        _RUN_DOC_SECTION,
        _TOOLS_BOTH_YCSBS,
        minimum=1,
        maximum=MAX_CLIENTS,
        _flag=Flag(
            "--threads",
            "N",
            "Number of concurrent clients. On TiKV with a target rate, auto starts as many as needed. [default: 1]",
        ),
        _role=Role.CLIENT,
    ),
    Property(
        "engine",
        Kind.CHOICE,
        "auto",
        "Where the clients run. auto uses the native engine if it supports the workload, and otherwise Python; the "
        "result says which, and why. With native, an unsupported workload is an error.",
        _RUN_DOC_SECTION,
        choices=("auto", "native", "python"),
        _role=Role.CLIENT,
    ),
    Property(
        "native.threads",
        Kind.INT,
        "0",
        "Maximum number of OS threads of the native engine. Clients and connections are divided among them. 0 means "
        "one thread per core, each with at least 16 clients, or 256 on etcd. TiKV gets one for every 64 clients, on "
        "at most half the cores if the stores share the machine. A few clients of a local SQL server get a thread "
        "each.",
        _RUN_DOC_SECTION,
        minimum=0,
        maximum=1024,
        _role=Role.CLIENT,
    ),
    *RATE_PROPERTIES,
    Property(
        "presplit",
        Kind.INT,
        "1",
        "Number of Regions into which a load first splits the table, with the same number of records in each. PD "
        "distributes them, so all stores are used from the start. auto derives it from the size of the records. "
        "For TiKV and TiDB.",
        _RUN_DOC_SECTION,
        aliases=(("auto", "0"),),
        minimum=0,
        maximum=MAX_PRE_SPLIT_REGIONS,
        _flag=Flag(
            "--pre-split",
            "N",
            "On TiKV and TiDB, first split the table into N Regions (or auto) and spread them over the stores. "
            "[default: 1]",
        ),
        example="64",
        _role=Role.CLIENT,
    ),
    Property(
        "maxexecutiontime",
        Kind.DURATION,
        "0",
        "Maximum duration of a load or run; 0 means no limit, and inf lets a run go on until Ctrl-C. The flag also "
        "overrides an operationcount from property files.",
        _RUN_DOC_SECTION,
        _TOOLS_BOTH_YCSBS,
        _flag=Flag(
            "--duration",
            "TIME",
            "Duration, such as 30s, 5m, or inf for a run until Ctrl-C. Overrides a workload file's operationcount.",
        ),
        minimum=0,
        maximum=MAX_DURATION_S,
        affects_result=False,
    ),
    Property(
        "warmuptime",
        Kind.DURATION,
        "0",
        "Seconds of unmeasured warm-up before a run, with the same operations and target rate. A load has no warm-up.",
        _RUN_DOC_SECTION,
        _TOOLS_GO_YCSB,
        minimum=0,
        maximum=MAX_DURATION_S,
        _flag=Flag("--warmup", "TIME", "Warm up for this long before measuring. [default: 0]"),
        _role=Role.CLIENT,
    ),
    Property(
        "shard",
        Kind.TEXT,
        None,
        "The part that this load generator does if several share a load or run: 0/8 is the first of 8. All other "
        "properties describe the whole benchmark; threadcount and target are divided. All shards need the same seed.",
        _RUN_DOC_SECTION,
        _flag=Flag(
            "--shard",
            "I/N",
            "Do only part I of N, counted from 0, while other machines do the other parts. [default: all]",
        ),
        example="0/8",
        unset="the whole",
        _role=Role.CLIENT,
    ),
    Property(
        "startat",
        Kind.TEXT,
        None,
        "When the first phase begins, as a time with its zone or as seconds since 1970, at most 30 days ahead. It lets "
        "several load generators begin together; their clocks must agree.",
        _RUN_DOC_SECTION,
        _flag=Flag(
            "--start-at",
            "TIME",
            "Begin at this time, for example 2027-01-31T14:00:00Z, so that several machines begin together.",
        ),
        example="2027-01-31T14:00:00Z",
        unset="at once",
        affects_result=False,
    ),
    Property(
        "allowerrors",
        Kind.ERRORS,
        "0",
        "Number or percentage of failed or unknown operations that still give exit code 0.",
        _RUN_DOC_SECTION,
        _flag=Flag("--allow-errors", "N[%]", "Allowed number or percentage of failed operations. [default: 0]"),
        example="0.1%",
        differs="YCSB and go-ycsb always exit with 0",
        affects_result=False,
    ),
    Property(
        "events",
        Kind.BOOL,
        "true",
        "Whether to ask PD once a second what happens in the cluster: splits, new leaders, moved replicas, and stores "
        "that fail.",
        _RUN_DOC_SECTION,
        _flag=Flag("--no-events", "", "Do not ask PD what happens in the cluster during the run."),
        affects_result=False,
    ),
    Property(
        "diagnosis",
        Kind.BOOL,
        "true",
        "Whether to report the bottleneck of the run. This reads the servers' settings and counters.",
        _RUN_DOC_SECTION,
        _flag=Flag("--no-diagnosis", "", "Do not read the servers' metrics, and do not look for the bottleneck."),
        affects_result=False,
    ),
    Property(
        "check.after",
        Kind.BOOL,
        "false",
        "Run the checks of a scenario afterwards. The exit code is 3 if one fails.",
        _RUN_DOC_SECTION,
        _flag=Flag(
            "--check",
            "",
            "Run the checks of a scenario afterwards.",
            has_global_env_var=False,
            env_var_can_turn_off=True,
        ),
        affects_result=False,
    ),
    Property(
        "check.writes",
        Kind.BOOL,
        "false",
        "Insert 20 probe records a second beside a run, and read them back afterwards. The exit code is 3 if an "
        "acknowledged one is lost, and 1 if that is unknown.",
        _RUN_DOC_SECTION,
        _flag=Flag(
            "--check-writes",
            "",
            "Write numbered records beside the workload, and report those that the database loses.",
            has_global_env_var=False,
            env_var_can_turn_off=True,
        ),
        affects_result=False,
    ),
    Property(
        "giveupafter",
        Kind.DURATION,
        "60",
        "A phase ends with exit code 1 after this many seconds without a successful operation; 0 means never. Unless "
        "you set this, a load waits for 10 minutes in an outage and for 3 seconds after permanent errors, and a timed "
        "run that allows all errors waits until its end. With --during, it counts from the command's return, and is "
        "10 minutes unless you set it or --duration.",
        _RUN_DOC_SECTION,
        minimum=0,
        maximum=MAX_DURATION_S,
        _flag=Flag(
            "--give-up-after",
            "TIME",
            "Stop after this time without a successful operation; 0 for never. [default: 1m, or 10m in a load that "
            "has made progress]",
        ),
        differs="YCSB and go-ycsb continue even if the cluster no longer responds",
        affects_result=False,
    ),
    Property(
        "batch.size",
        Kind.INT,
        "1",
        "Batch size: the records per request, all with the same kind of operation. operationcount, recordcount and "
        "target count records; the last request may be smaller.",
        _RUN_DOC_SECTION,
        _TOOLS_GO_YCSB,
        minimum=1,
        maximum=65536,
        _role=Role.CLIENT,
    ),
    Property(
        "core_workload_insertion_retry_limit",
        Kind.INT,
        "0",
        "Maximum number of retries of a failed insert, after any error. Unless you set this, a load retries transient "
        "errors until it gives up.",
        _RUN_DOC_SECTION,
        _TOOLS_BOTH_YCSBS,
        minimum=0,
        maximum=2**31 - 1,
        _role=Role.CLIENT,
    ),
    Property(
        "core_workload_insertion_retry_interval",
        Kind.DURATION,
        "3",
        "Seconds before each retry, varied randomly by 20 %.",
        _RUN_DOC_SECTION,
        _TOOLS_BOTH_YCSBS,
        minimum=0,
        maximum=3600,
        _role=Role.CLIENT,
    ),
    Property(
        "insertfrom",
        Kind.CHOICE,
        "found",
        "Where the inserts of a run start: after the records that exist in the table (found), or at recordcount "
        "(recordcount). YCSB does the latter, so a second run overwrites the records that the first one inserted.",
        _RUN_DOC_SECTION,
        choices=("found", "recordcount"),
        _role=Role.WORK,
    ),
)

_IGNORED_PROPERTIES = (
    _define_ignored_property("db", "the database is an argument of load and run", _TOOLS_BOTH_YCSBS),
    _define_ignored_property("dotransactions", "the command, load or run, decides", _TOOLS_BOTH_YCSBS),
    _define_ignored_property("command", "the command, load or run, decides", _TOOLS_GO_YCSB),
    _define_ignored_property(
        "silence", "the outcome of each operation is always counted and shown", _TOOLS_GO_YCSB, "true", Kind.BOOL
    ),
    Property(
        "verbose",
        Kind.BOOL,
        "false",
        "",
        _IGNORED_PROPERTIES_DOC_SECTION,
        _TOOLS_GO_YCSB,
        ignored="ycsbpy trace prints the operations, and -v all properties",
        affects_result=False,
        extensible=True,  # the link replaces this property for basic
    ),
    _define_ignored_property("debug.pprof", "only a binding of go-ycsb has a profiler", _TOOLS_GO_YCSB),
    _define_ignored_property(
        "core_workload_insertion_keep_going_on_error",
        "a failed insert is counted and the load goes on; see allowerrors",
        _TOOLS_JAVA_YCSB,
        "true",
        Kind.BOOL,
    ),
    _define_ignored_property(
        "spin.sleep",
        "the timer is accurate to tens of microseconds without spinning",
        _TOOLS_JAVA_YCSB,
        "false",
        Kind.BOOL,
    ),
    _define_ignored_property(
        "histogram.buckets",
        "histograms have a fixed resolution: 3 digits from 1 ns to 1 h",
        _TOOLS_JAVA_YCSB,
        "1000",
        Kind.INT,
    ),
    _define_ignored_property(
        "measurement.histogram.verbose", "--json FILE keeps the histograms", _TOOLS_JAVA_YCSB, "false", Kind.BOOL
    ),
    _define_ignored_property("measurement.trackjvm", "there is no JVM", _TOOLS_JAVA_YCSB, "false", Kind.BOOL),
    _define_ignored_property(
        "reportlatencyforeacherror",
        "the latencies of failed operations are always recorded separately",
        _TOOLS_JAVA_YCSB,
        "false",
        Kind.BOOL,
    ),
    _define_ignored_property(
        "latencytrackederrors", "the latencies of failed operations are always recorded separately", _TOOLS_JAVA_YCSB
    ),
    _define_ignored_property("htrace.*", "there is no HTrace", _TOOLS_JAVA_YCSB),
    _define_ignored_property(
        "basicdb.*", "the memory driver has no settings; ycsbpy trace prints the operations", _TOOLS_JAVA_YCSB
    ),
    _define_ignored_property("columnfamily", "only some of YCSB's databases read it", _TOOLS_JAVA_YCSB),
    _define_ignored_property("maxscanrate", "only YCSB's Bigtable client reads it", _TOOLS_JAVA_YCSB, "0", Kind.FLOAT),
    _define_ignored_property(
        "scanoptimelimit", "only YCSB's Bigtable client reads it", _TOOLS_JAVA_YCSB, "0", Kind.FLOAT
    ),
    _define_ignored_property(
        "discardscannedrecord", "only YCSB's Bigtable client reads it", _TOOLS_JAVA_YCSB, "false", Kind.BOOL
    ),
)

PROPERTIES: tuple[Property, ...] = (
    *_DATASET_PROPERTIES,
    *_OPERATION_PROPERTIES,
    *_RUN_PROPERTIES,
    *MEASUREMENT_PROPERTIES,
    *TIKV_PROPERTIES,
    *_IGNORED_PROPERTIES,
)
"""All properties in the order of the documentation."""

PROPERTY_TABLE: Mapping[str, Property] = MappingProxyType({entry.name: entry for entry in PROPERTIES})
"""All properties by name. A name that ends in ``.*`` matches all properties with that prefix."""


def names_with_role(*roles: Role) -> tuple[str, ...]:
    """Return the names of the properties that have one of these roles, in the order of ``PROPERTIES``."""
    return tuple(entry.name for entry in PROPERTIES if entry._role in roles)  # noqa: SLF001  hidden from plugins


def find_property(name: str, table: Mapping[str, Property] = PROPERTY_TABLE) -> Property | None:
    """Find the property `name`, or the family that it belongs to, such as ``htrace.*``; None if it is unknown."""
    entry = table.get(name)
    if entry is None:
        parts = name.split(".")
        families = (".".join((*parts[:depth], "*")) for depth in range(len(parts) - 1, 0, -1))
        entry = next((table[family] for family in families if family in table), None)
    return entry


def declared_flags() -> dict[str, Flag]:
    """Return the flags of all properties, by the property's name."""
    return {entry.name: flag for entry in PROPERTIES if (flag := entry._flag)}  # noqa: SLF001  hidden from plugins
