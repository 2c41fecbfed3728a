"""Names a user's shell command in results. Any argument may be a secret, so results show only the program."""

import re

_SINGLE_QUOTED = r"'[^']*'"
_VARIABLE = r"\$(?:\w++|\{\w+\})"
_DOUBLE_QUOTED = rf'"(?:[^"\\$`]|\\.|{_VARIABLE})*"'
_WORD_PART = rf"""[^\s;&|()<>'"`$\\]|\\.|{_VARIABLE}|{_SINGLE_QUOTED}|{_DOUBLE_QUOTED}"""
_SUBSTITUTION = rf"\$\((?:{_WORD_PART}|[\s|<>])*\)|`[^`\\]*`"
_ASSIGNMENT = rf'\w+=(?>{_WORD_PART}|{_SUBSTITUTION}|"(?:{_SUBSTITUTION})")*+(?=[\s;&|])'
_REDIRECTION = rf"\d*(?:>>|>|<)&?\s*(?>{_WORD_PART})++"
_BEFORE_PROGRAM = rf"[\s;&|(]|\\\n|[{{!]\s|#[^\n]*|{_REDIRECTION}|{_ASSIGNMENT}"
_PROGRAM = rf"(?>{_BEFORE_PROGRAM})*+((?>{_WORD_PART})++)(?![$`'\"])"


def program_of(command: str) -> str:
    """Return a shell command's first word that is no assignment, or ``sh`` if only a shell could find that word.

    >>> program_of('TOKEN="a b" curl -d pin=1234'), program_of("$(cat secret) now")
    ('curl', 'sh')
    """
    found = re.match(_PROGRAM, command, re.DOTALL)
    return found[1] if found and "=" not in found[1] else "sh"


def describe_function_error(error: BaseException) -> str:
    """Describe what a user's function has raised, without the arguments of a command that it has run."""
    import subprocess

    if not isinstance(error, subprocess.CalledProcessError | subprocess.TimeoutExpired):
        return f"{type(error).__name__}: {error}"
    program = program_of(str(error.cmd[0] if isinstance(error.cmd, list | tuple) else error.cmd))
    if isinstance(error, subprocess.TimeoutExpired):
        return f"TimeoutExpired: {program} did not end within {error.timeout:g} s"
    return f"CalledProcessError: {program} ended with exit code {error.returncode}"
