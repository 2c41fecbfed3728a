"""The base of the fake SQL sessions on which scenarios run to reveal their statements."""

from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, Any

from ycsbpy.drivers.sessions import NO_KEY_VALUE_API_MESSAGE, Session
from ycsbpy.errors import NotSupportedError
from ycsbpy.scenario.db import Db, TableHandle

if TYPE_CHECKING:
    from ycsbpy._native.channels import Rows


class FakeSqlSession(Session, ABC):
    """Responds to statements without a server. Scenarios reach it through a real ``Db``, so they can make any call."""

    def make_db[DbT: Db](self, kind: type[DbT]) -> DbT:
        """Create a ``Db`` whose statements go to this session."""
        table = TableHandle(
            self,
            is_raw_kv_mode=False,
            has_transactions=True,
            pessimistic=False,
            max_retries=0,
            timeout_s=0,
            is_dry_run=True,
        )
        return kind(table, self)

    @abstractmethod
    async def sql(self, text: str, values: tuple[object, ...]) -> Rows: ...

    def _key_value_unsupported_error(self) -> NotSupportedError:
        return NotSupportedError(NO_KEY_VALUE_API_MESSAGE)

    def begin(self, *, pessimistic: bool = False, isolation: str = "") -> Any:
        return self

    async def commit(self) -> None:
        pass

    async def rollback(self) -> None:
        pass
