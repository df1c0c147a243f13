"""When a failed LLM call is repeated, and when its error reaches the requester."""

import time
from unittest.mock import AsyncMock

import pytest
from fakes import with_fake_clock

from ampmesh.calls.failure_cause import mark_cause
from ampmesh.define.llm.retry import retry_while
from ampmesh.define.scope import Scope
from ampmesh.protocol.wire import Message


async def list_try_seconds(cause: Message, ends_at: float | None, is_transient: bool = True) -> list[float]:
    """The times of all tries of a call that always fails. Its error must follow the last one at once."""
    times: list[float] = []

    async def refuse() -> None:
        times.append(time.monotonic())
        raise mark_cause(ConnectionError(), cause)

    with pytest.raises(ConnectionError):
        await retry_while(lambda _: is_transient, Scope(ends_at=ends_at), refuse)
    assert time.monotonic() == times[-1]
    return times


@pytest.mark.parametrize(
    ("pause_seconds", "tries"), [(120, [0]), (59, [0]), (25, [0, 25, 50]), (10, [0, 10, 20, 30, 40, 50])]
)
@with_fake_clock
async def test_a_rate_limit_is_waited_out_only_until_shortly_before_the_deadline(
    pause_seconds: int, tries: list[int]
) -> None:
    assert await list_try_seconds({"fault": "rate", "retryAfterMs": 1000 * pause_seconds}, 60) == pytest.approx(tries)


@with_fake_clock
async def test_the_pauses_of_an_outage_grow_to_eight_seconds() -> None:
    tries = await list_try_seconds({"fault": "service", "retryAfterMs": 0}, 30)
    assert tries == pytest.approx([0, 1, 3, 7, 15, 23])


@pytest.mark.parametrize(("fault", "ends_at"), [("input", 600), ("rate", None)])
@with_fake_clock
async def test_other_errors_and_calls_without_a_deadline_get_four_tries(fault: str, ends_at: int | None) -> None:
    assert await list_try_seconds({"fault": fault, "retryAfterMs": 0}, ends_at) == pytest.approx([0, 1, 3, 7])


@with_fake_clock
async def test_a_lasting_error_is_not_repeated() -> None:
    assert await list_try_seconds({"fault": "account"}, 60, is_transient=False) == [0]


@with_fake_clock
async def test_the_first_success_is_the_result() -> None:
    assert await retry_while(lambda _: True, None, AsyncMock(side_effect=[ConnectionError(), "Lisbon"])) == "Lisbon"
