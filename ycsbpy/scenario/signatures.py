"""Checks that a scenario's functions take ``db`` and ``draw`` as their first arguments.

These two are passed by position, and all others by name. So in ``async def buy(db, fast)``, ``fast`` would receive the
``Draw`` instead of the parameter, and the function would silently do the wrong work.
"""

from __future__ import annotations

import inspect
from typing import TYPE_CHECKING

from ycsbpy.config.properties import find_property
from ycsbpy.errors import UsageError
from ycsbpy.scenario.script import source_location_of

if TYPE_CHECKING:
    from ycsbpy.scenario.definition import Scenario, Step

__all__ = ["check_signature"]

_POSITIONAL_ARGUMENTS = ("db", "draw")
_DB_ARGUMENT_ALIASES = ("table", "target")
"""Other names that a user's function may give its first argument, ``db``, as in ``async def read(table, draw)``.

They need an exemption because they are also names of settings, which are normally rejected in that position.
"""


def check_signature(step: Step, scenario: Scenario) -> None:
    """Raise ``UsageError``, showing the correct signature, if a user's function omits its leading ``db`` or ``draw``
    argument.

    Call this after the whole script has been imported, because the check needs the names of all the script's settings.
    """
    takes_draw = step in scenario.operations.values() or step in scenario.load_steps
    roles = _POSITIONAL_ARGUMENTS if takes_draw else _POSITIONAL_ARGUMENTS[:1]
    arguments = list(inspect.signature(step.function).parameters.values())
    if any(argument.kind is argument.VAR_POSITIONAL for argument in arguments[:1]):
        return
    for role, argument in zip(roles, arguments, strict=False):
        if _is_argument_in_wrong_position(argument, role, scenario):
            further = [each.name for each in arguments if _is_argument_in_wrong_position(each, role, scenario)]
            names = dict.fromkeys([*roles, *further, *(each.name for each in step.arguments)])
            function = getattr(step.function, "__name__", step.name)
            raise UsageError(
                f"{source_location_of(step.function)}: {step.name}: {argument.name} stands in the place of {role}; "
                f"write async def {function}({', '.join(names)})"
            )


def _is_argument_in_wrong_position(argument: inspect.Parameter, expected_name: str, scenario: Scenario) -> bool:
    name = argument.name
    if argument.kind in (argument.KEYWORD_ONLY, argument.VAR_KEYWORD):
        return True
    if name == expected_name or (
        expected_name == "db" and name in _DB_ARGUMENT_ALIASES and name not in scenario.parameters
    ):
        return False
    declared = (*scenario.parameters, *scenario.lookups, *scenario._derived)  # noqa: SLF001  ours
    is_filled_by_name = name in declared or find_property(name) is not None
    has_default = argument.default is not argument.empty and argument.default is not None
    return is_filled_by_name or has_default or name in _POSITIONAL_ARGUMENTS
