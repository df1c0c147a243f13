"""The swarm models of extras/sim/studies, written for Mesa 3.5.

Every agent acts once per step, in random order and without delays. Schelling's model and the boids
use Mesa's spaces as its own examples do. No model collects data before its end, which saves Mesa time.

Usage: python swarms_mesa.py STUDY AGENTS SEEDS PARAMETERS. The parameters and the output are JSON.
"""

import json
import sys
import time

import mesa
import numpy as np
from mesa.discrete_space import CellAgent, OrthogonalMooreGrid, OrthogonalVonNeumannGrid
from mesa.experimental.continuous_space import ContinuousSpace, ContinuousSpaceAgent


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
        super().__init__(rng=seed)
        self.speakers = [Speaker(self, index) for index in range(count)]

    def step(self) -> None:
        self.agents.shuffle_do("step")
        first = self.speakers[0].words
        self.running = len(first) != 1 or any(one.words != first for one in self.speakers)

    def result(self) -> float:
        return self.steps


class Ant(mesa.Agent):
    branch: int | None = None

    def step(self) -> None:
        trails = self.model.trails
        if self.branch is not None:
            trails[self.branch] += 1
        odds = ((20 + trails[1]) / (20 + trails[0])) ** self.model.exponent
        self.branch = 0 if self.random.random() * (1 + odds) < 1 else 1


class DoubleBridge(mesa.Model):
    def __init__(self, count: int, seed: int, steps: int = 60, exponent: float = 2) -> None:
        super().__init__(rng=seed)
        self.trails, self.length, self.exponent = [0.0, 0.0], steps, exponent
        Ant.create_agents(self, count)

    def step(self) -> None:
        self.trails = [trail * (1 - 0.067) for trail in self.trails]
        self.agents.shuffle_do("step")
        self.running = self.steps < self.length

    def result(self) -> float:
        left = sum(ant.branch == 0 for ant in self.agents) / len(self.agents)
        return max(left, 1 - left)


class Resident(CellAgent):
    def __init__(self, model: "Schelling", cell: mesa.discrete_space.Cell, group: int) -> None:
        super().__init__(model)
        self.cell, self.group, self.similar = cell, group, 0.0

    def step(self) -> None:
        others = list(self.cell.neighborhood.agents)
        self.similar = len([one for one in others if one.group == self.group]) / (len(others) or 1)
        if self.similar < 0.4:
            self.cell = self.model.grid.select_random_empty_cell()


class Schelling(mesa.Model):
    def __init__(self, count: int, seed: int, steps: int, side: int) -> None:
        super().__init__(rng=seed)
        self.length = steps
        self.grid = OrthogonalMooreGrid((side, side), torus=True, capacity=1, random=self.random)
        for index, cell in enumerate(self.random.sample(self.grid.all_cells.cells, count)):
            Resident(self, cell, index % 2)

    def step(self) -> None:
        self.agents.shuffle_do("step")
        self.running = self.steps < self.length

    def result(self) -> float:
        return self.agents.agg("similar", np.mean)


class Boid(ContinuousSpaceAgent):
    def __init__(self, model: "Boids", position: np.ndarray, angle: float) -> None:
        super().__init__(model.space, model)
        self.position, self.direction, self.alignment = position, np.array([np.cos(angle), np.sin(angle)]), 0.0

    def step(self) -> None:
        others, distances = self.get_neighbors_in_radius(radius=10)
        self.alignment = 0.0
        if others:
            delta = self.space.calculate_difference_vector(self.position, agents=others)
            directions = np.asarray([one.direction for one in others]).sum(axis=0)
            self.alignment = self.direction @ directions / len(others)
            steering = 0.03 * delta.sum(axis=0) - 0.015 * delta[distances < 2].sum(axis=0) + 0.05 * directions
            self.direction += steering / len(others)
            self.direction /= np.linalg.norm(self.direction)
        self.position += self.direction


class Boids(mesa.Model):
    def __init__(self, count: int, seed: int, steps: int, side: int) -> None:
        super().__init__(rng=seed)
        self.length = steps
        self.space = ContinuousSpace([[0, side], [0, side]], torus=True, random=self.random, n_agents=count)
        Boid.create_agents(self, count, side * self.rng.random((count, 2)), 2 * np.pi * self.rng.random(count))

    def step(self) -> None:
        self.agents.shuffle_do("step")
        self.running = self.steps < self.length

    def result(self) -> float:
        return self.agents.agg("alignment", np.mean)


class Animal(CellAgent):
    gain: int
    births: float

    def __init__(self, model: "WolfSheep", cell: mesa.discrete_space.Cell, energy: float) -> None:
        super().__init__(model)
        self.cell, self.energy = cell, energy

    def step(self) -> None:
        self.energy += self.gain * self.forage() - 1
        if self.energy < 0:
            self.remove()
        elif self.random.random() < self.births:
            self.energy /= 2
            type(self)(self.model, self.cell, self.energy)


