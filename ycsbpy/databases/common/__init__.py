"""Code shared by the drivers of all databases except TiKV.

``connections`` opens and replaces connections. ``calls`` applies timeouts and classifies failures. ``settings`` has the
common properties, and ``tls`` the TLS configuration.
"""
