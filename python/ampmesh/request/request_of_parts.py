"""The user and the listener of a coalition."""

from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace

from ..connection.connection import Connection
from ..define.directory import list_known_replicas
from ..define.keyed.keyed import KeyOptions, check_key
from ..protocol.auction.machine import OpenPart
from ..protocol.origin import Origin
from ..thinking.account import Account
from .open_listener import RequestOptions, open_listener
from .users import add_user, find_users_from, key_of_user


@dataclass(frozen=True)
class PartsRequest:
    options: RequestOptions
    inherited: Origin
    """That of the calling handler."""

    @property
    def takes_questions(self) -> bool:
        return self.options.on_question is not None or self.inherited.takes_questions

    @asynccontextmanager
    async def open(self, connection: Connection, account: Account, lasting_id: str | None) -> AsyncIterator[Origin]:
        """Yields the origin that the parts carry. The parts' open questions stop the clock of the account."""
        origin = await add_user(connection, self.inherited, self.options.user)
        if not (self.takes_questions or self.options.is_listening):
            yield origin
            return

        listeners = connection.request_listeners
        async with open_listener(listeners, self.options, origin, lasting_id, account.note_question) as own:
            yield own


async def separate_user(
    connection: Connection, parts: Sequence[OpenPart], origin: Origin, held: tuple[str, ...]
) -> list[OpenPart]:
    """Gives the parts of skills with `users_from` the user's own keys."""

    async def separate(part: OpenPart) -> OpenPart:
        if origin.user_pass is None or part.state_key is None:
            return part
        if not find_users_from(part.skill, await list_known_replicas(connection, part.skill, False)):
            return part

        key = key_of_user(origin.user_pass.user, part.state_key)
        check_key(part.skill, KeyOptions(key, held=held))
        return replace(part, state_key=key)

    return [await separate(part) for part in parts]
