"""Parses ``SHOW CREATE TABLE`` on MySQL, MariaDB and TiDB to find a table's partitions, indexes and options.

Unrecognised table options are reported verbatim, so vendor-specific options need no extra code.
"""

import re

from ycsbpy.databases.sql.layout import OWNER_COMMENT, TableDdlOptions
from ycsbpy.wording import format_count

NONCLUSTERED_KEY_LABEL = "a NONCLUSTERED primary key"
OWNER_CLAUSE = f" COMMENT '{OWNER_COMMENT}'"

_STRING_LITERAL_PATTERN = r"'(?:[^'\\]|\\.|'')*'"
_FREE_TEXT_OPTION_PATTERN = re.compile(rf"\b(?:COMMENT|CONNECTION)\s*=?\s*{_STRING_LITERAL_PATTERN}", re.DOTALL)
"""Matches the COMMENT and CONNECTION strings, which are removed before parsing. A CONNECTION can contain a password."""
_VERSION_COMMENT_PATTERN = re.compile(r"/\*(?:T!\[\w+\]|[TM]?!\d*)|\*/")
_IGNORED_TABLE_OPTIONS_PATTERN = re.compile(r"\b(?:ENGINE|DEFAULT CHARSET|COLLATE|AUTO_INCREMENT|PAGE_CHECKSUM)=\w+")
_SECONDARY_INDEX_PATTERN = re.compile(r"^\s+(?:\w+ )?(?<!PRIMARY )KEY (`(?:[^`]|``)+`|\S+)", re.MULTILINE)
_COLUMN_ATTRIBUTES_PATTERN = re.compile(
    r"^\s+[`\"](?!YCSB_KEY[`\"]).*?[`\"] \S+?( .*?)?,?$", re.MULTILINE | re.IGNORECASE
)
"""Matches the definition of each column but the key. The group is all that follows its type."""
_USUAL_ATTRIBUTES_PATTERN = re.compile(r" DEFAULT NULL| CHARACTER SET utf16( COLLATE \w+)?")


def parse_table_ddl_options(definition: str, default_engine: str) -> TableDdlOptions:
    """Parse a table's customisations from its ``CREATE TABLE`` text. The storage engine counts only if it is not the
    default."""
    plain = _VERSION_COMMENT_PATTERN.sub("", _FREE_TEXT_OPTION_PATTERN.sub("", definition))
    body, _, rest = plain.partition("\n)")
    options, _, partitions = rest.partition("PARTITION BY ")
    engine = match[1] if (match := re.search(r"\bENGINE=(\w+)", options)) else ""
    traits, admin_attributes = [], []
    if partitions:
        traits.append(_describe_partitions(partitions))
    if engine and engine != default_engine:
        traits.append(f"ENGINE={engine}")
    if re.search(r"PRIMARY KEY .*NONCLUSTERED", body):
        traits.append(NONCLUSTERED_KEY_LABEL)
    traits += ["the index " + name.strip('`"') for name in _SECONDARY_INDEX_PATTERN.findall(body)]
    if re.search(r"^\s+CONSTRAINT |\bCHECK \(", body, re.MULTILINE):
        traits.append("constraints")
    if re.search(r"\bCOMPRESSED\b", body):
        traits.append("compressed columns")
    if others := " ".join(_IGNORED_TABLE_OPTIONS_PATTERN.sub("", options).split()):
        traits.append(others)
    if re.search(r"\bCOMMENT[ =]'", definition.replace(OWNER_CLAUSE, "")):
        admin_attributes.append("comments")
    why_not_emptied = "its history cannot be emptied" if "SYSTEM VERSIONING" in options else ""
    first_column = body.partition(",\n")[0]
    return TableDdlOptions(
        tuple(traits),
        tuple(admin_attributes),
        engine,
        why_not_emptied,
        has_owner_comment=OWNER_CLAUSE in definition,
        has_bytewise_key="utf8mb4_bin" in (first_column if "COLLATE" in first_column else options),
        can_be_emptied=not why_not_emptied,
        has_column_attributes=_has_column_attributes(definition, options),
    )


def _has_column_attributes(definition: str, table_options: str) -> bool:
    """Return whether a column has more than its type. Some servers repeat the table's collation for each column."""
    collation = re.search(r"\bCOLLATE=(\w+)", table_options)
    repeated = f" COLLATE {collation[1]}" if collation else ""
    attributes = _COLUMN_ATTRIBUTES_PATTERN.findall(definition)
    return any(_USUAL_ATTRIBUTES_PATTERN.sub("", text).replace(repeated, "") for text in attributes)


def _describe_partitions(clause: str) -> str:
    """Summarise the clause after ``PARTITION BY``, for example as ``4 partitions by key``."""
    method = re.split(r"[\s(]", clause.removeprefix("LINEAR "))[0].lower()
    number = re.search(r"\bPARTITIONS (\d+)", clause)
    count = int(number[1]) if number else len(re.findall(r"\bPARTITION ", clause))
    return f"{format_count(max(1, count), 'partition')} by {method}"
