"""Suggested commands can be pasted into a shell."""

import subprocess

import pytest

from ycsbpy.wording import format_command


@pytest.mark.parametrize(
    "word", ["my run$(x)", "my run.json", "it's", '"a"; b', "`x` *", "~", "", "ünï", "a\nb\x1b[0m'7\\", "\udcff"]
)
def test_a_shell_reads_the_words_of_a_suggested_command_unchanged(word, tmp_path):
    command = format_command("printf", "<%s>", word)
    assert command.isprintable()
    printed = subprocess.run(["bash", "-c", command], capture_output=True, check=True, cwd=tmp_path).stdout
    assert printed.decode(errors="surrogateescape") == f"<{word}>"


def test_plain_words_have_no_quotes():
    assert format_command("ycsbpy", "load", "-p", "recordcount=5", "--repeat", 3) == (
        "ycsbpy load -p recordcount=5 --repeat 3"
    )
