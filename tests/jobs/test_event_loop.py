"""A job's event loop leaves no connection open."""

import asyncio
import socket
import ssl
from concurrent.futures import ThreadPoolExecutor

from ycsbpy.jobs.event_loop import run_blocking


def test_a_tls_connection_whose_server_says_no_goodbye_is_cut(certificates, recwarn):
    of_server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    of_server.load_cert_chain(certificates / "server.pem", certificates / "server-key.pem")
    of_client = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    of_client.load_verify_locations(certificates / "ca.pem")
    ours, theirs = socket.socketpair()

    async def close_without_waiting():
        loop = asyncio.get_running_loop()
        plain, protocol = await loop.create_connection(asyncio.Protocol, sock=ours)
        (await loop.start_tls(plain, protocol, of_client, server_hostname="127.0.0.1")).close()
        return plain

    with ThreadPoolExecutor(1) as thread:
        accepted = thread.submit(of_server.wrap_socket, theirs, server_side=True)
        plain = run_blocking(close_without_waiting())
        accepted.result().close()
    assert plain.is_closing()
    assert not recwarn.list
