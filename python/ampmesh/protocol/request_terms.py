"""What a request passes on to all of its nested work, as in protocol/calls/terms/request-terms.ts."""

from dataclasses import dataclass, replace

from .account import AccountAddress
from .chain import Chain
from .origin import Origin
from .payer import Payer


@dataclass(frozen=True)
class RequestTerms:
    account: AccountAddress | None = None
    """Limits and counts its LLM calls."""
    payer: Payer | None = None
    """Pays for the request's LLM calls."""
    origin: Origin | None = None
    """The call's user and its listener."""
    chain: Chain | None = None
    """The events that have caused it."""
    consent: bool = False
    """The caller consents to texts in spans."""
    request_id: str | None = None
    """Names the request if a program's own spans have put this call into another trace."""
    tracestate: str | None = None
    """The W3C `tracestate` of other vendors. It is passed on, and decides nothing."""

    def for_scope(self) -> "RequestTerms":
        """What a handler's scope keeps. Only the handler itself may pass on a user, a listener or consent."""
        return replace(self, origin=None, consent=False)

    def id_in(self, traceparent: object) -> str | None:
        """The id by which a worker counts a job's budget and lends a slot. It is usually the trace's id."""
        return self.request_id or (traceparent[3:35] if isinstance(traceparent, str) else None)
