"""The scope of a handler: its deadline, its cancellation, and the account that limits its LLM calls and retries.

Every method of an agent takes them from here, as in client/define/scope.ts. A handler's own end cancels nothing. Its
requester cancels, and its account limits. So what outlives a success is the agent's own work, and what outlives a
failure stays on the account.
"""

import asyncio
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from ..calls.error_origin import list_causes, mark_origin, origin_of
from ..calls.failure_cause import cause_of, mark_cause
from ..calls.text_consent import TextConsent
from ..protocol.payer import Payer
from ..protocol.request_terms import RequestTerms
from ..protocol.wire import now_ms

if TYPE_CHECKING:
    from ..calls.place import Place
    from ..request.ownership import HandlerRequest, Owner
    from .journal.journal import Journal, Step
    from .tracing.handler_span import TracedHandler
    from .tracing.span import NoSpan


@dataclass(eq=False)
class Life:
    """What changes while a handler runs."""

    wait_count: int = 0
    """The methods of the agent that the handler waits for."""
    has_asked_others: bool = False
    """The handler has waited for an agent, an LLM or a person."""
    answered_at: int | None = None
    """When the handler's latest wait for an agent, an LLM or a person ended."""
    has_failed_wait: bool = False
    """One of the handler's waits has failed, or was cancelled."""
    has_had_cost: bool = False
    """The handler has waited for an LLM or a person. For a reply, an LLM call of its nested work counts too."""
    is_unwanted: bool = False
    """For a reply: its requester no longer waits."""
    is_usage_unknown: bool = False
    """The handler's account knows that the handler has started work which reports no usage."""
    is_cancelled: bool = False
    on_cancel: list[Callable[[], None]] = field(default_factory=list)
    refusal: Exception | None = None
    """A budget has refused an LLM call of a framework."""
    last_failure: BaseException | None = None
    """The error of its latest wait for an LLM or an agent, until it begins another."""
    span: "NoSpan | None" = None
    """The span of a handler that is not a skill."""
    has_failed: bool = False
    is_over: bool = False
    rest: "Scope | None" = None
    """The scope of the branches that outlive a failure."""


@dataclass(frozen=True, eq=False)
class Scope:
    ends_at: float | None = None
    """By `time.monotonic`. Without it, the handler's calls keep their own deadlines."""
    traceparent: str | None = None
    terms: RequestTerms = field(default_factory=RequestTerms)
    """These terms never have a user, a listener or consent."""
    sender: str | None = None
    is_reaction: bool = False
    """The handler reacts to an event, so nobody waits for it."""
    is_leftover: bool = False
    """The work has outlived the failure of its handler."""
    is_of_batch: bool = False
    """The handler runs an input of a batch, whose runner decides how many run at once."""
    place: "Place | None" = None
    on_cost: Callable[[object, bool], bool] | None = None
    """Learns that a wait for an LLM or a person begins or ends. Returns whether the handler is cancelled."""
    keys: tuple[str, ...] = ()
    """The keys, as `state/key`, that this handler and the handlers that wait for it hold."""
    approvers: tuple[str, ...] = ()
    """Those of the handler's skill."""
    journal: "Journal | None" = None
    """Set in a call with a key."""
    step: "Step | None" = None
    """The step that is running."""
    within: "Journal | None" = None
    """The journal that records the running method of the agent as `step`."""
    request: "HandlerRequest | None" = None
    """The request's user and its listener."""
    consent: TextConsent | None = None
    """Set if the request consents to texts in spans. Read it with `read_consent`."""
    traced: "TracedHandler | None" = None
    """What `handling` makes a span of."""
    owner: "Owner | None" = None
    """The only task or thread that acts for `request` and `consent`."""
    family: object = None
    """The same object for a handler and for its checks and undos. By default, it is `life`."""
    life: Life = field(default_factory=Life)
    """Shared with the scopes of the handler's steps."""

    def is_akin(self, other: "Scope | None") -> bool:
        return other is not None and (other.family or other.life) is (self.family or self.life)

    @property
    def leaves_branch(self) -> bool:
        """Whether a branch of the failed handler may go on spending after the bill is made."""
        return self.life.rest is not None and self.life.wait_count > 0


# Tasks inherit this value. A thread of a pool inherits nothing, so there the variable has no value at all.
_running: ContextVar[Scope | None] = ContextVar("running_scope")
_running.set(None)


def has_lost_context() -> bool:
    """Whether the running code has come through a thread that may work for any handler."""
    return _running.get(False) is False


def peek_scope() -> Scope | None:
    """The scope that the running code has inherited, even if its handler is over."""
    return _running.get(None)


def read_scope() -> Scope | None:
    """The running handler's scope, or `None` for the agent's own work."""
    scope = peek_scope()
    if scope is not None and scope.life.is_cancelled:
        raise asyncio.CancelledError
    return scope.life.rest if scope is not None and scope.life.is_over else scope


def read_payer() -> Payer | None:
    """Who pays for the work that the running code gives."""
    scope = peek_scope()
    scope = scope.life.rest if scope is not None and scope.life.is_over else scope
    return scope.terms.payer if scope else None


def read_scope_terms() -> RequestTerms:
    """The terms of the running handler. The agent's own work has empty ones."""
    scope = read_scope()
    return scope.terms if scope else RequestTerms()


@contextmanager
def in_scope(scope: Scope | None) -> Iterator[None]:
    token = _running.set(scope)
    try:
        yield
    finally:
        _running.reset(token)


@contextmanager
def living(scope: Scope) -> Iterator[None]:
    """Wraps a handler from its start to its end."""
    life = scope.life
    token = _running.set(scope)
    try:
        yield
    except asyncio.CancelledError:
        life.is_cancelled = True
        for listener in [*life.on_cancel]:
            listener()
        raise
    except Exception:
        life.has_failed = True
        raise
    finally:
        _running.reset(token)
        life.is_over = True
        if life.has_failed and scope.terms.account:
            life.rest = Scope(None, scope.traceparent, scope.terms, scope.sender, is_leftover=True)


@contextmanager
def raising_refusal(life: Life) -> Iterator[None]:
    """Wraps a handler's own code. A framework may hide that a budget has refused it, and return half an answer."""
    try:
        yield
    except Exception as error:
        _inherit_failure(error, life.last_failure)
        if life.refusal is None:
            raise
    if life.refusal is not None:
        raise life.refusal


def _inherit_failure(error: Exception, failure: BaseException | None) -> None:
    """A handler or its framework may raise an error of its own in place of a failed call's."""
    if failure is None or cause_of(error) is not None or failure in list_causes(error):
        return

    mark_cause(error, cause_of(failure))
    if origin_of(failure) == "llm" and origin_of(error) is None:
        mark_origin(error, "llm")


@contextmanager
def waiting_in_scope(is_costly: bool = False) -> Iterator[None]:
    """Wraps each wait of a method of the agent. A costly one, for an LLM or a person, ends an unwanted reply."""
    if (scope := read_scope()) is None:
        yield
        return

    on_cost = scope.on_cost if is_costly else None
    wait = object()

    scope.life.wait_count += 1
    scope.life.has_asked_others = True
    scope.life.has_had_cost |= is_costly
    scope.life.last_failure = None
    try:
        if on_cost is not None and on_cost(wait, True):
            raise asyncio.CancelledError
        yield
    except BaseException as error:
        scope.life.has_failed_wait = True
        scope.life.last_failure = error
        raise
    finally:
        scope.life.wait_count -= 1
        scope.life.answered_at = now_ms()
        if on_cost is not None:
            on_cost(wait, False)
