"""Stores the progress of loads and runs (checkpoints, inserts and deletes), and plans repairs from it."""
