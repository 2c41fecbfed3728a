"""SQLite, with the properties and the table of go-ycsb. The driver is written like a plugin."""
