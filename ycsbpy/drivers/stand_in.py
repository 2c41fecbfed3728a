"""What a sweep's process has in place of a plugin that only processes of its own may import."""

from typing import TYPE_CHECKING, ClassVar, cast

from ycsbpy.drivers.database import Database, SelectedDriver

if TYPE_CHECKING:
    from ycsbpy.drivers.base import Driver, SyncDriver


class StandIn:
    """A base of the driver class that has a plugin's declarations, but none of its code."""

    real_database: ClassVar[type[Database]]
    """The plugin's class of database, which is a built-in one if the plugin derives from a built-in driver."""


class StandInDatabase(Database):
    """The database of an isolated plugin, whose jobs only the real driver can validate."""

    def __init__(self, choice: SelectedDriver, user_driver: Driver | SyncDriver | None = None) -> None:
        super().__init__(choice, user_driver)
        self._real = cast("type[StandIn]", choice.driver_class).real_database(choice)
        self.supported_query_apis = self._real.supported_query_apis
        self.has_scenario_tables = self._real.has_scenario_tables
        self.traits = self._real.traits._replace(needs_isolated_worker=True)

    def is_login_refusal(self, error: BaseException) -> bool:
        return self._real.is_login_refusal(error)

    def driver_for_config_validation(self) -> None:
        return None
