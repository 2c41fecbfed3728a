"""The properties for measurement and output."""

from ycsbpy.config.property_class import Property, Refusal, Role, Section, Tool
from ycsbpy.config.values import MAX_DURATION_S, Kind
from ycsbpy.flag import Flag

_TOOLS_GO_YCSB, _TOOLS_JAVA_YCSB, _TOOLS_BOTH_YCSBS = (Tool.GO,), (Tool.JAVA,), (Tool.GO, Tool.JAVA)
_MEASUREMENT_DOC_SECTION = Section.MEASUREMENT
_JAVA_CLASS_PREFIX_BY_EXPORTER = {"text": "Text", "json": "JSON", "jsonarray": "JSONArray"}


def _bool_property(name: str, default: str, meaning: str, tools: tuple[Tool, ...]) -> Property:
    return Property(name, Kind.BOOL, default, meaning, _MEASUREMENT_DOC_SECTION, tools, affects_result=False)


def _path_property(
    name: str, meaning: str, tools: tuple[Tool, ...] = (), *, flag: Flag | None = None, example: str = ""
) -> Property:
    return Property(
        name, Kind.PATH, "", meaning, _MEASUREMENT_DOC_SECTION, tools, _flag=flag, example=example, affects_result=False
    )


MEASUREMENT_PROPERTIES = (
    Property(
        "measurement.interval",
        Kind.INTERVAL,
        "both",
        "Which latency the tables show. op is the service time, measured from when a request is sent. intended is the "
        "response time, measured from when it was scheduled, which corrects for coordinated omission. both shows "
        "both. A number sets status.interval instead, as in go-ycsb.",
        _MEASUREMENT_DOC_SECTION,
        _TOOLS_BOTH_YCSBS,
        minimum=0,
        maximum=MAX_DURATION_S,
        differs="with a target rate both are always recorded, and op alone suffers from coordinated omission",
        affects_result=False,
    ),
    _bool_property("status", "true", "Print a status line every status.interval seconds.", _TOOLS_JAVA_YCSB),
    Property(
        "status.interval",
        Kind.DURATION,
        "10",
        "Seconds between status lines; 0 means none.",
        _MEASUREMENT_DOC_SECTION,
        _TOOLS_JAVA_YCSB,
        minimum=0,
        maximum=MAX_DURATION_S,
        _flag=Flag("--interval", "TIME", "How often to print the current metrics. [default: 10s]"),
        affects_result=False,
    ),
    Property(
        "label",
        Kind.TEXT,
        "",
        "Name of this run in its report.",
        _MEASUREMENT_DOC_SECTION,
        _TOOLS_JAVA_YCSB,
        example="before the upgrade",
        affects_result=False,
    ),
    Property(
        "measurementtype",
        Kind.CHOICE,
        "hdrhistogram",
        "Histograms are always recorded (1 ns to 1 h, 3 digits). raw, csv and hdrhistogram+raw are the same: they "
        "also write a line for every operation during the run. timeseries adds the mean latency of each interval to "
        "an exporter's output; the exporter then defaults to text.",
        _MEASUREMENT_DOC_SECTION,
        _TOOLS_BOTH_YCSBS,
        choices=("hdrhistogram", "histogram", "hdrhistogram+histogram", "hdrhistogram+raw", "timeseries", "raw", "csv"),
        refused=(
            Refusal(
                "this measurement type is not supported; use hdrhistogram",
                ("hdrhistogram+histogram",),
            ),
        ),
        affects_result=False,
    ),
    Property(
        "timeseries.granularity",
        Kind.INT,
        "1000",
        "measurementtype=timeseries: the milliseconds per interval, a multiple of 10.",
        _MEASUREMENT_DOC_SECTION,
        _TOOLS_JAVA_YCSB,
        affects_result=False,
    ),
    _path_property(
        "measurement.output_file",
        "File for the tables or, with measurementtype=raw, for the raw lines, instead of stdout. It is overwritten.",
        _TOOLS_GO_YCSB,
    ),
    _path_property(
        "measurement.raw.output_file",
        "File for the raw lines of measurementtype=raw. It is overwritten.",
        _TOOLS_JAVA_YCSB,
    ),
    _bool_property(
        "measurement.raw.no_summary",
        "false",
        "measurementtype=raw: print no table at the end. An exporter still prints.",
        _TOOLS_JAVA_YCSB,
    ),
    Property(
        "outputstyle",
        Kind.CHOICE,
        "plain",
        "Style of the tables on stdout: lines, a table, or JSON. With json, nothing else is on stdout; each "
        "interval and the final result is an array on its own line.",
        _MEASUREMENT_DOC_SECTION,
        _TOOLS_GO_YCSB,
        choices=("plain", "table", "json"),
        affects_result=False,
    ),
    Property(
        "outputprofile",
        Kind.CHOICE,
        None,
        "go-ycsb prints the lines that its scripts expect, whichever keys are used: no Intended- lines, and names such "
        "as UPDATE_ERROR.",
        _MEASUREMENT_DOC_SECTION,
        choices=("ycsb", "go-ycsb"),
        example="go-ycsb",
        unset="as profile",
        affects_result=False,
    ),
    Property(
        "exporter",
        Kind.CHOICE,
        "none",
        "Print the final results in a format of Java YCSB: text, json or jsonarray. With none, outputstyle applies. "
        "Everything else goes to stderr.",
        _MEASUREMENT_DOC_SECTION,
        _TOOLS_JAVA_YCSB,
        choices=("none", *_JAVA_CLASS_PREFIX_BY_EXPORTER),
        aliases=tuple(
            (f"{package}.measurements.exporter.{java}MeasurementsExporter", ours)
            for package in ("site.ycsb", "com.yahoo.ycsb")
            for ours, java in _JAVA_CLASS_PREFIX_BY_EXPORTER.items()
        ),
        _flag=Flag("--exporter", "NAME", "Print results in a format of Java YCSB: text, json or jsonarray."),
        differs="YCSB's text output lacks most of the metrics in the tables",
        affects_result=False,
    ),
    _path_property("exportfile", "File for the final results instead of stdout. It is overwritten.", _TOOLS_JAVA_YCSB),
    Property(
        "hdrhistogram.percentiles",
        Kind.LIST,
        None,
        "Percentiles that tables and exporters show.",
        _MEASUREMENT_DOC_SECTION,
        _TOOLS_JAVA_YCSB,
        minimum=1,
        maximum=100,
        example="50,99,99.999",
        unset="50,90,95,99,99.9,99.99; 50,95,99 with an exporter",
        affects_result=False,
    ),
    _bool_property(
        "histogram.percentiles.export",
        "false",
        "Write the latency distribution of each operation, in microseconds, to OPERATION-percentiles.txt.",
        _TOOLS_GO_YCSB,
    ),
    Property(
        "histogram.percentiles.export.filepath",
        Kind.PATH,
        "./",
        "Prefix for the names of those files.",
        _MEASUREMENT_DOC_SECTION,
        _TOOLS_GO_YCSB,
        affects_result=False,
    ),
    _path_property(
        "measurement.hgrm",
        "Write the latency distribution of each operation, in milliseconds, to PREFIX + OPERATION.hgrm, for "
        "HdrHistogram's plotter. The value is the prefix.",
        flag=Flag("--hgrm", "PREFIX", "Write latency distributions to PREFIX + OPERATION.hgrm."),
        example="results/",
    ),
    _path_property(
        "measurement.hlog",
        "Write an HdrHistogram interval log (V2, in hdrhistogram.unit, tagged by operation) with one line per second.",
        flag=Flag("--hlog", "FILE", "Write an HdrHistogram interval log, tagged by operation."),
        example="run.hlog",
    ),
    Property(
        "metrics.listen",
        Kind.TEXT,
        "",
        "Serve Prometheus metrics of the run at http://HOST:PORT/metrics. Everybody who can reach the address can read "
        "them.",
        _MEASUREMENT_DOC_SECTION,
        _flag=Flag(
            "--metrics-listen",
            "HOST:PORT",
            "Serve Prometheus metrics during the run, for example at 127.0.0.1:9090.",
            has_global_env_var=False,
        ),
        example="127.0.0.1:9090",
        affects_result=False,
    ),
    Property(
        "history",
        Kind.PATH,
        "",
        "Record every call of the run with its response, for ycsbpy verify history. Use few records, for example "
        "recordcount=10. The operations run in Python, which is slower.",
        _MEASUREMENT_DOC_SECTION,
        _flag=Flag("--history", "FILE", "Record every call and its response, for verify history."),
        example="run.history",
        _role=Role.CLIENT,
    ),
    _path_property(
        "writelog",
        "Log which writes the database has acknowledged, for ycsbpy verify data --log. Needs dataintegrity=strict.",
        flag=Flag("--log", "FILE", "Log the acknowledged writes, for verify data --log. Needs dataintegrity=strict."),
        example="run.acks",
    ),
    _bool_property(
        "hdrhistogram.fileoutput",
        "false",
        "Write an interval log for each operation, OPERATION.hdr. For YCSB's unit, set hdrhistogram.unit=us.",
        _TOOLS_JAVA_YCSB,
    ),
    _path_property("hdrhistogram.output.path", "Prefix for the names of those logs.", _TOOLS_JAVA_YCSB),
    Property(
        "hdrhistogram.unit",
        Kind.CHOICE,
        "ns",
        "Unit of the latencies in interval logs. YCSB writes microseconds (us), so tools for its logs need that.",
        _MEASUREMENT_DOC_SECTION,
        choices=("ns", "us"),
        aliases=(("nanoseconds", "ns"), ("microseconds", "us"), ("µs", "us")),
        affects_result=False,
    ),
)
