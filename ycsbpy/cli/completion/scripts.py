"""Completion scripts for bash, zsh and fish. Importing this module registers them with click.

The scripts differ from click's own in two ways:

- Bash splits words at ``=`` and ``:``, which would break up ``requestdistribution=zi``. The bash script therefore
  passes the whole line to Python. Python returns only the part that bash replaces, here ``zipfian``.
- The bash and zsh scripts add no space after ``NAME=`` or a folder, so that the user can keep typing.
"""

import os
import re
from pathlib import PurePath
from typing import TYPE_CHECKING, ClassVar

from click.shell_completion import BashComplete, FishComplete, ZshComplete, add_completion_class, split_arg_string

if TYPE_CHECKING:
    from typing import Any

    from click.shell_completion import CompletionItem, ShellComplete

NO_TRAILING_SPACE = "nospace"
"""The completion type that stops the shell from appending a space."""

_SPECIAL_CHAR_PATTERN = re.compile(r"([^A-Za-z0-9_@%+=:,./~-])")

_BASH_SCRIPT = """\
# Completion of %(prog_name)s in bash: source <(%(prog_name)s completion bash)
%(complete_func)s() {
    local type value
    COMPREPLY=()
    while IFS=, read -r type value; do
        case $type in
            plain) COMPREPLY+=("$value") ;;
            nospace) COMPREPLY+=("$value"); compopt -o nospace ;;
            file) compopt -o default ;;
            dir) compopt -o dirnames ;;
        esac
    done < <(COMP_LINE="${COMP_LINE:0:COMP_POINT}" COMP_WORDBREAKS="$COMP_WORDBREAKS" \\
        %(complete_var)s=bash_complete "$1" 2>/dev/null)
}
complete -o nosort -F %(complete_func)s %(prog_name)s
"""

_ZSH_SCRIPT = """\
#compdef %(prog_name)s
# Completion of %(prog_name)s in zsh: source <(%(prog_name)s completion zsh)
%(complete_func)s() {
    local -a plain described open open_described response
    local type key about
    response=("${(@f)$(COMP_WORDS="${words[*]}" COMP_CWORD=$((CURRENT-1)) \\
        %(complete_var)s=zsh_complete ${words[1]} 2>/dev/null)}")
    for type key about in ${response}; do
        case $type in
            plain) if [[ $about == _ ]]; then plain+=("$key"); else described+=("$key:$about"); fi ;;
            nospace) if [[ $about == _ ]]; then open+=("$key"); else open_described+=("$key:$about"); fi ;;
            dir) _path_files -/ ;;
            file) _path_files -f ;;
        esac
    done
    (( $#described )) && _describe -V unsorted described -U
    (( $#open_described )) && _describe -V unsorted open_described -U -S ''
    (( $#plain )) && compadd -U -V unsorted -a plain
    (( $#open )) && compadd -U -V unsorted -S '' -a open
}
if [[ $zsh_eval_context[-1] == loadautofunc ]]; then
    %(complete_func)s "$@"
else
    compdef %(complete_func)s %(prog_name)s
fi
"""


@add_completion_class
class BashCompletion(BashComplete):
    """Bash completion that splits the command line in Python, because bash also splits words at ``=`` and ``:``."""

    source_template: ClassVar[str] = _BASH_SCRIPT

    def source(self) -> str:
        """Return the text of the bash completion script."""
        return self.source_template % self.source_vars()  # unlike click, this does not run bash to check its version

    def get_completion_args(self) -> tuple[list[str], str]:
        line = os.environ.get("COMP_LINE", "")
        words = split_arg_string(line)
        names = [number for number, word in enumerate(words) if PurePath(word).name == self.prog_name]
        words = words[names[0] + 1 :] if names else words[1:]  # skip words such as "sudo" or "A=b"
        partial_word = words.pop() if words and not line[-1:].isspace() else ""
        self._kept_prefix = _prefix_kept_by_bash(partial_word, os.environ.get("COMP_WORDBREAKS", ""))
        return words, partial_word

    def format_completion(self, item: CompletionItem[Any]) -> str:
        value = _SPECIAL_CHAR_PATTERN.sub(r"\\\1", str(item.value).removeprefix(self._kept_prefix))
        return f"{item.type},{value}"


@add_completion_class
class ZshCompletion(ZshComplete):
    """Zsh completion that appends no space after ``NAME=`` or a folder."""

    source_template: ClassVar[str] = _ZSH_SCRIPT


@add_completion_class
class FishCompletion(FishComplete):
    """Tab completion for the fish shell.

    Unlike bash and zsh, fish needs no custom script to suppress the trailing space after ``NAME=`` or a folder.
    """

    def format_completion(self, item: CompletionItem[Any]) -> str:
        if item.type == NO_TRAILING_SPACE:
            item.type = "plain"
        return super().format_completion(item)


COMPLETION_BY_SHELL: dict[str, type[ShellComplete]] = {
    "bash": BashCompletion,
    "zsh": ZshCompletion,
    "fish": FishCompletion,
}


def _prefix_kept_by_bash(partial_word: str, separators: str) -> str:
    """Return the typed word up to its last separator, such as ``=``.

    Bash replaces only the text after the separator, so completions must omit this prefix.
    """
    if partial_word.startswith("-") and "=" in partial_word:  # click only completes the part after --flag=
        partial_word = partial_word.partition("=")[2]
    end = max((partial_word.rfind(char) for char in separators if not char.isspace()), default=-1)
    return partial_word[: end + 1]
