"""What happened in one run of a drawn program with Python agents. `read-history.ts` turns it into a `History`."""

import time
from dataclasses import dataclass, field
from typing import Any

from ampmesh import Agent, Task

Step = dict[str, Any]


def now_ms() -> int:
    return round(1000 * time.monotonic())


@dataclass(eq=False)
class Life:
    """One start of an agent."""

    agent: Agent
    connection: object

    @property
    def is_stopped(self) -> bool:
        return self.connection is None or self.agent._joined is not self.connection


@dataclass(eq=False)
class Frame:
    id: str
    kind: str
    life: Life
    cause: "Action | None"
    task: Task | None
    waits: "set[Action]" = field(default_factory=set)
    has_unseen_branch: bool | None = None

    @property
    def agent(self) -> Agent:
        return self.life.agent

    @property
    def is_suspended(self) -> bool:
        journal = self.task._scope.journal if self.task else None
        return journal is not None and journal.suspension.done()


@dataclass(eq=False)
class Action:
    id: str
    step: Step
    frame: Frame
    parent: "Action | None"
    facts: dict[str, Any]
    """The other fields of `Action` in history.ts."""
    culprit: "Action | None" = None

    @property
    def chain(self) -> "list[Action]":
        return [self, *(self.parent.chain if self.parent else [])]

    @property
    def path(self) -> str:
        return f"{'>'.join(one.step['op'] for one in reversed(self.chain))} {self.id}"


@dataclass
class Order:
    action: Action
    body: Step | None
    runs: list[Frame]


class History:
    def __init__(self, program: dict[str, Any]) -> None:
        self.program = program
        self.frames: list[Frame] = []
        self.actions: list[Action] = []
        self.orders: dict[str, Order] = {}
        self.culprits: list[Action] = []
        self.heard: list[dict[str, str]] = []
        self.breaches: dict[str, str] = {}
        self._lives: dict[object, Life] = {}

    def breach(self, kind: str, detail: object) -> None:
        self.breaches.setdefault(kind, str(detail))

    def drawn_agent_of(self, frame: Frame) -> dict[str, Any]:
        """It is empty for a job."""
        return {} if frame.agent.name[0] != "w" else dict(self.program["agents"][int(frame.agent.name[1:])])

    def open_frame(
        self, id: str, kind: str, agent: Agent, cause: Action | None = None, task: Task | None = None
    ) -> Frame:
        life = self._lives.setdefault(agent._joined or object(), Life(agent, agent._joined))
        self.frames.append(frame := Frame(id, kind, life, cause, task))
        return frame

    def open_action(self, id: str, step: Step, frame: Frame, parent: Action | None) -> Action:
        self.actions.append(action := Action(id, step, frame, parent, {"startedAt": now_ms(), "calls": 0, "tokens": 0}))
        return action

    def order(self, action: Action, body: Step | None, suffix: str = "") -> str:
        id = action.id + suffix
        self.orders[id] = Order(action, body, self.orders[id].runs if id in self.orders else [])
        return id

    def describe(self) -> dict[str, Any]:
        """Lives, frames and actions refer to each other by their indexes."""
        lives = [*self._lives.values()]
        index: dict[object, int] = {one: at for own in (lives, self.frames, self.actions) for at, one in enumerate(own)}

        def describe_frame(one: Frame) -> dict[str, Any]:
            links = {"life": index[one.life], "cause": index.get(one.cause)}
            return {
                "id": one.id,
                "kind": one.kind,
                "work": one.task and {},
                "hasUnseenBranch": one.has_unseen_branch,
                **links,
            }

        def describe_action(one: Action) -> dict[str, Any]:
            return {
                "id": one.id,
                "step": one.step,
                "frame": index[one.frame],
                "parent": index.get(one.parent),
                **one.facts,
            }

        return {
            "lives": [{"name": one.agent.name, "isStopped": one.is_stopped} for one in lives],
            "frames": [describe_frame(one) for one in self.frames],
            "actions": [describe_action(one) for one in self.actions],
            "orders": {id: [index[one.action], *(index[run] for run in one.runs)] for id, one in self.orders.items()},
            "culprits": [index[one] for one in self.culprits],
            "heard": self.heard,
            "breaches": self.breaches,
        }
