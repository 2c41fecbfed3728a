"""The version of ycsbpy, for modules that must not import the public interface in ``ycsbpy``."""

__version__ = "0.16.0"
