# A group chat without a moderator's rules. Each member reads the chat, and bids for the next turn.
from ampmesh import Agent, Skill

speak: Skill[str, str] = Skill("speak", "Speaks in a chat", read_only=True, bids_see_input=True)


def make_member(name: str, cue: str, message: str) -> Agent:
    """A member wants to speak when the last message has its cue."""
    member = Agent(name)
    member.skill(speak)(lambda _: message)
    member.on_bid(lambda call: 0.9 if cue in call.input.splitlines()[-1] else 0.1)
    return member


members = [
    make_member("writer", "slogan", 'My draft is "Bikes that cure colds".'),
    make_member("lawyer", "draft", "We cannot prove a cure. Change that claim."),
    make_member("editor", "claim", 'We take "Bikes for every hill". DONE'),
]
chair = Agent("chair")


@chair.on_start
async def hold_chat() -> None:
    chat = ["We need a slogan."]

    while len(chat) < 10 and not chat[-1].endswith("DONE"):
        team = await chair.form_coalition("Agree on a slogan", {"turn": speak.with_input("\n".join(chat))})
        chat.append(team.results["turn"])
        print(f"{team.workers['turn']} says: {team.results['turn']}")
