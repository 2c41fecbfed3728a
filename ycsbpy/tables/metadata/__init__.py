"""The formats of the metadata that ycsbpy stores for a table: the settings it was loaded with, the load's progress, and
the list of created database objects."""
