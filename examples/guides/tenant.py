# A tenant finds the right helper by describing a problem.
from ampmesh import Agent

helpers = [
    Agent("plumber", description="Repairs leaking pipes and taps"),
    Agent("translator", description="Translates letters into German"),
    Agent("accountant", description="Prepares tax returns"),
]
tenant = Agent("tenant")


@tenant.on_start
async def search() -> None:
    for problem in ("a pipe leaks in my kitchen", "help with my taxes"):
        [best] = await tenant.find(problem, count=1)
        print(f'For "{problem}", ask the {best.name}')
