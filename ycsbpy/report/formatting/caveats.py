"""Until its last importer has moved."""

from ycsbpy.wording import format_truncated_list

__all__ = ["format_truncated_list"]
