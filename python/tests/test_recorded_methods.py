"""What a durable run stores for a method of its agent. Other releases must be able to read it."""

from collections.abc import Awaitable, Callable
from typing import Any
from unittest.mock import AsyncMock, Mock, patch

import pytest
from fakes import make_connection, with_fake_clock

from ampmesh import Skill
from ampmesh.define.auction.part_listener import PartListener
from ampmesh.define.journal.journal import StepRequest
from ampmesh.define.journal.recording import recorded
from ampmesh.define.typed import Part
from ampmesh.protocol.wire import AmpError
from ampmesh.work.offers import Coalition, FinishedPart

DRAFT: Skill[str, str] = Skill("draft", "Drafts a text")


@recorded("echo")
async def echo(owner: object, value: Any, listener: object = None) -> Any:
    return value


@recorded("form")
async def form(
    owner: object, part: Part, timeout: object = None, attempts: object = None, checking: object = None
) -> None:
    """Only its arguments matter."""


async def record(run: Callable[[], Awaitable[Any]]) -> tuple[StepRequest, Any, Any]:
    """Returns the step's request, its stored value, and the result that is read from that."""
    stored = []

    async def run_step(request: StepRequest, act: Callable[[Any], Awaitable[Any]]) -> Any:
        stored.append((request, await act(Mock(note={}))))
        return stored[0][1]

    journal = Mock(is_cleaning_up=False, run=run_step, suspension=make_connection().reading)
    with patch("ampmesh.define.journal.recording.read_journal", lambda: journal):
        result = await run()
    return *stored[0], result


@with_fake_clock
async def test_a_recorded_result_has_all_its_fields() -> None:
    done = Coalition({"a": "text"}, {"a": "ada"}, price=0, receipt={"mesh": "test"})
    _, (kind, _fields), read = await record(lambda: echo(None, done))

    assert kind == "ampmesh.calls:Coalition"
    assert vars(read) == vars(done)


@pytest.mark.parametrize(
    ("changed", "is_same"),
    [
        ({"timeout": 5}, True),
        ({"attempts": 2}, True),
        ({"checking": "a new check"}, True),
        ({"part": DRAFT.with_input("outro")}, False),
        ({"part": DRAFT.with_input("intro", key="guide")}, False),
    ],
)
@with_fake_clock
async def test_which_arguments_identify_a_step(changed: dict[str, Any], is_same: bool) -> None:
    given = {"part": DRAFT.with_input("intro")}
    first, _, _ = await record(lambda: form(None, **given))
    second, _, _ = await record(lambda: form(None, **given | changed))
    assert (first.input == second.input) == is_same


@pytest.mark.parametrize("has_failed", [False, True])
@with_fake_clock
async def test_a_replayed_coalition_announces_its_finished_parts_again(has_failed: bool) -> None:
    on_part = AsyncMock()
    listener = PartListener(on_part, lambda _, value: value.upper())
    done = Coalition({"a": "text"}, {"a": "ada"})
    request, stored, _ = await record(lambda: echo(None, done, listener=listener))
    assert request.on_replay and request.on_replay_error

    if has_failed:
        request.on_replay_error(AmpError("AMP-1407", "A part is missing.", vars(done)))
    else:
        await request.on_replay(stored)
    await listener.finish()
    on_part.assert_awaited_once_with(FinishedPart("a", "TEXT", "ada"))
