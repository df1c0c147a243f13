"""Replicas for the fixture `mesh`, with the proofs that the hosts of a deployment would issue."""

import asyncio
import base64
import hashlib
import os
from collections.abc import Callable, Sequence
from contextlib import AsyncExitStack
from typing import TYPE_CHECKING

from ..agent import Agent
from ..apps.launch.retiring import retire
from ..calls.values import to_json
from ..connection.connection import Connection
from ..connection.instances import PROOF_CAPABILITY
from ..connection.keys import Key, encode_did
from ..define.typed import misuse
from ..protocol.wire import TOOLS_TAG

if TYPE_CHECKING:
    from . import Mesh


class Deployment:
    def __init__(self, mesh: "Mesh", make: Callable[[], Agent], nodes: Sequence[int]) -> None:
        self._mesh = mesh
        self._make = make
        self._nodes = nodes
        self._owner = Key(os.urandom(32))
        self._version = 1
        self._running: dict[Agent, tuple[int, AsyncExitStack]] = {}

    @property
    def replicas(self) -> list[Agent]:
        """The replicas that run now."""
        return list(self._running)

    async def upgrade(self, make: Callable[[], Agent]) -> None:
        """Start the next version on the nodes that run, and retire this one. An earlier function is a rollback."""
        old = self.replicas
        self._make = make
        self._version += 1

        await self._start_on(self._nodes)
        await asyncio.gather(*(retire(replica) for replica in old))
        for replica in old:
            await self._stop(replica)

    async def crash(self, replica: Agent) -> None:
        """End a replica at once, as `kill -9` does, and start another in its place."""
        if replica not in self._running:
            raise misuse("`crash` takes one of the `replicas`.")
        await self._start_on([await self._stop(replica, is_crash=True)])

    async def _end_on(self, node: int | None = None) -> None:
        """Ends the replicas of a node that was killed, or all at the end of the test."""
        for replica, (own, _) in list(self._running.items()):
            if node in (own, None):
                await self._stop(replica, is_crash=node is not None)

    async def _stop(self, replica: Agent, is_crash: bool = False) -> int:
        node, stack = self._running.pop(replica)
        self._mesh._agents.remove(replica)
        if is_crash:
            replica._handlers.pop("on_stop", None)
        await stack.aclose()
        return node

    async def _start_on(self, nodes: Sequence[int]) -> None:
        for node in filter(self._mesh._is_running, nodes):
            replica = self._make() if callable(self._make) else None
            if (
                not isinstance(replica, Agent)
                or replica._joined
                or {running.name for running in self._running} - {replica.name}
            ):
                raise misuse("A deployment takes a function that returns a new Agent, always with the same name.")
            if len(self._nodes) > 1 and (undecided := replica._describe_undecided(replica.name)):
                raise misuse(undecided)

            replica._replica_key = Key(os.urandom(32))
            replica._certify = self._certify
            for handler in (skill.typed for skill in replica._skills if skill.typed):
                handler.version = str(self._version)
            self._running[replica] = (node, stack := AsyncExitStack())
            await self._mesh._start({replica: node}, stack)

    async def _certify(self, connection: Connection) -> None:
        """protocol/identity/instance-proof.ts describes the proof."""
        owner = self._owner
        issuer = base64.urlsafe_b64encode(hashlib.sha256(owner.did.encode()).digest()).decode()[:20]
        scope = {"owner": owner.did, "environment": "", "deployment": "test"}
        grant = {**scope, "mesh": connection.mesh, "serial": 1, "issuers": [issuer]}
        seed = f"amp/1/identity\n{to_json([*scope.values()])}\n{connection.name}"
        identity = encode_did(hashlib.sha256(seed.encode()).digest())

        sig = owner.sign("amp/1/instance", {"mesh": connection.mesh, "identity": identity, "agent": connection.did})
        proof = {
            "grant": {**grant, "sig": owner.sign("amp/1/instance-grant", grant)},
            "instance": {"name": connection.name, "issuer": owner.did, "sig": sig},
        }
        tags = [TOOLS_TAG, "instance"]
        await connection.announce({"capability": PROOF_CAPABILITY, "text": "Instance", "tags": tags, "input": proof})
