"""Reads a PostgreSQL table's customisations, such as partitions, indexes and grants. The query reads only catalogs, so
it waits for no lock."""

import json
from typing import TYPE_CHECKING, Any

from ycsbpy.databases.sql.layout import OWNER_COMMENT, TableDdlOptions
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ycsbpy.databases.sql.dialect import SqlConnection

_TABLE_INFO_QUERY = """SELECT row_to_json(facts)::text FROM (SELECT
(SELECT partstrat FROM pg_catalog.pg_partitioned_table WHERE partrelid = t.oid) AS partitioning,
(SELECT count(*) FROM pg_catalog.pg_inherits WHERE inhparent = t.oid) AS children,
ARRAY(SELECT relname FROM pg_catalog.pg_index JOIN pg_catalog.pg_class AS i ON i.oid = indexrelid
    WHERE indrelid = t.oid AND NOT indisprimary ORDER BY 1) AS indexes,
ARRAY(SELECT unnest(reloptions) FROM pg_catalog.pg_class WHERE oid IN (t.oid, t.reltoastrelid)
    OR oid IN (SELECT indexrelid FROM pg_catalog.pg_index WHERE indrelid = t.oid AND indisprimary)) AS options,
(SELECT spcname FROM pg_catalog.pg_tablespace WHERE oid = reltablespace) AS tablespace,
(SELECT amname FROM pg_catalog.pg_am WHERE oid = relam AND amname <> 'heap') AS "access method",
relpersistence = 'u' AS "UNLOGGED",
EXISTS (SELECT FROM pg_catalog.pg_inherits WHERE inhrelid = t.oid) AS "a parent table",
EXISTS (SELECT FROM pg_catalog.pg_constraint WHERE t.oid IN (conrelid, confrelid) AND contype IN ('c', 'f'))
    AS "constraints",
EXISTS (SELECT FROM pg_catalog.pg_trigger WHERE tgrelid = t.oid AND tgconstraint = 0) AS "triggers",
EXISTS (SELECT FROM pg_catalog.pg_rewrite WHERE ev_class = t.oid) AS "rules",
relrowsecurity AS "row security",
relreplident <> 'd' AS "a replica identity",
EXISTS (SELECT FROM pg_catalog.pg_publication_rel WHERE prrelid = t.oid) AS "a publication",
EXISTS (SELECT FROM pg_catalog.pg_attribute AS a JOIN pg_catalog.pg_type ON pg_type.oid = atttypid
    WHERE attrelid = t.oid AND attnum > 0
    AND (attstorage <> typstorage OR row_to_json(a)->>'attcompression' <> '')) AS "storage options of columns",
relacl IS NOT NULL OR EXISTS (SELECT FROM pg_catalog.pg_attribute WHERE attrelid = t.oid AND attacl IS NOT NULL)
    AS "grants",
pg_get_userbyid(relowner) <> current_user AS "its owner",
obj_description(t.oid, 'pg_class') IS NOT NULL AS "comments",
EXISTS (SELECT FROM pg_catalog.pg_depend JOIN pg_catalog.pg_rewrite AS r ON r.oid = objid
    WHERE classid = 'pg_catalog.pg_rewrite'::regclass AND refclassid = 'pg_catalog.pg_class'::regclass
    AND refobjid = t.oid AND ev_class <> t.oid) AS "views",
(SELECT count(*) FROM pg_catalog.pg_attribute JOIN pg_catalog.pg_type AS y ON y.oid = atttypid
    WHERE attrelid = t.oid AND attnum > 0 AND attname <> 'ycsb_key' AND (attnotnull OR atthasdef
    OR attcollation <> typcollation OR col_description(t.oid, attnum) IS NOT NULL)) AS columns_with_attributes,
col_description(t.oid, 1) AS key_comment,
(SELECT collname FROM pg_catalog.pg_attribute JOIN pg_catalog.pg_collation AS c ON c.oid = attcollation
    WHERE attrelid = t.oid AND attnum = 1) AS key_collation
FROM pg_catalog.pg_class AS t WHERE t.oid = $1::text::regclass) AS facts"""
"""The query for a table's partitions, indexes and other customisations, as JSON. Boolean columns have readable names,
such as "row security", because reports print these names."""
_NON_PERFORMANCE_TABLE_OPTIONS = ("grants", "its owner", "comments", "views")
_PARTITION_METHOD_BY_CODE = {"h": "hash", "l": "list", "r": "range"}


async def read_table_ddl_options(connection: SqlConnection, table: str) -> TableDdlOptions:
    """Fetch a table's partitions, indexes and other customisations. ``table`` must be quoted."""
    ((text,),) = await connection.fetch_rows(_TABLE_INFO_QUERY, [table])
    info = json.loads(text)
    return TableDdlOptions(
        non_default_options=tuple(_describe_table_ddl_options(info)),
        privileges_and_comments=tuple(name for name in _NON_PERFORMANCE_TABLE_OPTIONS if info[name]),
        reports_inserted_rows_reliably=bool(info["partitioning"]) or not info["children"],
        has_owner_comment=info["key_comment"] == OWNER_COMMENT,
        has_bytewise_key=info["key_collation"] == "C",
        has_column_attributes=bool(info["columns_with_attributes"]),
    )


def _describe_table_ddl_options(info: Mapping[str, Any]) -> Iterator[str]:
    if info["partitioning"]:
        yield f"{format_count(info['children'], 'partition')} by {_PARTITION_METHOD_BY_CODE[info['partitioning']]}"
    elif info["children"]:
        yield format_count(info["children"], "child table")
    yield from (f"the index {name}" for name in info["indexes"])
    yield from dict.fromkeys(info["options"])
    yield from (f"the {kind} {info[kind]}" for kind in ("tablespace", "access method") if info[kind])
    yield from (name for name, value in info.items() if value is True and name not in _NON_PERFORMANCE_TABLE_OPTIONS)
