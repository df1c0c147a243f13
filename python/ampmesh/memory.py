"""The knowledge graph of a space: durable claims and decaying traces."""

from typing import Any, Literal

from .connection import Connection
from .wire import Message, new_id


class Memory:
    def __init__(self, connection: Connection, space: str) -> None:
        self._request, self._space = connection.request, space

    async def claim(self, text: str, type: str = "fact", **more: Any) -> str:
        """Add a claim and return its id. It is a hypothesis until others attest it."""
        claim = {"id": new_id(), "type": type, "text": text, **more}
        return str((await self._request(type="claim", space=self._space, claim=claim))["items"][0]["entity"])

    async def attest(self, claim: str, stance: Literal["support", "dispute", "abstain"] = "support") -> None:
        await self._request(type="attest", space=self._space, attestation={"target": claim, "stance": stance})

    async def retract(self, claim: str) -> None:
        await self._request(type="retract", space=self._space, entity=claim)

    async def query(self, text: str | None = None, **filter: Any) -> list[Message]:
        """Search claims semantically, the best first, each with `id`, `author`, `status` and `body["text"]`."""
        found = await self._request(type="query", what="graph", text=text, filter={"space": self._space, **filter})
        return list(found["items"])

    async def deposit(self, location: str, kind: str, amount: float = 1, half_life: float = 3600) -> None:
        """Leave a trace, of which half is left after `half_life` seconds."""
        trace = {"location": location, "kind": kind, "amount": amount, "halfLifeMs": round(half_life * 1000)}
        await self._request(type="deposit", space=self._space, **trace)

    async def sense(self, location: str, prefix: bool = False) -> list[Message]:
        """The traces there, each with `location`, `kind`, `amount` and `authors`."""
        return list((await self._request(type="sense", space=self._space, location=location, prefix=prefix))["traces"])
