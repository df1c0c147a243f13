"""Checks of results.

`test/client/auction/pass-rates.test.ts` and `test/discovery/reputation/careful-workers.system.test.ts` replay the same
tables.
"""

import asyncio
import json
from pathlib import Path
from typing import Any

import pytest

from ampmesh import Agent, AmpError, CheckedPart, Skill
from ampmesh.protocol.auction.assign_parts import Bid, Capacity
from ampmesh.protocol.auction.pass_rates import PassRates
from ampmesh.testing import Mesh

rows = json.loads((Path(__file__).parent / "pass_rates.json").read_text())
careful_rows = json.loads((Path(__file__).parent / "careful_workers.json").read_text())
draft: Skill[str, str] = Skill("draft", "Drafts a text", read_only=True)


@pytest.mark.parametrize("row", rows, ids=lambda row: row["name"])
def test_merit(row: dict[str, Any]) -> None:
    rates = PassRates()
    for one in row["verdicts"]:
        rates.note(one["worker"], one["isRepeat"], one["hasPassed"])

    capacity = Capacity(1, 1, 0, 0, 0)
    bids = [Bid(one["bidder"], one["bidder"], capacity, 0.6, None, 0.5, None, one.get("price")) for one in row["bids"]]
    names = {one.bidder: one.bidder for one in bids}
    weighed = PassRates(rates.to_messages()).weigh(bids, names, row.get("refused", []), row.get("weighsPrices", False))
    assert [one.merit and round(one.merit, 4) for one in weighed] == row["merits"]


@pytest.mark.mesh(nodes=1, seed=1)
async def test_a_misused_or_broken_check_ends_its_coalition_early(mesh: Mesh) -> None:
    writer = Agent("writer")
    runs: list[str] = []
    seen: list[CheckedPart] = []

    @writer.skill(draft, concurrency=1)
    async def write(text: str) -> str:
        runs.append(text)
        return "secret"

    def check(text: str, part: CheckedPart) -> bool:
        seen.append(part)
        return bool(json.loads(text))

    await mesh.start(writer)
    parts = {f"p{at}": draft.with_input("") for at in range(100)}
    with pytest.raises(AmpError, match="needs a `check`"):
        await mesh.user.form_coalition("Draft", parts, prefer="price")
    with pytest.raises(AmpError, match="must return True or False"):
        await mesh.user.form_coalition("Draft", parts, check=lambda text: text)

    runs.clear()
    with pytest.raises(AmpError, match="the check raised JSONDecodeError") as raised:
        await mesh.user.form_coalition("Draft", parts, check=check)
    assert len(runs) < 40
    assert seen[0] == CheckedPart("p0", "writer")
    assert raised.value.facts["refused"]["p0"][0]["result"] == "secret"
    assert "secret" not in str(raised.value)


@pytest.mark.mesh(nodes=1, seed=1)
@pytest.mark.parametrize("row", careful_rows, ids=lambda row: row["name"])
async def test_every_part_reaches_the_careful_worker(mesh: Mesh, row: dict[str, Any]) -> None:
    sloppy = [Agent(f"sloppy{at}") for at in range(row["sloppyCount"])]
    for agent in sloppy:
        agent.skill(draft)(lambda _: "wrong")
    careful = Agent("careful")
    buyer = Agent("buyer")

    @careful.skill(draft, concurrency=row["places"])
    async def write(seconds: str) -> str:
        await asyncio.sleep(float(seconds))
        return "right"

    await mesh.start(*sloppy, careful, buyer)
    for seconds in row["seconds"]:
        parts = {f"item{at}": draft.with_input(str(seconds)) for at in range(row["partCount"])}
        team = await buyer.form_coalition("Price", parts, check=lambda result: result == "right", timeout=600)
        assert list(team.workers.values()) == ["careful"] * row["partCount"]
