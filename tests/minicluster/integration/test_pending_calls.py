"""A server of the mini-cluster queues the calls of thousands of clients."""

import asyncio

import grpc

from ycsbpy.minicluster.rpc import channel_options, server_options

CONNECTIONS, CALLS = 4, 1000
"""By default, gRPC begins to cancel calls when 1,000 are pending, and cancels all beyond 3,000."""


async def successful_calls(port):
    async with grpc.aio.insecure_channel(f"127.0.0.1:{port}", channel_options()) as channel:
        call = channel.unary_unary("/test/Echo")
        responses = await asyncio.gather(*(call(b"x", timeout=120) for _ in range(CALLS)), return_exceptions=True)
    return responses.count(b"x")


def test_no_call_of_a_burst_is_cancelled():
    async def echo(request, context):
        return request

    async def burst():
        server = grpc.aio.server(options=server_options())
        methods = {"Echo": grpc.unary_unary_rpc_method_handler(echo)}
        server.add_generic_rpc_handlers([grpc.method_handlers_generic_handler("test", methods)])
        port = server.add_insecure_port("127.0.0.1:0")
        await server.start()
        try:
            return await asyncio.gather(*(successful_calls(port) for _ in range(CONNECTIONS)))
        finally:
            await server.stop(None)

    assert asyncio.run(burst()) == [CALLS] * CONNECTIONS
