"""Requests to a node that is busy."""

import asyncio
from contextlib import closing

import pytest

from ampmesh.connection import http_post
from ampmesh.connection.http_post import post


def test_few_connections_of_a_crowd_wait_to_be_accepted(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(http_post, "CROWD_SIZE", 4)
    monkeypatch.setattr(http_post, "UNACCEPTED_MAX", 2)
    asyncio.run(post_to_busy_node())


async def post_to_busy_node() -> None:
    bodies = [f"body {number:02}".encode() for number in range(12)]
    arrivals = asyncio.Semaphore(0)
    accepting = asyncio.Event()
    replying = asyncio.Event()

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with closing(writer):
            head = await reader.readuntil(b"\r\n\r\n")
            arrivals.release()
            await accepting.wait()
            if b"100-continue" in head:
                writer.write(b"HTTP/1.1 100 Continue\r\n\r\n")
            await replying.wait()
            writer.write(b"HTTP/1.1 200 OK\r\ncontent-length: 7\r\n\r\n" + await reader.readexactly(7))

    async def await_arrivals(count: int) -> None:
        for _ in range(count):
            await arrivals.acquire()

    with closing(await asyncio.start_server(serve, "127.0.0.1", 0)) as server:
        origin = f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}"
        posts = [asyncio.create_task(post(origin, "/", body, {})) for body in bodies]
        await await_arrivals(6)
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(await_arrivals(1), 0.2)

        # One request has a turn, and one waits for it.
        for cancelled in (posts.pop(), posts.pop(5)):
            cancelled.cancel()
        await await_arrivals(1)

        accepting.set()
        await await_arrivals(4)
        replying.set()
        assert [reply.body for reply in await asyncio.gather(*posts)] == bodies[:5] + bodies[6:-1]
