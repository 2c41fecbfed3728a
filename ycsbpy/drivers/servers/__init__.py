"""Drivers for go-ycsb's other databases, and what they share. Nothing here is public.

``names`` registers the ``entry`` of each server's folder. ``connections`` keeps connections and makes them again.
``calls`` gives each call its time limit, and decides what a failure means. ``settings`` has the properties that all of
them need, and ``tls`` their TLS.
"""
