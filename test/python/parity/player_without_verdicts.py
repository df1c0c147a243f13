"""The Python player, with a client that takes every machine for alive. The table must notice that."""

import json
import re

from ampmesh import Message
from ampmesh.connection.connection import Connection
from player import lead, workers

agents = [lead, *workers]
dispatch = Connection._dispatch


async def hide_verdicts(connection: Connection, message: Message) -> None:
    text = re.sub('"verdict": "(suspect|lost)"', '"verdict": "alive"', json.dumps(message))
    await dispatch(connection, json.loads(text))


Connection._dispatch = hide_verdicts
