"""Which bids parts with equal inputs share."""

import asyncio

import pytest

from ampmesh import Agent, AmpError, Ballot, CallForBids, Skill
from ampmesh.testing import Mesh

pytestmark = pytest.mark.mesh(nodes=1, seed=1, timeout=1000)

draft: Skill[str, str] = Skill("draft", "Drafts a slogan", bids_see_input=True)
price: Skill[str, str] = Skill("price", "Names a price")


@pytest.mark.parametrize("uses_mail", [False, True])
@pytest.mark.parametrize(("way", "bid_count"), [("slow", 1), ("agent", 1), ("voter", 1), ("stock", 4)])
async def test_equal_inputs_share_a_bid_that_is_slow_or_has_a_nested_llm_call(
    mesh: Mesh, way: str, bid_count: int, uses_mail: bool
) -> None:
    writer, adviser, calls = Agent("writer"), Agent("adviser"), []
    mesh.llm = lambda _: "yes"
    if uses_mail:
        writer.on("cfp")(lambda _: None)

    @adviser.skill(price)
    async def estimate(text: str) -> str:
        return "3" if text == "stock" else await adviser.llm(text)

    @adviser.on_ballot
    async def vote(_: Ballot) -> str:
        return await adviser.llm("Bid?")

    @writer.skill(draft)
    async def write(_: str) -> str:
        return "Drink tea"

    @writer.on_bid
    async def decline(call: CallForBids) -> None:
        calls.append(call)
        if way == "slow":
            await asyncio.sleep(1)
        elif way == "voter":
            await writer.decide("Bid?", ["yes", "no"], voters=["adviser"])
        else:
            await writer.call(price, way)

    await mesh.start(writer, adviser)
    with pytest.raises(AmpError):
        await mesh.user.form_coalition("Sample", {str(at): draft.with_input("Tea") for at in range(4)})
    assert len(calls) == bid_count
