"""Which runs of the tests repeat a simulation how often."""

import pytest

RELEASE = (pytest.mark.long, pytest.mark.release)


def seeds(*, ci, release):
    """Seed 0 always runs. `.ci/run` adds those below ``ci``, and `.ci/run full` those below ``release``."""
    return [0, *(pytest.param(seed, marks=pytest.mark.long if seed < ci else RELEASE) for seed in range(1, release))]
