"""Saves which records have been loaded, inserted and deleted, so that loads can resume and lost records can be
rewritten."""
