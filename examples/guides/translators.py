# Each translator bids high for its own language, and low for the others.
from ampmesh import Agent, Skill

greet: Skill[str, str] = Skill("greet", "Greets in a language", bids_see_input=True)


def make_translator(name: str, language: str, greeting: str) -> Agent:
    translator = Agent(name, at_once=1)
    translator.skill(greet)(lambda wanted: greeting if wanted == language else "Hello")
    translator.on_bid(lambda call: 0.9 if call.input == language else 0.3)
    return translator


translators = [make_translator("anna", "German", "Hallo"), make_translator("luc", "French", "Salut")]
editor = Agent("editor")


@editor.on_start
async def write() -> None:
    parts = {"de": greet.with_input("German"), "fr": greet.with_input("French")}
    team = await editor.form_coalition("Greet our readers", parts)
    print(f"{team.results['de']} from {team.workers['de']}")
    print(f"{team.results['fr']} from {team.workers['fr']}")
