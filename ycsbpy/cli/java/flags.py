"""Rewrites the flags of Java YCSB and its launchers as ycsbpy's."""

import click

from ycsbpy.cli.java import JVM_FLAGS, has_java_flag
from ycsbpy.cli.terminal.echo import warn_of_command_line
from ycsbpy.config import Placed
from ycsbpy.config.no_effect_warnings import no_effect_warning
from ycsbpy.config.values import printable
from ycsbpy.errors import NotSupportedError, UsageError

COMMANDS = ("load", "run", "shell", "drop", "verify")
"""The commands that take Java's flags. Of ``verify``, only ``verify data`` does."""
DATABASE_KEY = "ycsbpy.java.database"
"""The key in click's ``meta`` for the binding that ``-db`` names. As in Java, it overrides the argument."""
_PROPERTY_BY_FLAG = {"-threads": "threadcount", "-target": "target", "-l": "label", "-table": "table"}
_COMMAND_BY_FLAG = {"-load": "load", "-t": "run"}
_BINDING_BY_CLASS = {"BasicDB": "basic", "JdbcDBClient": "jdbc", "MongoDbClient": "mongodb", "RedisClient": "redis"}


def move_jvm_flags_to_end(words: list[str]) -> list[str]:
    """Put the command first. Java's launcher also takes its own flags before the command."""
    count = 0
    while count < len(words) and words[count].partition("=")[0] in JVM_FLAGS:
        count += 1 if "=" in words[count] else 2
    return words[count:] + words[:count]


def rewrite_flags(context: click.Context, command: click.Command, words: list[str]) -> list[str]:
    """Return a command's words with each of Java's flags replaced. Raises ``UsageError``."""
    if command.name == "verify" and isinstance(command, click.Group):
        return ["data", *rewrite_flags(context, command.commands["data"], words[1:])] if words[0] == "data" else words
    options = [option for option in command.params if isinstance(option, click.Option)]
    takes_value = {flag for option in options if not option.is_flag for flag in option.opts}
    rewritten: list[str] = []
    rest = list(words)
    while rest:
        word = rest.pop(0)
        flag, equals, value = word.partition("=")
        if word in takes_value and rest:
            rewritten += [word, rest.pop(0)]
        elif not has_java_flag([word]) or _is_flag_of_other_tool(word, rest):
            rewritten.append(word)
        elif flag == "-s":
            rewritten += ["-p", Placed(f"status={value or 'true'}", flag)]
        elif flag in _COMMAND_BY_FLAG:
            _check_flag_for_command(context, flag, command.name)
        elif not equals and not rest:
            raise UsageError(f"{flag}: needs a value")
        else:
            rewritten += _rewrite_flag_with_value(context, flag, value if equals else rest.pop(0), rest, takes_value)
    return rewritten


def _check_flag_for_command(context: click.Context, flag: str, command: str | None) -> None:
    """Handle ``-load`` or ``-t``. The last one wins in Java, and only ``ycsb.sh`` puts its command's flag first."""
    meant = _COMMAND_BY_FLAG[flag]
    if command == meant:
        return
    if context.find_root().info_name == "ycsb.sh" and command in _COMMAND_BY_FLAG.values():
        raise UsageError(f"{flag} makes Java's ycsb.sh {meant} instead of {command}; leave it out, or write {meant}")
    warn_of_command_line(no_effect_warning(flag, "the command decides"))


def _is_flag_of_other_tool(word: str, following: list[str]) -> bool:
    """Recognise pgbench's ``-s 10`` and ``-t 1000``, for which the usual error has a hint."""
    return word in ("-s", "-t") and bool(following) and following[0].isdecimal()


def _rewrite_flag_with_value(
    context: click.Context, flag: str, value: str, following: list[str], own_flags: set[str]
) -> list[str]:
    if flag in JVM_FLAGS:
        warn_of_command_line(no_effect_warning(flag, "there is no JVM"))
        return []
    if flag == "-db":
        context.meta[DATABASE_KEY] = _binding_of_class(value)
        return []
    name = _PROPERTY_BY_FLAG[flag]
    is_overridden = any(word.startswith(f"{name}=") for word in following)  # in Java, the last one wins
    if f"-{flag}" in own_flags and not is_overridden:
        return [f"-{flag}", value]
    return ["-p", Placed(f"{name}={value}", flag)]


def _binding_of_class(name: str) -> str:
    package, _, simple_name = name.rpartition(".")
    if package.startswith(("site.ycsb", "com.yahoo.ycsb")) and simple_name in _BINDING_BY_CLASS:
        return _BINDING_BY_CLASS[simple_name]
    classes = ", ".join(_BINDING_BY_CLASS)
    raise NotSupportedError(f"-db {printable(name)}: write a database's name or URL, or one of YCSB's {classes}")
