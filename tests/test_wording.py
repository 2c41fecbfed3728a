"""Suggested commands can be pasted into a shell."""

import os
import shlex
import subprocess

import pytest

import ycsbpy
from ycsbpy.report.storage.journal_folder import recover_report
from ycsbpy.wording import format_command


@pytest.mark.parametrize(
    "word", ["my run$(x)", "my run.json", "it's", '"a"; b', "`x` *", "~", "", "ünï", "a\nb\x1b[0m'7\\", "\udcff"]
)
def test_a_shell_reads_the_words_of_a_suggested_command_unchanged(word, tmp_path):
    command = format_command("printf", "<%s>", word)
    assert command.isprintable()
    printed = subprocess.run(["bash", "-c", command], capture_output=True, check=True, cwd=tmp_path).stdout
    assert printed.decode(errors="surrogateescape") == f"<{word}>"


def test_the_command_that_recovers_a_report_with_an_odd_name_works(tmp_path):
    report, journal, said = tmp_path / "my run$(x).json", tmp_path / "my run$(x).json.unfinished-a", []
    journal.mkdir()
    for path in (report, journal / "document"):
        ycsbpy.load(database="memory", recordcount=1, save=path)
    os.utime(journal / "document", (1, 1))
    recover_report(str(report), said.append)
    *_, command, argument = shlex.split(said[0])
    assert (command, recover_report(argument, said.append)) == ("report", str(tmp_path / "my run$(x).recovered.json"))


def test_text_that_has_no_bytes_is_no_error():
    assert format_command("\ud800").isprintable()


def test_plain_words_have_no_quotes():
    assert format_command("ycsbpy", "load", "-p", "recordcount=5", "--repeat", 3) == (
        "ycsbpy load -p recordcount=5 --repeat 3"
    )
