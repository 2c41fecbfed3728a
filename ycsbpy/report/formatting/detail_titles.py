"""Titles of the detail lines below a result, such as "Errors" and "Server".

HTML reports recognise a line by its title, for example to move it into a section of its own.
"""

from enum import StrEnum


class ReportLineTitle(StrEnum):
    QUERY_ANOMALIES = "Calls"
    EXPECTED_ERRORS = "Expected"
    EVENTS = "Events"
    HIT_RATIO_AND_BANDWIDTH = "Data"
    ERRORS = "Errors"
    SLOS = "SLOs"
    PLAN_CACHE = "Plan cache"
    SERVER = "Server"
    TLS = "TLS"
    CLUSTER = "Cluster"
    DRIVER = "Driver"
    CLIENT_LIBRARY = "Library"
    COMMAND = "Command"
