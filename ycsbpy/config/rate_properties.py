"""Defines the properties for a run's target rate and SLOs."""

from __future__ import annotations

from ycsbpy.config.property_class import Property, Role, Section, Tool
from ycsbpy.config.values import Kind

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
        flag="--target",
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
        flag="--stages",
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
        flag="--arrivals",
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
        flag="--catchup",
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
        flag="--slo",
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
        flag="--slo-abort",
        example="10s",
        affects_result=False,
    ),
)
