"""The formats of traces, one module each. ``reader`` recognises them."""
