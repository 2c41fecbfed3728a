"""Which edits of a scenario's files change the checksum of its schema."""

import pytest

from ycsbpy.scenario.script import ScenarioSourceFile
from ycsbpy.scenario.source_literals import checksum_of_sql_in_functions

FILES = {
    "shop.py": '''
from pathlib import Path
import ycsbpy

shop = ycsbpy.Scenario("shop")
INDEXED = ["price"]

async def add_view(db):
    await db.sql("CREATE VIEW cheap AS SELECT 1")

@shop.schema
async def create(db):
    """A docstring."""
    await db.sql(Path(__file__).with_name("schema.sql").read_text())  # a remark
    for column in INDEXED:
        await db.sql(f"CREATE INDEX ON item ({column})")
    await add_view(db)

@shop.operation
async def look(db, draw):
    await db.sql("SELECT 2")
''',
    "schema.sql": "-- Dumped on Monday\n\\restrict abc\nCREATE TABLE item (price int DEFAULT '--0');",
}


def checksum(folder, old="", new=""):
    folder.mkdir()
    for name, text in FILES.items():
        (folder / name).write_text(text.replace(old, new))
    return checksum_of_sql_in_functions(
        ScenarioSourceFile.read(str(folder / "shop.py")).load_fresh_copy().schema_steps.values()
    )


@pytest.mark.parametrize(
    ("old", "new", "is_change"),
    [
        ("a remark", "another remark", False),
        ("A docstring", "More", False),
        ("Monday", "Tuesday's noon", False),
        ("restrict abc", "restrict xyz", False),
        ("CREATE VIEW", "CREATE  /* new */ VIEW", False),
        ("column", "name", False),
        ("SELECT 2", "SELECT 3", False),
        ("    await add_view(db)", '    print("CREATE it", INDEXED)\n    await add_view(db)', False),
        ("    await add_view(db)", "    await add_view(db)\n    await sleep(2)", False),
        ("    await add_view(db)", '    await add_view(db)\n    note = "done"\n    assert note, "why"', False),
        ("    await add_view(db)", '    await add_view(db)\n    print(await db.sql("ANALYZE"))', True),
        ("    for column in", '    INDEXED.append("id")\n    for column in', True),
        ("    for column in INDEXED", '    names = ["id"]\n    for column in names + INDEXED', True),
        ("        await db.sql(f", '        if column == "price":\n            continue\n        await db.sql(f', True),
        ("CREATE INDEX", "CREATE UNIQUE INDEX", True),
        ('["price"]', '["price", "id"]', True),
        ("cheap", "dear", True),
        ("--0", "--1", True),
    ],
)
@pytest.mark.long
def test_only_other_statements_are_a_change(tmp_path, old, new, is_change):
    assert old in "".join(FILES.values())
    assert (checksum(tmp_path / "before") != checksum(tmp_path / "after", old, new)) == is_change
