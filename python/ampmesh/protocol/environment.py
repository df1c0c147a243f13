"""The names of agents, skills, states and topics within an environment. See protocol/identity/environment.ts."""

import os
import re

from .wire import AmpError, log

FORMS = {"agent": ("~", 64), "skill": ("~", 58), "state": ("--", 48)}
OWN_GRAPH_FEATURE = "own-graph"
PATTERN = "[a-z][a-z0-9-]{0,15}"


def read_environment() -> str:
    """The environment of all agents of this process. The default one is the empty text."""
    given = os.environ.get("AMPMESH_ENVIRONMENT", "")
    if given and not re.fullmatch(PATTERN, given):
        raise AmpError("AMP-1502", 'AMPMESH_ENVIRONMENT takes up to 16 lower-case letters, digits and "-".')
    return "" if given == "default" else given


def has_own_graph() -> bool:
    """Whether the environment has its own knowledge graph and traces."""
    given = os.environ.get("AMPMESH_GRAPH") or "common"
    if given not in ("own", "common"):
        raise AmpError("AMP-1502", f'AMPMESH_GRAPH is "own" or "common", not "{given}".')
    if given == "own" and not read_environment():
        raise AmpError("AMP-1502", "Only a named environment can have its own graph. Set AMPMESH_ENVIRONMENT too.")
    return given == "own"


def warn_of_unused_own_graph(name: str, features: list[str]) -> None:
    """For an agent that has named no graph, if its node stores an own one of its environment."""
    if "unused-own-graph" in features and not os.environ.get("AMPMESH_GRAPH"):
        log.warning(
            "The environment %s has an own graph, but %s uses the common one, which production reads. "
            'Set AMPMESH_GRAPH to "own", or to "common" if you mean that.',
            read_environment(),
            name,
        )


def is_own_environment(agent_name: str) -> bool:
    found = re.fullmatch(f".+~({PATTERN})", agent_name)
    return (found[1] if found else "") == read_environment()


def qualify(kind: str, name: str) -> str:
    if not (environment := read_environment()):
        return name

    separator, length_max = FORMS[kind]
    qualified = f"{name}{separator}{environment}"
    if len(qualified) > length_max:
        raise AmpError("AMP-1502", f"The {kind} {qualified} has more than {length_max} characters. Shorten its name.")
    return qualified


def qualify_topic(topic: str) -> str:
    return f"env:{environment}/{topic}" if (environment := read_environment()) else topic


def skill_tag(name: str) -> str:
    return f"skill:{qualify('skill', name)}"


def read_address(name: str) -> str:
    """A name means the agent of the caller's environment, unless it has its own, such as `mailer~default`."""
    if "~" in name or name.startswith("did:key:"):
        return name.removesuffix("~default")
    return qualify("agent", name)
