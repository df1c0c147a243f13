"""Which of an agent's skills gets a task that names none."""

from unittest.mock import AsyncMock, Mock, patch

import pytest
from fakes import with_fake_clock

from ampmesh import Skill
from ampmesh.define.skills import Bidder, Capability


def make_bidder() -> Bidder:
    skills = [Skill(name, name) for name in ("quote", "book")]
    handlers = [Mock(skill=skill, must_be_named=False) for skill in skills]
    capabilities = [Capability(each.skill.name, "", 1, Mock(), False, False, [], each) for each in handlers]
    return Bidder(Mock(connection=Mock(did="own")), "agency", capabilities, 0.25, None)


@with_fake_clock
async def test_a_task_of_a_workflow_goes_to_the_text_skill_nearest_to_its_text() -> None:
    search = AsyncMock(return_value=[[{"agent": "own", "capability": "book"}]])
    with patch("ampmesh.define.skills.discover_all", search):
        chosen = await make_bidder().route(None, {"task": "Book it", "given": {"price": "3"}}, "all of it")

    assert chosen.id == "book"
    assert search.call_args.args[1]["skills"] == ["Book it"]


@with_fake_clock
async def test_another_object_goes_to_no_text_skill() -> None:
    with pytest.raises(LookupError):
        await make_bidder().route(None, {"city": "Oslo"}, "all of it")
