"""The interactive shell ``ycsbpy shell`` for reading and writing single records.

::

    language       parses lines into commands, and converts bytes to text and back
    database       an open driver on its own thread, whose calls Ctrl-C can interrupt
    scenario_keys  reads a scenario's keys as records
    output         formats results as tables or JSON
    shell          runs commands on a database
    prompt         line editing, completion and history on a terminal
"""
