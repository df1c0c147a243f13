"""The entries of `tracestate` for a request's user and listener, and the code that may act for them."""

import asyncio
import inspect
from dataclasses import replace

import pytest
from fakes import with_fake_clock

from ampmesh import Agent
from ampmesh.define.enter_scope import enter_scope
from ampmesh.define.scope import Scope
from ampmesh.protocol.origin import ListenerAddress, Origin, UserPass, read_origin, remove_origin, write_origin
from ampmesh.protocol.trace_context import AccountAddress, read_account, write_account
from ampmesh.protocol.wire import new_id
from ampmesh.request.ownership import HandlerRequest, agreeing_with, binding_request, find_own_scope, owning
from ampmesh.request.read_request import read_request
from ampmesh.request.users import did_of_user

SENDER, OTHER = did_of_user("sender"), did_of_user("other")
LONGEST = Origin(
    UserPass("u" * 64, OTHER, 1_900_000_000_000, "s" * 86),
    ListenerAddress("i" * 12, OTHER, True, True, True, True, "r" * 8, "c" * 8),
)


def test_the_longest_user_listener_and_account_fit_and_other_vendors_yield() -> None:
    account = AccountAddress(SENDER, new_id(), True, True, OTHER)
    written = write_origin(LONGEST, SENDER, write_account(account, "vendor=1"))

    assert (read_origin(written, SENDER, "desk"), read_account(written)) == (LONGEST, account)
    assert remove_origin(written) == write_account(account)


def test_entries_that_an_older_agent_passes_on_are_dropped_and_name_it() -> None:
    lost = read_origin(write_origin(LONGEST, OTHER, None), SENDER, "old desk")
    assert lost == Origin(lost_at="old desk")
    assert read_origin(write_origin(lost, OTHER, None), OTHER, "next") == Origin(lost_at="old_desk")


@pytest.mark.parametrize("entry", ["ampmesh-for=", "ampmesh-for=bob/x/!/", "ampmesh-up=", "ampmesh-up=1/2"])
def test_a_malformed_entry_names_nobody(entry: str) -> None:
    origin = read_origin(f"{entry}/{SENDER[-5:]}", SENDER, "desk")
    assert origin is not None and (origin.user_pass, origin.listener) == (None, None)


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
