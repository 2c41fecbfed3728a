"""SQLite's entry in the driver registry."""

from ycsbpy.drivers.server_entry import DatabaseRegistryEntry

SQLITE = DatabaseRegistryEntry(
    name="sqlite",
    title="SQLite",
    driver="ycsbpy.databases.sqlite.driver:SqliteDriver",
    database="ycsbpy.databases.sqlite.database:SqliteDatabase",
    names_in_other_tools=("sqlite3",),
    unsupported_scheme_hints={"sqlite": "write sqlite -p sqlite.db=FILE"},
)
