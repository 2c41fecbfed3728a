"""The formats of the metadata stored about a table: its manifest, load checkpoints, and the objects that a scenario has
created."""
