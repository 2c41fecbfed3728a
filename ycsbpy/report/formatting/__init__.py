"""Builds the sentences and tables that terminal, notebook and HTML reports share."""
