"""The naming game and the double bridge of extras/sim/studies, written for Mesa.

Each model comes in two forms. `events` is the same model as in the study, with its timers and delays, on Mesa's
discrete-event simulator. `steps` simplifies it to Mesa's fastest form: once per virtual second every agent acts, in
random order and without delays.

Usage: python swarms_mesa.py STUDY FORM AGENTS SEEDS. Prints one line of JSON.
"""

import json
import sys
import time

import mesa
from mesa.experimental.devs.simulator import DEVSimulator


class Speaker(mesa.Agent):
    def __init__(self, model: "NamingGame", index: int) -> None:
        super().__init__(model)
        self.index = index
        self.words: list[int] = []

    def step(self) -> None:
        random, speakers = self.random, self.model.speakers
        if not self.words:
            self.words = [self.index]
        other = random.randrange(len(speakers) - 1)
        hearer = speakers[other + (other >= self.index)]
        word = random.choice(self.words)
        if word in hearer.words:
            self.words, hearer.words = [word], [word]
        else:
            hearer.words.append(word)


class NamingGame(mesa.Model):
    def __init__(self, count: int, seed: int) -> None:
        super().__init__(seed=seed)
        self.speakers = [Speaker(self, index) for index in range(count)]

    def step(self) -> None:
        self.agents.shuffle_do("step")
        first = self.speakers[0].words
        self.running = len(first) != 1 or any(one.words != first for one in self.speakers)

    def result(self) -> float:
        return 1000 * self.steps


class Ant(mesa.Agent):
    branch: int | None = None

    def step(self) -> None:
        trails = self.model.trails
        if self.branch is not None:
            trails[self.branch] += 1
        left, right = (20 + trails[0]) ** 2, (20 + trails[1]) ** 2
        self.branch = 0 if self.random.random() * (left + right) < left else 1


class DoubleBridge(mesa.Model):
    def __init__(self, count: int, seed: int) -> None:
        super().__init__(seed=seed)
        self.trails = [0.0, 0.0]
        Ant.create_agents(self, count)

    def step(self) -> None:
        self.trails = [trail * 0.5**0.1 for trail in self.trails]
        self.agents.shuffle_do("step")
        self.running = self.steps < 60

    def result(self) -> float:
        left = sum(ant.branch == 0 for ant in self.agents) / len(self.agents)
        return max(left, 1 - left)


class TimedSpeaker(Speaker):
    def speak(self) -> None:
        random, model = self.random, self.model
        if not self.words:
            self.words = [self.index]
        other = random.randrange(len(model.speakers) - 1)
        hearer = model.speakers[other + (other >= self.index)]
        model.later(hearer.hear, random.uniform(10, 50), function_args=[self, random.choice(self.words)])
        model.later(self.speak, random.uniform(500, 1500))

    def hear(self, speaker: "TimedSpeaker", word: int) -> None:
        if word not in self.words:
            self.words.append(word)
            return
        self.words = [word]
        self.model.later(speaker.agree, self.random.uniform(10, 50), function_args=[word])

    def agree(self, word: int) -> None:
        self.words = [word]


class TimedModel(mesa.Model):
    def __init__(self, seed: int) -> None:
        super().__init__(seed=seed)
        self.simulator = DEVSimulator()
        self.simulator.setup(self)
        self.later = self.simulator.schedule_event_relative


class TimedNamingGame(TimedModel):
    def __init__(self, count: int, seed: int) -> None:
        super().__init__(seed)
        self.speakers = [TimedSpeaker(self, index) for index in range(count)]
        for speaker in self.speakers:
            self.later(speaker.speak, self.random.uniform(1000, 2500))

    def run_model(self) -> None:
        while len(first := self.speakers[0].words) != 1 or any(one.words != first for one in self.speakers):
            self.simulator.run_for(100)

    def result(self) -> float:
        return self.simulator.time


class TimedAnt(Ant):
    def arrive(self) -> None:
        model = self.model
        if self.branch is not None:
            model.later(model.deposit, self.random.uniform(10, 50), function_args=[self.branch])
        trails = model.evaporate()
        left, right = (20 + trails[0]) ** 2, (20 + trails[1]) ** 2
        self.branch = 0 if self.random.random() * (left + right) < left else 1
        model.later(self.arrive, self.random.uniform(500, 1500))


class TimedDoubleBridge(TimedModel):
    result = DoubleBridge.result

    def __init__(self, count: int, seed: int) -> None:
        super().__init__(seed)
        self.trails, self.updated = [0.0, 0.0], 0.0
        for ant in TimedAnt.create_agents(self, count):
            self.later(ant.arrive, self.random.uniform(1000, 2500))

    def evaporate(self) -> list[float]:
        share = 0.5 ** ((self.simulator.time - self.updated) / 10_000)
        self.trails, self.updated = [self.trails[0] * share, self.trails[1] * share], self.simulator.time
        return self.trails

    def deposit(self, branch: int) -> None:
        self.evaporate()[branch] += 1

    def run_model(self) -> None:
        self.simulator.run_for(60_600)


MODELS = {
    "naming-game": {"steps": NamingGame, "events": TimedNamingGame},
    "double-bridge": {"steps": DoubleBridge, "events": TimedDoubleBridge},
}


def main() -> None:
    make, count, seeds = MODELS[sys.argv[1]][sys.argv[2]], int(sys.argv[3]), int(sys.argv[4])
    start = time.process_time()
    results = []
    for seed in range(1, seeds + 1):
        model = make(count, seed)
        model.run_model()
        results.append(model.result())
    print(json.dumps({"seconds": time.process_time() - start, "result": sum(results) / seeds}))


if __name__ == "__main__":
    main()
