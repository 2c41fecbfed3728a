"""Has moved to ``scenario/settings.py``."""

from ycsbpy.scenario.settings import unused_defaults

__all__ = ["unused_defaults"]
