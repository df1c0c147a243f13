# Two models look for a factor of a number. The small one is cheap, and tries only the factors up to 9.
from ampmesh import Agent, Skill, TimedBid

factor: Skill[str, str] = Skill("factor", "Finds a factor of a number", read_only=True)


def guess(number: int, limit: int) -> str:
    return str(next((one for one in range(2, limit + 1) if number % one == 0), limit))


def make_model(name: str, price: float, limit: int) -> Agent:
    model = Agent(name)
    model.skill(factor)(lambda number: guess(int(number), limit))
    model.on_bid(lambda _: TimedBid(0.9, price=price))
    return model


models = [make_model("small", 1, 9), make_model("large", 20, 1000)]
teacher = Agent("teacher")


async def ask(number: int) -> None:
    team = await teacher.form_coalition(
        "Factor a number",
        {"answer": factor.with_input(str(number))},
        check=lambda result: number % int(result) == 0,
        prefer="price",
    )
    print(f"{team.workers['answer']} has found {team.results['answer']} in {number}, for {team.price:g}")


@teacher.on_start
async def ask_all() -> None:
    for number in (91, 143, 95):
        await ask(number)
