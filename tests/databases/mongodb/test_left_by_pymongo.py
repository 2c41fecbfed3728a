"""A job ends also if PyMongo has left a connection open."""

import socket

from pymongo.network_layer import PyMongoProtocol

from ycsbpy.jobs.event_loop import JobEventLoop, run_and_close_loop


def test_the_loop_of_a_job_aborts_the_connection():
    loop = JobEventLoop()
    with socket.create_server(("127.0.0.1", 0)) as listener:
        transport, _ = run_and_close_loop(loop, loop.create_connection(PyMongoProtocol, *listener.getsockname()))
        with listener.accept()[0] as server_side:
            assert server_side.recv(1) == b""
    assert transport.is_closing()
    assert loop.is_closed()
