"""Refuses or stops work that would harm a TiKV cluster or its other users."""
