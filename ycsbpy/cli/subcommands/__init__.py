"""The subcommands of ``ycsbpy``. ``cli/app.py`` imports each module only when its command is used."""
