"""The code that may act for a request's user and listener."""

import asyncio
import inspect
from dataclasses import replace

import pytest
from fakes import with_fake_clock

from ampmesh import Agent
from ampmesh.define.enter_scope import enter_scope
from ampmesh.define.scope import Scope
from ampmesh.protocol.origin import Origin
from ampmesh.request.ownership import HandlerRequest, agreeing_with, binding_request, find_own_scope, owning
from ampmesh.request.read_request import read_request


def scope_of(user: str) -> Scope:
    return Scope(request=HandlerRequest(Origin(), user))


def read_user() -> str | None:
    return request.asker if (request := read_request()) else None


@binding_request
async def call() -> str | None:
    return read_user()


async def call_later() -> str | None:
    return await call()


@with_fake_clock
async def test_a_method_acts_for_the_task_that_calls_it_wherever_it_is_awaited() -> None:
    with owning(scope_of("bob")):
        of_bob = call()
    of_nobody = call()

    with owning(scope_of("ada")):
        assert await asyncio.gather(call(), call_later()) == ["ada", None]
        assert [await of_bob, await of_nobody, await call_later()] == ["bob", None, "ada"]


@with_fake_clock
async def test_a_task_that_a_scoped_block_starts_acts_for_nobody() -> None:
    with enter_scope(scope_of("ada")):
        assert [await call_later(), await asyncio.create_task(call_later())] == ["ada", None]


@with_fake_clock
async def test_a_tool_that_is_kept_never_acts_for_its_maker_in_another_request() -> None:
    async def use() -> str | None:
        with agreeing_with(made_in):
            return read_user()

    with owning(ada := scope_of("ada")):
        made_in = find_own_scope()
        assert await asyncio.create_task(use()) == "ada"
    with owning(scope_of("bob")):
        for used in (asyncio.create_task(use()), use()):
            with pytest.raises(Exception, match=r"AMP-1502.*belongs to one request"):
                await used
    with owning(replace(scope_of("a check of ada"), family=ada.life)):
        assert await asyncio.create_task(use()) == "a check of ada"


@pytest.mark.parametrize("name", ["call", "submit", "form_coalition", "ask_user", "step", "think"])
def test_frameworks_still_take_these_methods_for_async_functions(name: str) -> None:
    assert inspect.iscoroutinefunction(getattr(Agent("desk"), name))
