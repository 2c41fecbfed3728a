"""Draws ordinary command lines from the declarations of properties and flags, so that new ones join by themselves.

Text is drawn only from ``VALUES``, so no command line gets an address, a path or a command. Each setting has its own
random rank in each draw. A new setting therefore changes only the draws that it joins.
"""

import random
import re
import shlex
from dataclasses import dataclass
from functools import cache

import click

from ycsbpy.cli.app import app
from ycsbpy.cli.java.jdbc import JDBC_PROPERTIES
from ycsbpy.cli.java.mongodb import MONGODB_PROPERTIES
from ycsbpy.cli.java.redis import REDIS_PROPERTIES
from ycsbpy.config import PROPERTY_TABLE
from ycsbpy.config.builtin_workloads import builtin_workload_names
from ycsbpy.config.property_class import Section
from ycsbpy.config.values import Kind
from ycsbpy.drivers.registry import driver_properties

COMMANDS = ("load", "run", "verify data", "drop")
PROGRAMS = ("ycsbpy", "ycsbpy", "ycsb", "go-ycsb")
RECORDS = 30
SIZES = {"recordcount": str(RECORDS), "operationcount": "20"}
SQL_SCENARIOS = {"oltp": "oltp_rows", "tpcb": "tpcb_accounts"}
"""For each of these scenarios, the table that has ``recordcount`` rows."""

VALUES_BY_KIND = {
    Kind.BOOL: ("true", "false"),
    Kind.INT: ("0", "1", "2", "3", "7", "25"),
    Kind.FLOAT: ("0", "0.1", "0.5", "1"),
    Kind.DURATION: ("20", "1m"),
    Kind.SECONDS: ("1h",),
    Kind.ERRORS: ("0", "5", "100%"),
    Kind.INTERVAL: ("1", "op", "intended", "both"),
}
VALUES = {
    "label": ("first try",),
    "keyprefix": ("k", "", "row-"),
    "fieldnameprefix": ("f", "Col_"),
    "fieldlengthdistribution": ("constant", "uniform", "zipfian"),  # a histogram is a file
    "maxkeylength": ("0", "40"),
    "operationcount": ("1", "7", "25"),  # and so fewer deletes than records
    "recordcount": ("26", "31", "100"),
    "insertcount": ("26", "30"),
    "insertstart": ("1", "4"),
    "target": ("0", "400", "5000"),
    "stages": ("0:200,0.1s:200",),
    "warmuptime": ("0", "0.05"),
    "status.interval": ("0.1", "1"),
    "timeseries.granularity": ("100", "1000"),
    "hdrhistogram.percentiles": ("50,99.9",),
    "slo": ("p99<60s", "errors<50%"),
    "shard": ("0/1",),
    "pg.connect_timeout": ("0", "25"),
    "--workers": ("1", "2"),
}
"""The values of the settings for which those of their kind would be senseless, too slow, or missing."""
JAVA_VALUES = {
    "db.batchsize": ("1", "7", "1000"),
    "jdbc.batchupdateapi": ("true", "false"),
    "jdbc.autocommit": ("true", "false"),
    "jdbc.fetchsize": ("10",),
    "batchsize": ("1", "7", "1000"),
    "mongodb.batchsize": ("7",),
    "mongodb.upsert": ("true", "false"),
    "mongodb.writeConcern": ("acknowledged", "journaled", "unacknowledged"),
    "mongodb.readPreference": ("primary", "nearest"),
    "mongodb.maxconnections": ("2", "100"),
    "redis.timeout": ("0", "20000", "1800000000"),
}
JAVA_PROPERTIES = {
    "mysql": JDBC_PROPERTIES,
    "pg": JDBC_PROPERTIES,
    "mongodb": MONGODB_PROPERTIES,
    "redis": REDIS_PROPERTIES,
}
JAVA_FLAGS = {"threadcount": "-threads", "target": "-target", "label": "-l"}
NEVER_DRAWN = re.compile(
    r"\.(port|db|network|mode|apiversion|target_session_attrs)$|\.(ssl|tls)|gssenc|channel_binding"  # the address
    r"|^(--dry-run|--resume|--yes|--help)$"  # they make another command of it
)
SCRIPTS_FAVOURITES = ("threadcount", "batch.size", "target", "dropdata", "dataintegrity", *JAVA_VALUES)
"""These are drawn five times as often as the others."""


