"""One folder for each database. Nothing here is public.

Jobs and the packages below them reach a database only by its name, through the registry in ``ycsbpy.drivers``.
"""
