"""The shell's prompt with line editing (readline), completion and a persistent history.

The history is the file ``shell_history`` in the user's state folder, readable by its owner only. Each line is saved at
once, so nothing is lost if several shells run or one is killed. Without readline, the prompt still works.
"""

import contextlib
import os
from typing import TYPE_CHECKING

from ycsbpy.cli.shell.language import COMMANDS, canonical_command_name, quote_bytes, split_words
from ycsbpy.config.user_folders import state_folder
from ycsbpy.config.values import printable
from ycsbpy.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path
    from types import ModuleType

    from ycsbpy.cli.shell.shell import Shell

MAX_HISTORY_LINES = 2_000
"""The number of lines kept in the history."""
_MAX_KEY_COMPLETIONS = 1_000
"""The number of most recent keys that completion offers."""


def history_file() -> Path:
    """Return the path of the shell's history file."""
    return state_folder() / "shell_history"


def read_interactive_input(shell: Shell) -> Iterator[str]:
    """Read lines until Ctrl-D. Ctrl-C discards the current line."""
    history = ShellHistory(_import_readline(), history_file())
    history.load()
    _install_completer(history.readline, shell)
    try:
        while True:
            try:
                line = input(f"{printable(shell.table)}> ")
            except KeyboardInterrupt:
                print("^C")
                continue
            except EOFError:
                print()  # so that the next prompt starts on a new line
                return
            history.add(line)
            yield line
    finally:
        if history.readline is not None:
            history.readline.set_completer(None)


class ShellHistory:
    """The shell's persistent command history. If its file is unusable, the history covers only this session."""

    def __init__(self, readline: ModuleType | None, path: Path) -> None:
        self.readline = readline
        self._path = path

    def load(self) -> None:
        """Read the history file and shorten it to ``MAX_HISTORY_LINES`` lines."""
        if self.readline is None:
            return
        self.readline.set_auto_history(False)
        self.readline.clear_history()
        self.readline.set_history_length(MAX_HISTORY_LINES)
        with contextlib.suppress(OSError):
            self._path.parent.mkdir(parents=True, exist_ok=True, mode=0o700)
            os.close(os.open(self._path, os.O_CREAT | os.O_WRONLY | os.O_CLOEXEC, 0o600))
            self.readline.read_history_file(str(self._path))
            if self.readline.get_current_history_length() >= MAX_HISTORY_LINES:
                self.readline.write_history_file(str(self._path))

    def add(self, line: str) -> None:
        """Add a line, unless it is empty or repeats the previous one."""
        if self.readline is None or not line.strip():
            return
        length = self.readline.get_current_history_length()
        if length and self.readline.get_history_item(length) == line:
            return
        self.readline.add_history(line)
        with contextlib.suppress(OSError):
            self.readline.append_history_file(1, str(self._path))


def tables_in_history() -> list[str]:
    """Return the table names used in ``table`` commands in the shell history."""
    try:
        lines = history_file().read_text(encoding="utf-8", errors="replace").splitlines()
    except OSError:
        return []
    used = (line.split() for line in lines)
    return sorted({typed[1] for typed in used if len(typed) == 2 and typed[0].lower() == "table"})


def completion_candidates(shell: Shell, before: str, text: str) -> list[str]:
    """Return the completions for ``text``. ``before`` is the preceding part of the line."""
    try:
        previous_words = [word.decode(errors="replace") for word in split_words(before)]
    except UsageError:  # inside quotes
        return []
    if not previous_words:
        return [f"{name} " for name in COMMANDS if name.startswith(text.lower())]
    return [
        candidate
        for candidate in _argument_candidates(shell, canonical_command_name(previous_words[0]), previous_words[1:])
        if candidate.startswith(text)
    ]


def _argument_candidates(shell: Shell, command: str, previous_words: list[str]) -> list[str]:
    position = len(previous_words)
    if command == "help" and position == 0:
        return [f"{name} " for name in COMMANDS]
    if command == "table" and position == 0:
        return [f"{name} " for name in shell.tables]
    if command in ("read", "scan", "insert", "update", "delete") and position == 0:
        return [f"{quote_bytes(key)} " for key in list(shell.keys)[-_MAX_KEY_COMPLETIONS:]]
    if command in ("insert", "update"):
        given = {word.partition("=")[0] for word in previous_words[1:]}
        return [f"{name}=" for name in shell.fields if name not in given]
    if command == "read" or (command == "scan" and position > 1):
        return [f"{name} " for name in shell.fields if name not in previous_words[1:]]
    return []


def _import_readline() -> ModuleType | None:
    try:
        import readline
    except ImportError:
        return None
    return readline


def _install_completer(readline: ModuleType | None, shell: Shell) -> None:
    if readline is None:
        return
    matches: list[str] = []

    def complete(text: str, state: int) -> str | None:
        if state == 0:
            matches[:] = completion_candidates(shell, readline.get_line_buffer()[: readline.get_begidx()], text)
        return matches[state] if state < len(matches) else None

    readline.set_completer(complete)
    readline.set_completer_delims(" \t")
    libedit = "libedit" in (readline.__doc__ or "")
    readline.parse_and_bind("bind ^I rl_complete" if libedit else "tab: complete")
