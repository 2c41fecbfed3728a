"""The row that ``db.sql`` returns to an operation with ``reads_values=False``."""

from typing import NoReturn

from ycsbpy.errors import UsageError


class _UnreadRow:
    """Stands for a row that was not decoded. Any use of its values is a script error."""

    def _refuse(self, *_: object) -> NoReturn:
        raise UsageError("this line reads a row's values; remove reads_values=False from the operation")

    __getitem__ = __iter__ = __len__ = __contains__ = __eq__ = __lt__ = __hash__ = __str__ = _refuse

    def __repr__(self) -> str:
        return "<unread row>"


UNREAD_ROW = _UnreadRow()
