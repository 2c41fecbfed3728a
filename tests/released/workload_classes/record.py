"""Records what releases do with the cases: ``python record.py RELEASE=PYTHON... [CASE...]``.

Each ``PYTHON`` is an interpreter that has that release installed. Other releases and cases keep their results.
"""

import json
import secrets
import subprocess
import sys
import tempfile
from pathlib import Path

RECORDED = Path(__file__).with_name("recorded.json")


def read_recorded():
    """Return the results by case, and by ``DATABASE RELEASE``. The file has equal results only once."""
    stored = json.loads(RECORDED.read_text()) if RECORDED.exists() else {}
    return {
        case: {origin: result for origins, result in results.items() for origin in origins.split(", ")}
        for case, results in stored.items()
    }


def write_recorded(recorded):
    cases = []
    for case, results in sorted(recorded.items()):
        origins = {}
        for origin, result in sorted(results.items()):
            origins.setdefault(json.dumps(result, ensure_ascii=False), []).append(origin)
        lines = ",\n".join(f'  "{", ".join(names)}":\n    {result}' for result, names in origins.items())
        cases.append(f'"{case}": {{\n{lines}\n}}')
    RECORDED.write_text("{\n" + ",\n".join(cases) + "\n}\n")


def play(database, properties, names):
    """Print the results of the installed release."""
    from class_cases import CASES
    from class_sessions import Session

    for name in names or CASES:
        with tempfile.TemporaryDirectory() as folder:
            where = properties or {"sqlite.db": f"{folder}/db"}
            result = Session(database, where, f"t{secrets.token_hex(6)}", folder).play(CASES[name])
        print(json.dumps([name, result]), flush=True)


def record(pythons, names):
    sys.path.insert(0, str(Path(__file__).parents[2] / "support"))
    from servers import MariaDB, PostgreSQL

    with PostgreSQL() as postgres, MariaDB() as mariadb:
        places = {"sqlite": {}, "pg": postgres.properties, "mysql": mariadb.properties}
        for release, python in pythons.items():
            for database, properties in places.items():
                print(f"recording {release} on {database}", flush=True)
                command = [python, __file__, "--play", json.dumps([database, properties, names])]
                output = subprocess.run(command, stdout=subprocess.PIPE, check=True).stdout
                recorded = read_recorded()
                for name, result in map(json.loads, output.splitlines()):
                    recorded.setdefault(name, {})[f"{database} {release}"] = result
                write_recorded(recorded)


if __name__ == "__main__":
    words = sys.argv[1:]
    if words[:1] == ["--play"]:
        play(*json.loads(words[1]))
    else:
        record(dict(word.split("=", 1) for word in words if "=" in word), [word for word in words if "=" not in word])
