"""Manages benchmark tables and their metadata: creation, checkpoints, checks and deletion
(``docs/reference/tables.md``)."""
