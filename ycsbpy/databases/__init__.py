"""The database implementations, one subpackage each. Nothing here is public.

Jobs and the layers below them reach a database only by name, through the registry in ``ycsbpy.drivers``.
"""
