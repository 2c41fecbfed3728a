"""Manages benchmark tables and their metadata: creation, checkpoints, checks and deletion (``docs/tables.md``)."""
