"""All that only TiKV, and TiDB on top of it, use. Jobs reach it through ``database.py``.

The three drivers and the catalog are in this folder. The subfolders are::

    client/      the clients of PD and of the stores in Python
    txn/         transactions on top of those clients
    native/      what the native engine needs from Python
    tables/      splitting and deleting a table's key range
    ingest/      load --ingest
    safety/      refuses or stops harmful work
    observe/     reads and checks a cluster's state through PD
    diagnosis/   reads the stores' metrics, and finds bottlenecks
    playground/  finds, starts, scales and stops clusters
"""
