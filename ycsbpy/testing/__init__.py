"""Tools for testing drivers and workloads: a virtual clock, a fault-injecting driver, and conformance tests for
drivers.

Only the conformance tests, in ``ycsbpy.testing.driver_contract``, need pytest.
"""

import sys

from ycsbpy.testing.faulty import Call, ScriptedDriver, Step
from ycsbpy.testing.virtual_clock import VirtualClock

__all__ = ["Call", "ScriptedDriver", "Step", "VirtualClock"]

if "pytest" in sys.modules:  # then failures of the test suite show the values that were compared
    sys.modules["pytest"].register_assert_rewrite("ycsbpy.testing.driver_contract")
