"""The statistical methods of ``capacity`` and ``compare``. They use no clock, network or other part of ycsbpy."""
