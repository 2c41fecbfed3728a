"""Numbers the records of all of a script's data-loading functions consecutively, so that progress is a single number.

For example, two functions that write 100 and 50 records get the numbers 0 to 99 and 100 to 149. The functions
themselves still see numbers that start at 0.

Post-load work, such as building indexes, counts as one extra record, so that the load is incomplete until that work is
done.
"""

from __future__ import annotations

from numbers import Integral
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.errors import UsageError
from ycsbpy.scenario.definition import MAX_RECORDS_PER_LOAD_STEP
from ycsbpy.scenario.script import source_location_of
from ycsbpy.scenario.step_executor import call_with_scenario_parameters

if TYPE_CHECKING:
    from ycsbpy.config import Config
    from ycsbpy.scenario.definition import RegisteredFunction, Scenario


class LoaderRecordRange(NamedTuple):
    """A ``@scenario.load`` function and the range of record numbers that it writes. Each function's range starts where
    the previous one ends."""

    load_function: RegisteredFunction
    record_numbers: range

    def overlap_as_local_indexes(self, wanted: range) -> range:
        """Intersect ``wanted`` with this load step's records, and renumber the result so that the step's first record
        is 0."""
        first = self.record_numbers.start
        return range(len(self.record_numbers))[max(0, wanted.start - first) : max(0, wanted.stop - first)]


def assign_records_to_load_steps(scenario: Scenario, config: Config) -> list[LoaderRecordRange]:
    """Return each ``@scenario.load`` function with the range of record numbers that it writes. Raises ``UsageError`` if
    a user's callback for a record count fails."""
    steps, first = [], 0
    for step in scenario.load_steps:
        end = first + _count_records(step, scenario, config)
        steps.append(LoaderRecordRange(step, range(first, end)))
        first = end
    return steps


def _count_records(step: RegisteredFunction, scenario: Scenario, config: Config) -> int:
    if step.count is None:
        return config.integer("recordcount")
    if isinstance(step.count, int):
        return step.count
    count = call_with_scenario_parameters(step.count, scenario, config)
    if not isinstance(count, Integral) or not 0 <= int(count) <= MAX_RECORDS_PER_LOAD_STEP:
        location = source_location_of(step.count.function)
        raise UsageError(f"{location}: {step.name}: count must be a whole number, 0 or more, not {count!r:.40}")
    return int(count)
