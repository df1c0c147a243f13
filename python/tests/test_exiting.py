"""What `sys.exit` in a handler does to a script."""

import asyncio

import pytest

from ampmesh.apps.launch.exiting import HandlerExit, convert_exit, has_caller, list_drains


def test_a_script_ends_with_the_handlers_status_after_its_agents_have_reported() -> None:
    reports = []

    async def drain() -> None:
        reports.append("sent")

    async def handle() -> None:
        has_caller.set(True)
        list_drains().add(drain)
        assert isinstance(convert_exit(SystemExit(3)), HandlerExit)
        await asyncio.sleep(60)

    with pytest.raises(SystemExit) as ended:
        asyncio.run(handle())
    assert (ended.value.code, reports) == (3, ["sent"])
