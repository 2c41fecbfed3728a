"""Which runs of the tests repeat a simulation how often."""

import pytest

RELEASE = (pytest.mark.long, pytest.mark.release)


def seeds(count):
    """Seed 0 always runs, and `.ci/run full` adds the others."""
    return [0, *(pytest.param(seed, marks=RELEASE) for seed in range(1, count))]
