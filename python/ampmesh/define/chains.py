"""Passes a handler's chain on to the events that it causes, as client/define/events/chains.ts does."""

import itertools
from collections.abc import Iterator
from contextlib import contextmanager

from ..protocol.chain import Chain, begin_chain, parse_chain
from ..protocol.payer import Payer
from ..protocol.request_terms import RequestTerms
from .scope import Scope, in_scope, read_scope

# A call or a task with such a delay is scheduled work, such as a job that submits itself each minute.
SCHEDULED_SECONDS = 1

_submitted = itertools.count()


def describe_next_event(agent: str, field: str = "chain") -> dict[str, str]:
    """The field for an event that the running handler causes. Outside a chain there is none."""
    scope = read_scope()
    chain = scope.terms.chain if scope else None
    return {field: str(chain.extend(agent))} if chain else {}


def chain_of_event(carried: object, id: str) -> Chain:
    """`id` identifies the event, in case it carries no chain."""
    return parse_chain(carried) or begin_chain(id)


def chain_of_call(scope: Scope | None, agent: str, is_submitted: bool, delay: float | None) -> Chain | None:
    """An awaited call stays in its caller's chain. A submitted one is an event."""
    chain = scope.terms.chain if scope else None
    if not is_submitted:
        return chain
    if scope is None:
        return None
    if chain and (delay or 0) < SCHEDULED_SECONDS:
        return chain.extend(agent)

    # The worker cannot tell a submitted call from an awaited one, so the sender begins the chain.
    return begin_chain(f"{scope.traceparent} {next(_submitted)}")


@contextmanager
def in_chain_of_task(carried: object, queue: str, id: str, payer: Payer | None) -> Iterator[None]:
    """A task of a queue is an event. Its worker gets a scope that holds only the chain and the payer."""
    scope = Scope(terms=RequestTerms(payer=payer, chain=chain_of_event(carried, f"{queue} {id}")))
    try:
        with in_scope(scope):
            yield
    finally:
        scope.life.is_over = True
