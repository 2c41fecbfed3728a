"""Lets a verification read a TiKV table at the stores' speed: with several clients, and many records in each request.

Each record remains one ``READ`` with its own outcome, so counts and messages do not depend on the batches. The engine
limits an automatic batch size by the size of the records that it finds (``ext/common/phase/read_batch_size.hpp``).
"""

from typing import TYPE_CHECKING

from ycsbpy.config.no_effect_warnings import no_effect_warning
from ycsbpy.drivers.registry import choose_driver, database_of
from ycsbpy.runner.plan import AUTOMATIC_READS_PER_BATCH
from ycsbpy.tables.metadata.manifest import is_set_by_user
from ycsbpy.workload.registry import CORE_WORKLOAD_NAMES

if TYPE_CHECKING:
    from ycsbpy.config import Config
    from ycsbpy.drivers.base import DriverBase

DEFAULT_TIKV_CLIENTS = 16


def plan_fast_reads(database: str, config: Config, driver: DriverBase | None = None) -> tuple[Config, int]:
    """Return the properties of a verification, and its ``Job.reads_per_batch``. The user's own values are kept."""
    target = database_of(driver or choose_driver(database, config).driver_class)
    if target.needs_tikv:
        if not is_set_by_user(config, "threadcount"):
            config = config.with_value("threadcount", str(DEFAULT_TIKV_CLIENTS), "verify data")
        if not is_set_by_user(config, "diagnosis"):  # it costs the stores CPU time, and is not shown
            config = config.with_value("diagnosis", "false", "verify data")
    can_batch = (
        target.needs_tikv
        and target.has_native_engine
        and config.text("engine") != "python"
        and config.text("workload") in CORE_WORKLOAD_NAMES
        and not config.text("history")
    )
    if not can_batch:
        if config.integer("batch.size") > 1:
            reason = "only TiKV's native engine verifies YCSB's records in batches"
            config = config.with_warning(no_effect_warning("batch.size", reason, where=config.origin("batch.size")))
        return config, 1
    if is_set_by_user(config, "batch.size") or config.number("target"):  # batches would make bursts
        return config, config.integer("batch.size")
    return config, AUTOMATIC_READS_PER_BATCH
