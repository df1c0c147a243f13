import existing
from ampmesh import Agent, Skill, State, Task

TRIPS = {"ada": "Ada has flown to Lima.", "bob": "Bob has flown to Kyiv and to Oslo."}
plan = Skill("plan", "Plans and books a trip", state=State("plan"), llm="allow", users_from=["web"])
book = Skill("book", "Books a flight", state=State("book"), llm="allow", users_from=["web"])
check = Skill("check", "Checks a trip against the travel policy", read_only=True)
list_trips = Skill("list_trips", "Lists the traveller's past trips", read_only=True, users_from=["web"])
planner, checker, booker = Agent("planner"), Agent("checker"), Agent("booker")


@planner.skill(plan)
async def plan_trip(wish: str, task: Task) -> str:
    tools = [planner.tool(check), planner.tool(book, key=task.key)]
    return await existing.plan(wish, tools, planner.model_client(show=True))


@planner.skill(list_trips)
async def find_trips(_: str, task: Task) -> str:
    return TRIPS.get(task.user or "", "There are none.")


@checker.skill(check)
async def check_trip(trip: str) -> str:
    return await existing.check(trip, [checker.tool(list_trips)], checker.model_client(show=True))


@booker.skill(book)
async def book_trip(trip: str, task: Task) -> str:
    async def ask_traveller(question: str) -> str:
        """Asks the traveller a question."""
        with task.scope():
            return await booker.ask_user(question) or "The traveller has no wish."

    return await existing.book(trip, [ask_traveller], booker.model_client(show=True))
