"""The command-line interface: parses flags, calls the library, and prints text or JSON."""

JAVA_LINK_NAMES = ("ycsb", "ycsb.sh")
LINK_NAMES = ("go-ycsb", *JAVA_LINK_NAMES)
"""The names of the links through which ycsbpy stands in for go-ycsb and Java YCSB."""
