"""Checks that a user's functions take the database handle (``db``) and the random generator (``draw``) first.

These two are passed by position, and settings by name. Without the check, ``async def buy(db, price)`` would silently
receive the random generator as ``price``.
"""

from typing import TYPE_CHECKING

from ycsbpy.config.properties import find_property
from ycsbpy.config.user_code import signature_of
from ycsbpy.errors import UsageError
from ycsbpy.scenario.script import source_location_of

if TYPE_CHECKING:
    import inspect

    from ycsbpy.scenario.definition import RegisteredFunction, Scenario

_POSITIONAL_ARGUMENTS = ("db", "draw")
_DB_ARGUMENT_ALIASES = ("table", "target")
"""Other names that a user's function may give its first argument, the database handle, as in ``async def read(table,
…)``. They are listed so that they are not mistaken for the ycsbpy settings of the same names."""


def check_signature(step: RegisteredFunction, scenario: Scenario) -> None:
    """Raise ``UsageError`` if a user's function does not start with the required arguments, such as the database handle
    ``db``.

    For example, if ``price`` is a setting, ``async def setup(price)`` has evidently forgotten ``db``. Call this after
    the script has declared all its settings.
    """
    takes_draw = step in scenario.operations.values() or step in scenario.load_steps
    roles = _POSITIONAL_ARGUMENTS if takes_draw else _POSITIONAL_ARGUMENTS[:1]
    arguments = list(signature_of(step.function).parameters.values())
    if any(argument.kind is argument.VAR_POSITIONAL for argument in arguments[:1]):
        return
    for role, argument in zip(roles, arguments, strict=False):
        if _is_misplaced_in_signature(argument, role, scenario):
            further = [each.name for each in arguments if _is_misplaced_in_signature(each, role, scenario)]
            names = dict.fromkeys([*roles, *further, *(each.name for each in step.arguments)])
            function = getattr(step.function, "__name__", step.name)
            raise UsageError(
                f"{source_location_of(step.function)}: {step.name}: {argument.name} stands in the place of {role}; "
                f"write async def {function}({', '.join(names)})"
            )


def _is_misplaced_in_signature(argument: inspect.Parameter, expected_name: str, scenario: Scenario) -> bool:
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
