"""Finds, starts, scales and stops TiKV clusters, with TiUP, plain binaries or the embedded TiKV.

A *playground* is a local cluster that ycsbpy has started. The modules are::

    topology    a playground's settings and current state (plain values)
    locate      chooses the cluster that a command uses
    ports       reserves ports for a user's playgrounds
    statedir    the state folders of a user's playgrounds
    backends/   base (the interface) · minicluster · binaries · tiup
    host        the process that owns a playground
    control     sends commands to the host process over a Unix socket
    playground  Playground: the Python interface to all of the above
"""