class Sheep(Animal):
    gain, births = 4, 0.04

    def forage(self) -> bool:
        grown_at, now = self.model.grown_at, self.model.steps
        safe = [cell for cell in self.cell.neighborhood if not any(isinstance(one, Wolf) for one in cell.agents)]
        if safe:
            self.cell = self.random.choice([cell for cell in safe if grown_at[cell] <= now] or safe)
        if has_grass := grown_at[self.cell] <= now:
            grown_at[self.cell] = now + 30
        return has_grass


class Wolf(Animal):
    gain, births = 20, 0.05

    def forage(self) -> bool:
        prey = {cell: [one for one in cell.agents if isinstance(one, Sheep)] for cell in self.cell.neighborhood}
        self.cell = self.random.choice([cell for cell in prey if prey[cell]] or list(prey))
        if prey[self.cell]:
            self.random.choice(prey[self.cell]).remove()
        return bool(prey[self.cell])


class WolfSheep(mesa.Model):
    def __init__(self, count: int, seed: int, steps: int, side: int, sheep: int, wolves: int) -> None:
        super().__init__(rng=seed)
        self.length, self.sheep_steps, random = steps, 0, self.random
        self.grid = OrthogonalVonNeumannGrid((side, side), torus=True, random=random)
        self.grown_at = {cell: 1 if random.random() < 0.5 else random.randint(1, 30) for cell in self.grid}
        for kind in [Sheep] * sheep + [Wolf] * wolves:
            kind(self, self.grid.all_cells.select_random_cell(), 2 * kind.gain * random.random())

    def step(self) -> None:
        self.sheep_steps += len(self.agents_by_type[Sheep])
        for kind in Sheep, Wolf:
            self.agents_by_type[kind].shuffle_do("step")
        self.running = self.steps < self.length

    def result(self) -> float:
        return self.sheep_steps


class Citizen(CellAgent):
    def __init__(self, model: "Sugarscape") -> None:
        super().__init__(model)
        self.cell, draw = model.grid.select_random_empty_cell(), self.random.randint
        self.sugar, self.vision, self.metabolism, self.steps_left = draw(5, 25), draw(1, 6), draw(1, 4), draw(60, 100)

    def step(self) -> None:
        grid, sugar, (x, y) = self.model.grid, self.model.sugar, self.cell.coordinate
        free = {(x, y): (sugar[x, y], 0)}
        for far in range(1, self.vision + 1):
            for dx, dy in (far, 0), (-far, 0), (0, far), (0, -far):
                if grid[at := ((x + dx) % grid.width, (y + dy) % grid.height)].is_empty:
                    free.setdefault(at, (sugar[at], -far))
        best = max(free.values())
        goal = self.random.choice([at for at in free if free[at] == best])
        self.cell, sugar[goal] = grid[goal], 0
        self.sugar += best[0] - self.metabolism
        self.steps_left -= 1
        if self.sugar <= 0 or self.steps_left == 0:
            self.remove()
            Citizen(self.model)


class Sugarscape(mesa.Model):
    def __init__(self, count: int, seed: int, steps: int, side: int) -> None:
        super().__init__(rng=seed)
        self.length = steps
        self.grid = OrthogonalVonNeumannGrid((side, side), torus=True, random=self.random)
        x, y = np.indices((side, side)) / side
        distance = np.minimum(np.hypot(x - 0.3, y - 0.3), np.hypot(x - 0.7, y - 0.7))
        self.capacity = np.maximum(0, 4 - np.floor(10 * distance))
        self.sugar = self.capacity.copy()
        Citizen.create_agents(self, count)

    def step(self) -> None:
        self.agents.shuffle_do("step")
        self.sugar = np.minimum(self.capacity, self.sugar + 1)
        self.running = self.steps < self.length

    def result(self) -> float:
        wealth = np.sort(self.agents.get("sugar"))
        return (2 * np.arange(len(wealth)) + 1 - len(wealth)) @ wealth / len(wealth) / wealth.sum()


MODELS = {
    "naming-game": NamingGame,
    "double-bridge": DoubleBridge,
    "schelling": Schelling,
    "boids": Boids,
    "wolf-sheep": WolfSheep,
    "sugarscape": Sugarscape,
}


def main() -> None:
    make, count, seeds = MODELS[sys.argv[1]], int(sys.argv[2]), int(sys.argv[3])
    start = time.process_time()
    results = []
    for seed in range(1, seeds + 1):
        model = make(count, seed, **json.loads(sys.argv[4]))
        model.run_model()
        results.append(model.result())
    print(json.dumps({"seconds": time.process_time() - start, "results": results, "version": mesa.__version__}))


if __name__ == "__main__":
    main()
