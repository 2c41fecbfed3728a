"""The declaration of a property's command-line flag. It is not in ``config``, because help must start without that."""

from typing import NamedTuple


class Flag(NamedTuple):
    """The flag that sets a property.

    - ``metavar``: what the help calls its value. A flag without one is a switch, which sets its property to true, or to
      false if its name begins with ``--no-``.
    - ``is_repeatable``: whether it can be given several times, each adding to a list.
    - ``has_global_env_var``: whether all commands share its environment variable. A file's flag never has that.
    - ``env_var_can_turn_off``: whether a switch's variable can also set false, and so override a file.
    """

    name: str
    metavar: str
    help: str
    is_repeatable: bool = False
    has_global_env_var: bool = True
    env_var_can_turn_off: bool = False


def keyword_of(flag: str) -> str:
    """Return a flag's name in Python, such as ``give_up_after`` for ``--give-up-after``."""
    return flag[2:].replace("-", "_")
