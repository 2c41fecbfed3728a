"""Makes the core workload do the work of Java YCSB or go-ycsb, where ycsbpy's own generators depart from them.

This applies through a link, and with ``profile=go-ycsb``. ``ext/common/generators/drawing.md`` defines the differences.
"""

from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.config.no_effect_warnings import no_effect_warning
from ycsbpy.config.settings import YCSB_ZIPFIAN_EXPONENT, format_setting
from ycsbpy.ops import OpKind

if TYPE_CHECKING:
    from ycsbpy.config import Config
    from ycsbpy.config.settings import Command, WorkloadSettings

_MAX_RESERVED_SLOTS_PER_RECORD = 9
"""As in ``popularity_slots.hpp``. With more, nearly every draw would hit a record that does not exist yet."""


def imitate_original(settings: WorkloadSettings, config: Config) -> WorkloadSettings:
    """Return the settings with the generators of the tool that ``config`` stands in for, if there is one."""
    profile = config.text("profile")
    if profile != "go-ycsb" and not (profile == "ycsb" and config.is_through_link):
        return settings
    settings = replace(settings, original=profile, zipfian_slots=_count_zipfian_slots(settings))
    if settings.fieldlengths is not None:
        settings = replace(settings, fieldlengths=settings.fieldlengths.as_drawn_by_ycsb())
    has_minimum = settings.fieldlengthdistribution in ("uniform", "zipfian") and settings.minfieldlength != 1
    if profile == "go-ycsb" and has_minimum and settings.fieldlength:
        reason = "go-ycsb's lengths begin at 1"
        text = f"{format_setting(config, 'minfieldlength')} has no effect with profile=go-ycsb: {reason}"
        warnings = (*settings.warnings, no_effect_warning("minfieldlength", reason, text))
        settings = replace(settings, minfieldlength=1, warnings=warnings)
    return settings


def _count_zipfian_slots(settings: WorkloadSettings) -> int:
    """Return over how many record numbers the originals scatter the popular ones; 0 if ycsbpy's own rule applies."""
    reserved = int(settings.operationcount * settings.proportions[OpKind.INSERT] * 2)
    if settings.requestdistribution != "zipfian" or settings.proportions[OpKind.DELETE]:
        return 0
    if not settings.insertcount or reserved > _MAX_RESERVED_SLOTS_PER_RECORD * settings.insertcount:
        return 0
    return settings.insertcount + reserved + 1


def records_of_original_run(settings: WorkloadSettings) -> range:
    """Return the loaded records that a run can request. In the originals, some distributions leave the given range."""
    given = range(settings.insertstart, settings.insertstart + settings.insertcount)
    if not settings.original or not given or settings.proportions[OpKind.DELETE]:
        return given
    if settings.requestdistribution in ("latest", "exponential"):
        return range(settings.recordcount)
    return range(given.start, min(settings.recordcount, given.start + max(len(given), settings.zipfian_slots)))


def name_distributions(settings: WorkloadSettings, command: Command, config: Config) -> str:
    """Return the original whose distributions give a job other keys or sizes than ycsbpy's own, or an empty string.

    Reports store this, because the properties do not tell such runs apart.
    """
    weights = settings.proportions
    writes = command == "load" or weights[OpKind.INSERT] or weights[OpKind.UPDATE] or weights[OpKind.READ_MODIFY_WRITE]
    has_other_minimum = settings.minfieldlength != config.integer("minfieldlength")
    if writes and (settings.fieldlengthdistribution in ("zipfian", "histogram") or has_other_minimum):
        return settings.original
    if command == "load" or weights[OpKind.INSERT] == sum(weights):
        return ""
    has_other_scans = weights[OpKind.SCAN] and settings.scanlengthdistribution == "zipfian"
    return settings.original if has_other_scans or _has_other_keys(settings, config) else ""


def _has_other_keys(settings: WorkloadSettings, config: Config) -> bool:
    given = config.optional_integer("insertcount") or settings.recordcount - config.integer("insertstart")
    inserts = settings.proportions[OpKind.INSERT] > 0
    by_distribution = {
        "zipfian": settings.original == "go-ycsb" or (inserts and settings.zipfian_slots == given + 1),
        "latest": settings.zipfian_exponent == YCSB_ZIPFIAN_EXPONENT,
        "sequential": inserts and settings.shards == 1,
    }
    return settings.insertcount > given or by_distribution.get(settings.requestdistribution, False)
