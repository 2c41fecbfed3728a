"""Decides how many clients ``--threads auto`` may start: so many that no operation has to wait for one."""

from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.config.property_class import MAX_CLIENTS
from ycsbpy.processes.memory_limit import IN_MEMORY_COPIES_PER_WRITE, memory_limit
from ycsbpy.runner.client_estimate import clients_needed

if TYPE_CHECKING:
    from ycsbpy.config import Config
    from ycsbpy.config.settings import RunSettings
    from ycsbpy.workload.base import Workload

_CLIENT_OVERHEAD_BYTES = 4096


def max_auto_clients(config: Config, settings: RunSettings, workload: Workload) -> int:
    """Return the clients that are busy if every operation runs into its timeout, within the limits of clients and
    memory."""
    rates = [max(stage.start, stage.end) for stage in settings.stages]
    highest_rate = max(rates, default=settings.target_rate or 0.0)
    needed = clients_needed(highest_rate / settings.batch_size, config.number("tikv.timeout") * NS_PER_SECOND)
    allowed = min(MAX_CLIENTS, _count_clients_that_fit(config, workload))
    return max(settings.shard.count, min(needed, allowed))


def _count_clients_that_fit(config: Config, workload: Workload) -> int:
    """Return how many clients can have their records in flight within half of this machine's memory."""
    record = config.integer("fieldcount") * config.integer("fieldlength")
    loaded = config.optional_integer("insertcount") or config.integer("recordcount") - config.integer("insertstart")
    if loaded > 0:
        record = workload.load_bytes() // loaded or record
    client = _CLIENT_OVERHEAD_BYTES + config.integer("batch.size") * record * IN_MEMORY_COPIES_PER_WRITE
    return int(memory_limit() // 2 // client)
