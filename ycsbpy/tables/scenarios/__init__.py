"""Creates, tracks and drops the tables and other database objects of a scenario."""