@dataclass(frozen=True)
class Script:
    """The workload and the settings that a script gives to all its commands. A flag without a value has ``None``."""

    program: str
    workload: str
    settings: dict
    prefers_flags: bool

    def __str__(self):
        return shlex.join([self.program, *self.words("run")])

    def words(self, command):
        """The arguments of a command, without its database. A property stands in for a flag that the command lacks."""
        flags = flags_of(command)
        words = ["-P", self.workload]
        for name, value in self.settings.items():
            flag = flags.get(PROPERTY_TABLE[name].flag) if self.prefers_flags and name in PROPERTY_TABLE else None
            if name.startswith("--"):
                words += [name, value][: 2 if value else 1] if name in flags else []
            elif self.program == "ycsb" and name in JAVA_FLAGS:
                words += [JAVA_FLAGS[name], value]
            elif flag and flag.name == "duration" and command == "run":  # it replaces the count of a workload
                words += ["--duration", "0.2s"]
            elif flag and not flag.is_flag:
                words += [PROPERTY_TABLE[name].flag, value]
            elif flag and value != PROPERTY_TABLE[name].default:
                words.append(PROPERTY_TABLE[name].flag)
            else:
                words += ["-p", f"{name}={value}"]
        return words


@cache
def flags_of(command):
    found, context = app, click.Context(app)
    for word in command.split():
        found = found.get_command(context, word)
    options = [option for option in found.params if isinstance(option, click.Option) and not option.hidden]
    return {max(option.opts, key=len): option for option in options}


def values_of(entry):
    """The tiny values that a property's declaration allows."""
    texts = VALUES.get(entry.name) or entry.choices or VALUES_BY_KIND.get(entry.kind, ())
    return [text for text in texts if is_valid(entry, text)]


def is_valid(entry, text):
    try:
        return not entry.refusal(entry.parse(text))
    except ValueError:
        return False


@cache
def declared_settings(database, program):
    """The values of each property and flag that can be drawn."""
    entries = [entry for entry in PROPERTY_TABLE.values() if entry.section is not Section.TIKV or database == "tikv"]
    values = {entry.name: values_of(entry) for entry in (*entries, *driver_properties(database))}
    property_flags = {entry.flag for entry in entries}
    for command in COMMANDS:
        for flag, option in flags_of(command).items():
            if flag not in property_flags:
                values[flag] = [None] if option.is_flag else VALUES.get(flag, ())
    if program == "ycsb":
        values |= {name: JAVA_VALUES.get(name, ()) for name in JAVA_PROPERTIES.get(database, ())}
    return {name: texts for name, texts in values.items() if texts and not NEVER_DRAWN.search(name)}


def draw_script(server, number, max_settings=6):
    """The script with this number for a server. It leaves the server's own properties alone."""
    seed = f"{server.name} {number}"
    draw = random.Random(seed)
    program, count, prefers_flags = draw.choice(PROGRAMS), draw.randint(2, max_settings), draw.random() < 0.7

    def rank(name):
        return random.Random(f"{seed} {name}").random() / (5 if name in SCRIPTS_FAVOURITES else 1)

    workloads = [*builtin_workload_names(), *(SQL_SCENARIOS if server.database in ("mysql", "pg") else ())]
    declared = declared_settings(server.database, program)
    names = sorted(declared.keys() - server.properties.keys(), key=rank)[:count]
    settings = {name: random.Random(f"{seed} value of {name}").choice(declared[name]) for name in names}
    workload, left_out = min(workloads, key=rank), set()
    if "deleteproportion" in settings:  # a run or a warm-up with a time limit could delete all records
        left_out |= {"warmuptime", "maxexecutiontime"}
    if workload in SQL_SCENARIOS:  # their runs need all parts of a load
        left_out |= {"insertstart", "insertcount"}
    settings = {name: text for name, text in settings.items() if name not in left_out}
    return Script(program, workload, SIZES | settings, prefers_flags)
