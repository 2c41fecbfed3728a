"""Tab completion of the ``ycsbpy`` command in bash, zsh and fish."""
