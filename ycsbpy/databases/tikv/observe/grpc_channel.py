"""Opens gRPC channels to PD and stores for one-off requests."""

from typing import TYPE_CHECKING, Any

from ycsbpy.config.tls import explain_connection_error
from ycsbpy.errors import ClusterError

if TYPE_CHECKING:
    import grpc

    from ycsbpy.config.tls import TlsFiles


def open_channel(endpoint: str, tls: TlsFiles | None) -> grpc.Channel:
    """Open a gRPC channel to PD or a store. Raises ``ClusterError`` if a TLS file cannot be read."""
    import grpc

    options = [
        ("grpc.use_local_subchannel_pool", 1),
        ("grpc.enable_http_proxy", 0),
        ("grpc.max_receive_message_length", -1),  # a store puts many values into one message
    ]
    if tls is None:
        return grpc.insecure_channel(endpoint, options=options)
    try:
        ca, cert, key = (path.read_bytes() if path is not None else None for path in (tls.ca, tls.cert, tls.key))
    except OSError as error:
        raise ClusterError(f"{error.filename}: {error.strerror}") from None
    return grpc.secure_channel(endpoint, grpc.ssl_channel_credentials(ca, key, cert), options=options)


def describe_rpc_error(error: Any, timeout_s: float, *, tls: bool) -> str:
    """Return a short explanation of a failed gRPC call."""
    code, details = error.code().name, error.details() or ""
    if code == "DEADLINE_EXCEEDED":
        return f"no response within {timeout_s:.3g} s"
    if code == "UNIMPLEMENTED":
        return "the server at this address is not PD"
    if "refused" in details:
        return "connection refused"
    if "address lookup failed" in details or "resolution" in details:
        return "the host name cannot be resolved"
    address, problem = explain_connection_error(details, tls=tls)
    return problem[:160] if address else f"{code.lower()}: {problem[:160]}"
