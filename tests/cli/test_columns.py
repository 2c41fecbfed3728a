"""Text tables and formatted numbers."""

from __future__ import annotations

import pytest

from ycsbpy.cli.terminal.columns import format_columns
from ycsbpy.wording import format_count


def test_numbers_are_set_to_the_right_and_words_to_the_left() -> None:
    rows = [("1", "h:1", "9"), ("55", "host:26360", "1000")]
    assert format_columns(("Store", "Address", "Regions"), rows, numeric_columns={"Store", "Regions"}) == [
        "Store  Address     Regions",
        "-----  -------     -------",
        "    1  h:1               9",
        "   55  host:26360     1000",
    ]
    assert format_columns(("Store", "Address"), [("1", "h:1")], underlined=False) == ["Store  Address", "1      h:1"]


@pytest.mark.parametrize(
    ("number", "text"), [(0, "0 Regions"), (1, "1 Region"), (2, "2 Regions"), (1000, "1,000 Regions")]
)
def test_one_is_singular(number: int, text: str) -> None:
    assert format_count(number, "Region") == text
