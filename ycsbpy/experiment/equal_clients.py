"""Gives all servers of a sweep the same client.

On its own, a run chooses its engine threads and workers by the product, and by whether the server's address is a
local one. TiKV clusters keep their defaults, which fit the size of their stores; the result names a difference.
"""

from typing import TYPE_CHECKING

from ycsbpy.drivers.registry import make_database
from ycsbpy.processes.cpus import usable_cores
from ycsbpy.runner.process_count import local_addresses, max_auto_processes
from ycsbpy.scenario.workers_property import workers_setting

if TYPE_CHECKING:
    from ycsbpy.config import Config
    from ycsbpy.experiment.plan import SweepPlan

_CLIENTS_PER_THREAD = 16


class EqualClients:
    """The choice of engine threads and workers for all runs of a sweep."""

    def __init__(self, plan: SweepPlan) -> None:
        self._options = plan.options
        self.max_auto_workers, kinds = usable_cores(), set()
        for case in plan.cases:
            if (driver := make_database(case.database, case.job.config).driver_for_config_validation()) is not None:
                self.max_auto_workers = min(self.max_auto_workers, max_auto_processes(driver))
                is_local = local_addresses(driver)
                kinds.add(("tikv", any(is_local)) if driver.needs_tikv else (type(driver), is_local))
        self._sets_threads = len(kinds) > 1 and not any(case.config.integer("native.threads") for case in plan.cases)

    def with_engine_threads(self, config: Config) -> Config:
        """Set ``native.threads`` if the servers could get different defaults."""
        workers = self._options.workers or workers_setting(config) or "1"
        if not self._sets_threads or "://" in workers:  # the cores of other machines are not known here
            return config
        threads = usable_cores()
        if not self._options.capacity:  # a search chooses its own clients
            threads = min(threads, config.integer("threadcount") // _CLIENTS_PER_THREAD)
        threads //= int(workers) if workers.isdecimal() else 1
        return config.with_value("native.threads", str(max(1, threads)), "the sweep")
