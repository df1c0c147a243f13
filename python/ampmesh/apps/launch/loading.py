"""Finds the agents that source files define, for a launcher and for the simulator."""

import importlib.util
import sys
from pathlib import Path
from types import ModuleType

from ...agent import Agent

is_hosted = False
"""Whether a launcher or the simulator runs the files of this process."""


class NoAgentError(Exception):
    pass


def load_agents(paths: list[str]) -> list[Agent]:
    """The agents in top-level variables, also inside a list, a tuple or a dict."""
    global is_hosted
    is_hosted = True

    agents: dict[Agent, None] = {}
    # A script's own `agent.run()` only marks the agent.
    setattr(Agent, "run", lambda agent: agents.setdefault(agent))  # noqa: B010

    for path in paths:
        for value in vars(_import_file(Path(path))).values():
            if isinstance(value, dict):
                listed = list(value.values())
            else:
                listed = list(value) if isinstance(value, list | tuple) else [value]
            agents.update((member, None) for member in listed if isinstance(member, Agent))

    if not agents:
        raise NoAgentError('No agent is defined. Write `agent = Agent("name")` at the top level.')
    return list(agents)


def _import_file(path: Path) -> ModuleType:
    sys.path.insert(0, str(path.parent))
    module = sys.modules.get(path.stem)
    if module is not None and getattr(module, "__file__", None) == str(path):
        return module

    spec = importlib.util.spec_from_file_location(path.stem, path)
    assert spec is not None and spec.loader is not None
    module = importlib.util.module_from_spec(spec)
    sys.modules.setdefault(path.stem, module)
    spec.loader.exec_module(module)
    return module
