"""In Python, a load that a bug in the scenario fails raises that bug."""

import asyncio

import pytest

import ycsbpy
from ycsbpy.errors import RunError

SCENARIO = """import ycsbpy

shop = ycsbpy.Scenario("shop", recordcount=300)

@shop.load
async def add(db, draw):
    await db.put(b"key" + (draw.number if {is_broken} else b"%d" % draw.number), b"value")

@shop.operation
async def look(db, draw):
    await db.get(b"key1")
"""


def load_on_a_loop(*files, **options):
    return asyncio.run(ycsbpy.load_async(*files, **options))


@pytest.mark.parametrize("load", [ycsbpy.load, load_on_a_loop])
@pytest.mark.parametrize("is_broken", ["True", "draw.number == 299"], ids=["always", "once"])
def test_the_error_has_the_users_line_and_the_report_is_saved(tmp_path, load, is_broken):
    (script := tmp_path / "shop.py").write_text(SCENARIO.format(is_broken=is_broken))
    with pytest.raises(RunError) as caught:
        load(str(script), database="memory", save=tmp_path / "load.json")
    message, line = str(caught.value).splitlines()
    assert message.startswith("shop.py:7: ")
    assert "TypeError" in message
    assert line.strip().startswith("await db.put(")
    assert ycsbpy.read_document(tmp_path / "load.json").exit_code == 1
