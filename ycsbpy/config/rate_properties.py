"""Defines the properties for a run's target rate and SLOs."""

from ycsbpy.config.property_class import Property, Role, Section, Tool
from ycsbpy.config.values import Kind
from ycsbpy.flag import Flag

_RUN_DOC_SECTION = Section.RUN
_TOOLS_BOTH_YCSBS = (Tool.GO, Tool.JAVA)

RATE_PROPERTIES = (
    Property(
        "target",
        Kind.FLOAT,
        "0",
        "Target rate in operations per second, across all clients. Operations start on a fixed schedule (open loop); "
        "0 means as fast as possible (closed loop).",
        _RUN_DOC_SECTION,
        _TOOLS_BOTH_YCSBS,
        minimum=0,
        maximum=1e9,
        _flag=Flag(
            "--target",
            "OPS",
            "Total target rate of all clients, in operations per second (open loop). [default: no limit]",
        ),
        _role=Role.CLIENT,
    ),
    Property(
        "stages",
        Kind.LIST,
        None,
        "Ramps the target rate during a run, instead of target: LENGTH:RATE for each stage. The rate begins at 0 and "
        "changes linearly to that of the stage. A length of 0 is a step, and a rate of 0 a pause. The stages define "
        "the duration of the run, so operationcount is not used. In Python, it also takes a list of (seconds, rate).",
        _RUN_DOC_SECTION,
        minimum=1,
        _flag=Flag(
            "--stages",
            "LENGTH:RATE,…",
            "Change the target rate during the run. '30s:1000, 2m:5000' ramps from 0 to 1,000 in 30 seconds, and on "
            "to 5,000 in 2 minutes. A length of 0 changes the rate at once.",
        ),
        example="30s:1000,2m:5000,0s:2000,1m:2000",
        unset="target applies",
        _role=Role.CLIENT,
    ),
    Property(
        "arrivals",
        Kind.CHOICE,
        "uniform",
        "With target or stages: uniform starts operations at equal intervals, and poisson at random, like many "
        "independent users.",
        _RUN_DOC_SECTION,
        choices=("uniform", "poisson"),
        _flag=Flag(
            "--arrivals",
            "NAME",
            "Start operations at fixed intervals (uniform) or at random (poisson). [default: uniform]",
        ),
        _role=Role.CLIENT,
    ),
    Property(
        "catchup",
        Kind.CHOICE,
        "burst",
        "With target or stages: what happens to operations that are more than 10 ms late, for example after a stall "
        "of the cluster. burst sends them at once, paced at twice the target rate, and none counts them as dropped.",
        _RUN_DOC_SECTION,
        choices=("burst", "paced", "none"),
        _flag=Flag(
            "--catchup",
            "NAME",
            "Send late operations at once (burst), at twice the rate (paced), or drop them (none). [default: burst]",
        ),
        _role=Role.CLIENT,
    ),
    Property(
        "slo",
        Kind.LIST,
        None,
        "Service level objectives (SLOs), separated by commas. Each limits a latency (a percentile, max or mean, of "
        "all operations or of one kind), the errors in percent, or the throughput (rate, per second or in percent of "
        "the target rate). A run that misses an SLO has exit code 5.",
        _RUN_DOC_SECTION,
        maximum=1000,
        _flag=Flag(
            "--slo",
            "SLO",
            "An SLO, such as 'READ.p99<5ms', 'errors<0.1%' or 'rate>=99%' of the target. Exit code 5 if it is missed. "
            "Can be repeated.",
            is_repeatable=True,
        ),
        example="READ.p99<5ms,errors<0.1%,rate>=99%",
        unset="no SLOs",
        affects_result=False,
    ),
    Property(
        "slo.abort",
        Kind.DURATION,
        "0",
        "A run ends if it misses an SLO for this long; 0 means never.",
        _RUN_DOC_SECTION,
        _flag=Flag("--slo-abort", "TIME", "End a run that misses an SLO for this long, such as 10s. [default: never]"),
        example="10s",
        affects_result=False,
    ),
)
