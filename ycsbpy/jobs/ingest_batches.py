"""Chooses the batch size and the clients of an ingest, where the user has not."""

from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.origins import Origin, is_setting_source_one_of

if TYPE_CHECKING:
    from ycsbpy.config import Config
    from ycsbpy.config.settings import WorkloadSettings

_FIELD_OVERHEAD_BYTES = 32
"""About what a field's name and framing take."""


class IngestBatches(NamedTuple):
    """The batches and the clients with which ``load --ingest`` is quickest. The defaults suit any database."""

    max_records: int = 100
    max_bytes: int = 1 << 20
    clients: int = 16


def config_with_batches(
    config: Config, records: WorkloadSettings, batches: IngestBatches, *, can_batch: bool
) -> Config:
    """Return the configuration with these batches and clients. Those that the user has set stay."""
    key_bytes = max(records.maxkeylength, len(records.keyprefix) + records.zeropadding)
    record_bytes = key_bytes + records.largest_record + _FIELD_OVERHEAD_BYTES * (1 + len(records.fieldnames))
    size = max(1, min(batches.max_records, batches.max_bytes // record_bytes)) if can_batch else 1
    for name, value in {"batch.size": size, "threadcount": batches.clients}.items():
        if _is_ours_to_choose(config, name):
            config = config.with_value(name, str(value), Origin.INGEST)
    return config


def _is_ours_to_choose(config: Config, name: str) -> bool:
    if config.origin(name) is Origin.RESUME:  # the batches of the interrupted load stay, if it had any
        return config.is_default(name)
    is_chosen_by_us = is_setting_source_one_of(config.origin(name), Origin.INGEST, Origin.SWEEP_LOAD)
    return is_chosen_by_us or config.is_example(name) or not config.was_set(name)
