"""Writes small logs in each format, imports them, and reads what the import has stored."""

import json
from pathlib import Path

import ycsbpy

TIME = "2027-01-09 16:12:38.696 UTC"


def _message(text, values, milliseconds):
    duration = "" if milliseconds is None else f"duration: {milliseconds:.3f} ms  "
    message = duration + ("statement: " if values is None else "execute <unnamed>: ") + text
    quoted = ("NULL" if value is None else "'" + value.replace("'", "''") + "'" for value in values or ())
    detail = ", ".join(f"${number} = {value}" for number, value in enumerate(quoted, 1))
    return message, detail and f"Parameters: {detail}"


def stderr(text, values=None, *, session=7, database="shop", milliseconds=0.05, prefix=None):
    prefix = prefix or f"{TIME} [{session}] app@{database} "
    message, detail = (part.replace("\n", "\n\t") for part in _message(text, values, milliseconds))
    return f"{prefix}LOG:  {message}\n" + (detail and f"{prefix}DETAIL:  {detail}\n")


def csvlog(text, values=None, *, session=7):
    message, detail = ('"' + part.replace('"', '""') + '"' for part in _message(text, values, 0.05))
    start = f'{TIME},"app","shop",{session},"[local]",6b411a76.{session:x},1,"SELECT",{TIME},3/7,0,LOG,00000'
    return f'{start},{message},{detail},,,,,,,,"","client backend",,0\n'


def jsonlog(text, values=None, *, session=7):
    message, detail = _message(text, values, 0.05)
    record = {"timestamp": TIME, "dbname": "shop", "session_id": f"6b411a76.{session:x}", "error_severity": "LOG"}
    return json.dumps({**record, "message": message, "detail": detail}) + "\n"


def slow(text, *, session=7, fields="# Query_time: 0.000146  Lock_time: 0.000000\n"):
    head = f"# Time: 2027-01-09T16:13:10.459720Z\n# User@Host: app[app] @ localhost []  Id: {session:5}\n"
    return f"{head}{fields}SET timestamp=1799511190;\n{text};\n"


def tidb(text, *, prepared=False, succeeded=True, internal=False):
    fields = {"Time": "2027-01-09T16:13:10.45+08:00", "Conn_ID": 7, "Query_time": 0.0002, "DB": "shop"}
    fields |= {"Is_internal": internal, "Prepared": prepared, "Succ": succeeded}
    return "".join(f"# {name}: {str(value).lower()}\n" for name, value in fields.items()) + f"{text};\n"


def general(text, *, session=7, command="Query"):
    return f"2027-01-09T16:13:10.459631Z\t{session:5} {command}\t{text}\n"


def monitor(*words, client="10.0.0.7:4100", database=0):
    escaped = (
        "".join(chr(byte) if chr(byte).isalnum() and byte < 128 else f"\\x{byte:02x}" for byte in word)
        for word in words
    )
    return f"1799511216.352697 [{database} {client}] " + " ".join(f'"{word}"' for word in escaped) + "\n"


def import_text(folder, text, **options):
    log = folder / "server.log"
    log.write_bytes(text if isinstance(text, bytes) else text.encode())
    return ycsbpy.import_log(log, folder / "app.py", force=True, **options)


def shapes_of(result):
    return {operation.statements: operation.count for operation in result.operations}


def samples_of(result):
    """Each stored transaction, as a list of texts with their values."""
    _, *records = map(json.loads, Path(result.values_file).read_text().splitlines())
    return [[(text, values) for _, text, values in record["statements"]] for record in records]
