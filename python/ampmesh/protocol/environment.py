"""The names of agents, skills, states, queues and topics in an environment. See protocol/identity/environment.ts."""

import os
import re

from .wire import AmpError

FORMS = {"agent": ("~", 64), "skill": ("~", 58), "state": ("--", 48), "queue": ("--", 64)}
PATTERN = "[a-z][a-z0-9-]{0,15}"


def read_environment() -> str:
    """The environment of all agents of this process. The default one is the empty text."""
    given = os.environ.get("AMPMESH_ENVIRONMENT", "")
    if given and not re.fullmatch(PATTERN, given):
        raise AmpError("AMP-1502", 'AMPMESH_ENVIRONMENT takes up to 16 lower-case letters, digits and "-".')
    return "" if given == "default" else given


def list_graph_features() -> list[str]:
    """How a join asks for a graph. Without a choice, the environment keeps its graph, and a new one has its own."""
    given = os.environ.get("AMPMESH_GRAPH")
    if not given:
        return ["any-graph"] if read_environment() else []
    if given not in ("own", "common"):
        raise AmpError("AMP-1502", f'AMPMESH_GRAPH is "own" or "common", not "{given}".')
    if given == "own" and not read_environment():
        raise AmpError("AMP-1502", "Only a named environment can have its own graph. Set AMPMESH_ENVIRONMENT too.")
    return ["own-graph"] if given == "own" else []


def is_own_environment(agent_name: str) -> bool:
    found = re.fullmatch(f".+~({PATTERN})", agent_name)
    return (found[1] if found else "") == read_environment()


def qualify(kind: str, name: str, environment: str | None = None) -> str:
    if not (environment := read_environment() if environment is None else environment):
        return name

    separator, length_max = FORMS[kind]
    qualified = f"{name}{separator}{environment}"
    if len(qualified) > length_max:
        raise AmpError("AMP-1502", f"The {kind} {qualified} has more than {length_max} characters. Shorten its name.")
    return qualified


def qualify_queue(name: str) -> str:
    """`NAME~default` and `NAME~staging` cross over."""
    if named := re.fullmatch(f"([^@].*)~({PATTERN})", name):
        return qualify("queue", named[1], "" if named[2] == "default" else named[2])
    return name if name.startswith("@") or name.endswith(f"--{read_environment()}") else qualify("queue", name)


def qualify_topic(topic: str) -> str:
    return f"env:{environment}/{topic}" if (environment := read_environment()) else topic


def skill_tag(name: str) -> str:
    return f"skill:{qualify('skill', name)}"


def read_address(name: str) -> str:
    """A name means the agent of the caller's environment, unless it has its own, such as `mailer~default`."""
    if "~" in name or name.startswith("did:key:"):
        return name.removesuffix("~default")
    return qualify("agent", name)
