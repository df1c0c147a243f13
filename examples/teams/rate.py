# Two agents forecast the weather. Only the next day shows who was right, so no check could tell.
from ampmesh import Agent, Skill

forecast: Skill[str, str] = Skill("forecast", "Forecasts the weather", read_only=True)


def make_forecaster(name: str, confidence: float, weather: str) -> Agent:
    forecaster = Agent(name)
    forecaster.skill(forecast)(lambda _: weather)
    forecaster.on_bid(lambda _: confidence)
    return forecaster


forecasters = [make_forecaster("boaster", 1, "sun"), make_forecaster("expert", 0.5, "rain")]
farmer = Agent("farmer")


@farmer.on_start
async def plan_days() -> None:
    winners = []
    for _ in range(10):
        team = await farmer.form_coalition("Plan the day", {"sky": forecast.with_input("tomorrow")})
        await farmer.rate(team, team.results["sky"] == "rain")
        winners.append(team.workers["sky"])

    usual = "expert" if winners.count("expert") > 5 else "boaster"
    print(f"first hired the {winners[0]}, and then mostly the {usual}")
