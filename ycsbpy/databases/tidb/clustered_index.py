"""Implements ``tidb.cluster_index``, which requests a clustered primary key.

As in go-ycsb, ``tidb.cluster_index=false`` does not force a non-clustered key. The server's default applies, which is
clustered since TiDB 6.4.
"""

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from ycsbpy.databases.mysql.table_design import NONCLUSTERED_KEY_LABEL

if TYPE_CHECKING:
    from ycsbpy.databases.sql.layout import TableDdlOptions

_CLUSTERED_KEY_LABEL = "a CLUSTERED primary key"
_CLUSTERED_CLAUSE = " /*T![clustered_index] CLUSTERED */"


@dataclass(frozen=True, slots=True)
class ClusteredIndexSetting:
    """Whether the user wants a clustered primary key, and the server's default."""

    wants_clustered: bool
    is_set_by_user: bool
    is_clustered_by_default: bool = False
    """Whether the server creates clustered primary keys by default."""

    @property
    def sql_clause(self) -> str:
        """The clause to append to ``PRIMARY KEY``. Servers other than TiDB treat it as a comment."""
        return _CLUSTERED_CLAUSE if self.wants_clustered else ""

    def add_clustered_key_info(self, design: TableDdlOptions, definition: str) -> TableDdlOptions:
        """Return a copy of the table options (``design``) that records whether the primary key is clustered.
        ``definition`` is the table's ``CREATE TABLE`` statement.

        The copy also marks the table for recreation if that may be needed to apply the user's ``tidb.cluster_index``
        setting.
        """
        if _CLUSTERED_CLAUSE in definition:
            design = replace(design, default_options_to_report=(_CLUSTERED_KEY_LABEL,))
        may_differ = (
            NONCLUSTERED_KEY_LABEL in design.non_default_options
            if self.wants_clustered
            else not design.non_default_options
        )
        if self.is_set_by_user and may_differ:
            return replace(design, why_table_must_be_recreated="tidb.cluster_index asks for another primary key")
        return design

    def warning_if_setting_not_applied(self, design: TableDdlOptions | None) -> str:
        """Return a warning if the primary key does not match ``tidb.cluster_index``. ``design`` is ``None`` for a new
        table."""
        if not self.is_set_by_user:
            return ""
        is_ours = design is None or design.has_owner_comment
        advice = "load it with dropdata=true" if is_ours else "drop it before the load"
        if self.wants_clustered:
            is_met = design is None or NONCLUSTERED_KEY_LABEL not in design.non_default_options
            return "" if is_met else f"tidb.cluster_index=true: the table has {NONCLUSTERED_KEY_LABEL}; {advice}"
        if not (
            self.is_clustered_by_default if design is None else _CLUSTERED_KEY_LABEL in design.default_options_to_report
        ):
            return ""
        if self.is_clustered_by_default:
            advice = f"SET GLOBAL tidb_enable_clustered_index = INT_ONLY, and {advice}"
        return f"tidb.cluster_index=false: the table has {_CLUSTERED_KEY_LABEL} all the same, as with true; {advice}"
