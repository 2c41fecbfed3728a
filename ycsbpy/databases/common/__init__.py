"""What the drivers of all databases except TiKV share.

``connections`` opens and replaces connections. ``calls`` gives each call its timeout, and decides what a failure means.
``settings`` has the properties that all of these drivers need, and ``tls`` their TLS.
"""
