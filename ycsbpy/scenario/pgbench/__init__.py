"""Turns pgbench's scripts into an ordinary ``Scenario``, with one operation for each file.

``files`` reads the scripts, and ``commands`` parses one, with ``expressions``. ``operations`` declares the scenario,
whose steps come from ``interpreter``. ``functions`` has pgbench's operators and functions, and ``variables`` their
values. No text of a script becomes Python code.
"""
