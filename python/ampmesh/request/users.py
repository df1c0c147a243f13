"""The end user of a request. The first caller's node signs the name, and each worker decides whose word it takes."""

import hashlib
from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from ..connection.connection import Connection
from ..connection.keys import encode_did
from ..define.directory import Replica
from ..define.typed import Skill, misuse
from ..protocol.origin import USERS_FROM_MARK, Origin, UserPass
from ..protocol.wire import AmpError, Message


def did_of_user(user: str) -> str:
    """Nobody has its private key, so a credential for it proves only who has named the user."""
    return encode_did(hashlib.sha256(f"amp/user/{user}".encode()).digest())


async def add_user(connection: Connection, origin: Origin, user: str | None) -> Origin:
    """Adds the option `user` to what the handler has inherited. Nested work keeps its user."""
    if user is None or (origin.user_pass is not None and origin.user_pass.user == user):
        return origin
    if origin.user_pass is not None:
        raise misuse("This handler works for another `user`.", "frameworks")

    [answer] = (await connection.request(type="query", what="credential", filter={"user": user}))["items"]
    signed = answer["credential"]
    return replace(origin, user_pass=UserPass(user, signed["signer"], signed["expiresAt"], signed["sig"]))


async def identify_agent(connection: Connection, agent: str, credential: Message | None) -> Message:
    asked = {"agent": agent, **({"credential": credential} if credential else {})}
    reply = await connection.request(type="query", what="identify", filter={"agents": [asked]})
    identities: list[Message] = reply["items"]
    return identities[0]


def is_listed(identity: Message, listed: Sequence[str]) -> bool:
    """Whether one of these people, groups and DIDs is that identity. A guest is never listed."""
    names = [identity["agent"], identity.get("signer"), identity.get("person"), *identity["groups"]]
    return "signer" in identity and "limits" not in identity and any(name in listed for name in names)


async def find_pass_fault(connection: Connection, origin: Origin, users_from: Sequence[str]) -> str | None:
    """Why a skill with `users_from` refuses the request. A pass is an ordinary credential, which any node can check."""
    given = origin.user_pass
    if given is None and origin.lost_at is not None:
        todo = "Only an agent with a client library passes it on"
        return f"it works only for a `user`, and that cannot pass {origin.lost_at}. {todo}"
    if given is None:
        return "it works only for a `user`, and this request has none"

    named = did_of_user(given.user)
    signed = {"signer": given.signer, "expiresAt": given.expires_at, "sig": given.sig}
    credential = {"record": "credential", "mesh": connection.mesh, "agent": named, **signed}
    try:
        signer = await identify_agent(connection, named, credential)
    except AmpError as error:
        if error.code != "AMP-1005":
            raise
        return "the signature of its `user` is malformed"

    if "signer" not in signer:
        return "the signature of its `user` is wrong, or has expired"
    if not is_listed(signer, users_from):
        return f"its `user` was named by {signer.get('person', signer['signer'])}, who is not in its `users_from`"
    return None


def key_of_user(user: str, key: str) -> str:
    """No user can name another's key, because a user's id has no slash."""
    return key if key.startswith(f"{user}/") else f"{user}/{key}"


def find_users_from(skill: Skill[Any, Any], replicas: Sequence[Replica]) -> Sequence[str]:
    """What the replicas announce comes first, because a caller's definition may be outdated."""
    guarantees = [mark for replica in replicas for mark in replica.record.get("guarantees", [])]
    announced = [
        guarantee.removeprefix(USERS_FROM_MARK) for guarantee in guarantees if guarantee.startswith(USERS_FROM_MARK)
    ]
    return announced or skill.options.get("users_from", ())
