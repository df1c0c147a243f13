"""Asks a person at the agent's node."""

import asyncio
from contextlib import suppress

from ..connection.connection import Connection
from ..define.directory import list_agents
from ..protocol.wire import Message, new_id


async def ask_person(connection: Connection, question: str, opinions: Message, options: list[str] | None) -> Message:
    """The `approve` message of the node's operator. The question is asked again if the agent moves to another node."""
    asked: dict[str, str] = {}
    with connection.inbox(lambda message: message["type"] == "approve" and message["of"] in asked) as inbox:
        try:
            while True:
                if connection.node_did not in asked.values():
                    asked[key := new_id()] = connection.node_did
                    await connection.send(
                        type="escalate", id=key, question=question, opinions=opinions, options=options
                    )
                with suppress(asyncio.TimeoutError):
                    reply = await asyncio.wait_for(inbox.get(), 1)
                    for sender in await list_agents(connection, [reply["from"]]):
                        if (sender["name"], sender["node"]) == ("operator", asked[reply["of"]]):
                            return reply
        except asyncio.CancelledError:
            for key in [] if connection.reading.done() else asked:
                connection.spawn(connection.send(type="cancel", to=connection.did, task=key))
            raise
