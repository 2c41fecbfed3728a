"""Shows live progress and final results on a terminal."""
