"""The command-line interface: parses flags, calls the library, and prints text or JSON."""
