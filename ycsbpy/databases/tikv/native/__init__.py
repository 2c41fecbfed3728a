"""What the native engine needs from Python: its size, lookups of Regions, and the resolution of locks."""
