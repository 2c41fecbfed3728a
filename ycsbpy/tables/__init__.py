"""The life of a table: creation, description, progress, extent, users and deletion (``docs/tables.md``)."""
