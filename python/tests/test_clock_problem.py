"""What an agent makes of its node's reports about clocks."""

import asyncio

from fakes import with_fake_clock

from ampmesh.connection.clock_problem import ClockProblem


@with_fake_clock
async def test_the_time_of_durable_waits_leaves_out_a_false_step_until_the_problem_ends() -> None:
    problem = ClockProblem()
    await asyncio.sleep(100)

    problem.hear({"falseStepsMs": 60_000})
    assert problem.read_steady_time() == 40_000
    problem.hear({})
    assert problem.read_steady_time() == 100_000
