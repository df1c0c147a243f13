"""The skill, its 40 tasks and their check. A task is to use three given words in one short sentence."""

import re

from ampmesh import Skill

write: Skill[str, str] = Skill("write", "Writes a sentence with given words", read_only=True)

WORDS_MAX = 20
TASKS = """
    dog ball park, cook soup kitchen, girl bicycle street, farmer tractor field, cat window sun,
    teacher map class, boy kite wind, doctor letter desk, bird nest tree, sailor rope storm,
    baker bread morning, horse fence grass, child snow hill, pilot cloud engine, woman umbrella station,
    painter ladder wall, fisherman net lake, student lamp night, monkey banana roof, driver bridge fog,
    grandmother scarf chair, waiter glass floor, goat mountain bell, singer guitar crowd, mouse cheese cupboard,
    nurse coffee corridor, climber cave torch, king garden key, robot box factory, tourist camera tower,
    bear honey river, tailor needle coat, judge hammer court, runner water finish, spider web corner,
    librarian shelf dust, miner helmet tunnel, baby spoon table, gardener hose rose, thief dog alarm
"""


def list_tasks() -> list[str]:
    return [" ".join(task.split()) for task in TASKS.split(",")]


def check_sentence(task: str, sentence: str) -> bool:
    """Raises with the reason for a refusal."""
    words = re.findall(r"[a-z]+", sentence.lower())
    if missing := [wanted for wanted in task.split() if not {wanted, f"{wanted}s", f"{wanted}es"} & set(words)]:
        raise ValueError(f"It lacks these words: {', '.join(missing)}.")
    if len(words) > WORDS_MAX or not re.fullmatch(r"[^.!?:]+[.!]", sentence):
        raise ValueError(f"It must be one sentence of at most {WORDS_MAX} words.")
    if " ".join(task.split()) in " ".join(words) or "sentence" in words:
        raise ValueError("It only repeats the task.")
    return True
