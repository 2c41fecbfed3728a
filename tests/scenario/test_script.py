"""A scenario's file that is also a program."""

import pytest
from click.testing import CliRunner

from ycsbpy.cli.app import app

SCENARIO = """import asyncio, ycsbpy
shop = ycsbpy.Scenario("shop", recordcount=5)
@shop.load
async def fill(db, draw): await db.put(b"k", b"v")
@shop.operation
async def view(db, draw): await db.get(b"k")
"""


def run(file):
    return CliRunner().invoke(app, ["run", "memory", "-P", str(file), "-p", "operationcount=5"])


@pytest.mark.parametrize(
    "call",
    [
        'ycsbpy.run(shop, database="memory")',
        'ycsbpy.load(__file__, database="memory")',
        'asyncio.run(ycsbpy.run_async(workload=shop, database="memory"))',
        'ycsbpy.capacity(shop, database="memory", slo="p99 < 1s")',
        'ycsbpy.sweep(shop, database="memory", vary={"threadcount": [1, 2]})',
        'ycsbpy.verify_data(shop, database="memory")',
        'ycsbpy.drop(shop, database="memory")',
    ],
)
@pytest.mark.release
def test_a_file_that_starts_its_scenario_needs_a_guard(call, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    file = tmp_path / "shop.py"
    file.write_text(f"{SCENARIO}{call}\n")
    refused = run(file)
    (line,) = refused.output.splitlines()
    assert refused.exit_code == 2
    assert "shop.py:7: " in line
    assert 'if __name__ == "__main__":' in line
    file.write_text(f'{SCENARIO}if __name__ == "__main__":\n    {call}\n')
    assert run(file).exit_code == 0
