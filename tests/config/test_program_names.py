"""Results name only the program of a user's command."""

import subprocess

import pytest

from ycsbpy.config.masking import mask_command_line
from ycsbpy.config.shell_commands import describe_function_error, program_of


@pytest.mark.parametrize(
    ("command", "program"),
    [
        ('curl -H "Authorization: Bearer X" -d {"pin":"Y"} http://db/failover', "curl"),
        ("  ./kill-store.sh", "./kill-store.sh"),
        ("'/my tools/stop' X", "'/my tools/stop'"),
        ('"$HOME"/stop X', '"$HOME"/stop'),
        ("curl;X", "curl"),
        ("curl<<<X", "curl"),
        ("curl\nX", "curl"),
        ("curl 'X", "curl"),
        ('A=X B=\'X X\' C="X \\" X" D=X\\ X E= psql X', "psql"),
        ("A=X; B=X && \\\n psql X", "psql"),
        ('A=$(echo X ") X") B=`echo X` C="$(echo "X X")" psql X', "psql"),
        ("# X\n(2>/dev/null psql X)", "psql"),
        ("{ psql X; }", "psql"),
        ("A=X", "sh"),
        ("A+=X psql", "sh"),
        ("A='X X psql", "sh"),
        ("A=${B:-X X} psql", "sh"),
        ("A=$(echo $(echo X) X) psql", "sh"),
        ("$(echo X) X", "sh"),
        ("<<END\nX\nEND", "sh"),
        pytest.param("A=$(" + "$abc" * 5000, "sh", id="long"),
    ],
)
def test_the_program_is_the_first_word_that_is_no_assignment(command, program):
    assert program_of(command) == program_of(program) == program


@pytest.mark.parametrize("flag", ["--during", "--before", "--server"])
def test_a_stored_command_line_has_only_the_program(flag):
    words = [flag, "A=X curl X", f"{flag}=A=X curl X", "--threads", "4"]
    assert mask_command_line(words) == [flag, "curl", f"{flag}=curl", "--threads", "4"]


@pytest.mark.parametrize("command", [["curl", "-d", "pin=1234"], "curl -d pin=1234"])
def test_the_error_of_a_function_has_only_the_program_that_it_ran(command):
    for error in (subprocess.CalledProcessError(7, command), subprocess.TimeoutExpired(command, 5)):
        assert ("curl" in describe_function_error(error), "1234" in describe_function_error(error)) == (True, False)
