"""Lists the public interface of the installed ycsbpy: ``python public_interface.py MODULE... > interface.txt``.

Each line has a name, a colon, and the words that callers rely on. For a function these are its parameters in their
order; ``=`` marks one with a default, and those after ``*`` have no position.
"""

import enum
import importlib.metadata
import inspect
import pkgutil
import sys

import click

from ycsbpy.cli.app import app
from ycsbpy.config.properties import PROPERTIES
from ycsbpy.drivers.registry import driver_class
from ycsbpy.drivers.server_names import SERVER_DRIVERS


def interface(modules):
    """Name → words."""
    entries = {f"driver {entry.name}": [] for entry in importlib.metadata.entry_points(group="ycsbpy.drivers")}
    entries |= {f"property {entry.name}": [*entry.choices, *dict(entry.aliases)] for entry in PROPERTIES}
    for database in SERVER_DRIVERS:
        own = driver_class(database).properties
        entries[f"driver {database}"] = [entry.name for entry in own]
        entries |= {f"property {entry.name}": [*entry.choices, *dict(entry.aliases)] for entry in own}
    entries |= _commands("command ycsbpy", app)
    for path in modules:
        module = pkgutil.resolve_name(f"{path}:")
        for name in module.__all__:
            value = getattr(module, name)
            entries[f"python {path} {name}"] = [] if isinstance(value, enum.EnumType) else parameters(value)
            for member in _members(value):
                entries[f"python {path} {name}.{member}"] = parameters(getattr(value, member, None))
    return entries


def parameters(value):
    try:
        signature = inspect.signature(value)
    except (TypeError, ValueError):
        return []
    words = []
    for one in signature.parameters.values():
        if one.kind >= one.VAR_POSITIONAL and "*" not in words:
            words.append("*")
        if one.kind in (one.VAR_POSITIONAL, one.VAR_KEYWORD):
            words.append("*more=" if one.kind is one.VAR_POSITIONAL else "**more=")
        elif one.name != "self":
            words.append(one.name + "=" * (one.default is not one.empty))
    return words


def breaks(name, old, new, *, positions=True):
    """What a caller of ``old`` notices in ``new``, which is None if the name is gone."""
    if new is None:
        return [f"{name} is gone"]
    found = [f"{name} lost {word}" for word in old if word != "*" and word not in new and f"{word}=" not in new]
    if name.startswith("python"):
        found += [f"{name} requires {word}" for word in new if word[-1] not in "=*" and word not in old]
        before, now = (" ".join(words).replace("=", "").partition("*")[0].split() for words in (old, new))
        if positions and now[: len(before)] != before:
            found.append(f"{name} changed the positions of {', '.join(before)}")
    return found


def _members(value):
    ours = [base for base in getattr(value, "__mro__", ()) if base.__module__.startswith("ycsbpy")]
    names = {name for base in ours for name in (*vars(base), *inspect.get_annotations(base))}
    return sorted(name for name in {*names, *getattr(value, "__members__", ())} if not name.startswith("_"))


def _commands(name, command):
    arguments = [one for one in command.params if isinstance(one, click.Argument)]
    entries = {name: [f"ARGUMENT{number}" for number, _ in enumerate(arguments, 1)]}
    for one in command.params:
        if one not in arguments:
            entries[name] += [*one.opts, *one.secondary_opts, *([one.envvar] if one.envvar else [])]
    context = click.Context(command)
    for below in command.list_commands(context) if isinstance(command, click.Group) else ():
        entries |= _commands(f"{name} {below}", command.get_command(context, below))
    return entries


if __name__ == "__main__":
    for key, words in interface(sys.argv[1:]).items():
        print(f"{key}:", *words)
