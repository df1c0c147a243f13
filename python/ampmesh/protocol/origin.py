"""Whom a request is for, and who listens to it. protocol/calls/origin.ts describes both entries of the `tracestate`."""

import re
from dataclasses import dataclass

from .trace_context import TERMS_START, fit_entries, list_entries

USER_ID = re.compile(r"[\w.:@-]{1,64}", re.ASCII)
# The call that carries events and questions up.
LISTEN_SKILL = "amp:listen"
# In the `opinions` of a stored approval: it is a question to the user of a request.
QUESTION_MARK = "amp/question"
# Among a skill's guarantees, followed by one name of its `users_from`.
USERS_FROM_MARK = "users:"

PASS_START = "ampmesh-for="
LISTENER_START = "ampmesh-up="
# What the DIDs of all Ed25519 keys begin with.
DID_START = "did:key:z6Mk"
KEY = re.compile(r"[1-9A-HJ-NP-Za-km-z]{44}")
BASE36 = "0123456789abcdefghijklmnopqrstuvwxyz"
MARK_LENGTH = 5
LISTENER_ID_LENGTH = 12
RUN_ID_LENGTH = 8


@dataclass(frozen=True)
class UserPass:
    """A credential for the DID of a user, without the fields that its reader knows."""

    user: str
    signer: str
    expires_at: int
    sig: str


@dataclass(frozen=True)
class ListenerAddress:
    """The nearest caller that takes events or questions."""

    id: str
    did: str
    takes_events: bool
    takes_questions: bool
    is_lasting: bool = False
    """It listens again after a restart, and `did` may stand for several replicas."""
    reads_stored: bool = False
    """It reads the questions that durable runs store."""
    run: str | None = None
    """The run of the calling handler."""
    call: str | None = None
    """The same for all attempts at one call. A part has its task's id instead."""
    takes_approvals: bool = False
    """Its person may answer the approvals at its node. Only the requester of a job says so."""


@dataclass(frozen=True)
class Origin:
    user_pass: UserPass | None = None
    listener: ListenerAddress | None = None
    lost_at: str | None = None
    """The name of an agent of an earlier release, which the pass or the listener could not get past."""

    @property
    def takes_questions(self) -> bool:
        return self.listener is not None and self.listener.takes_questions


def read_origin(tracestate: object, sender: str, name: str) -> Origin | None:
    """Entries count only if they end like the sender's DID, because a raw agent can mix up its requests."""
    if not _has_origin(tracestate):
        return None

    signed, listener = (_read_fields(tracestate, start) for start in (PASS_START, LISTENER_START))
    lost_at = signed[1] if len(signed) > 1 and not signed[0] else None
    marked = [signed, listener] if lost_at is None else [listener]
    if any(fields and fields[-1] != sender[-MARK_LENGTH:] for fields in marked):
        return Origin(lost_at=name)
    return Origin(_read_pass(signed), _read_listener(listener), lost_at)


def remove_origin(tracestate: str | None) -> str | None:
    if not _has_origin(tracestate):
        return tracestate
    return ",".join(one for one in list_entries(tracestate) if not one.startswith((PASS_START, LISTENER_START))) or None


def write_origin(origin: Origin | None, sender: str, tracestate: str | None) -> str | None:
    """Replaces both entries. They come before those of other vendors, because a long list loses its last entries."""
    rest = remove_origin(tracestate)
    if origin is None or not (own := _write_entries(origin, sender[-MARK_LENGTH:])):
        return rest

    others = list_entries(rest)
    account = [one for one in others if one.startswith(("ampmesh=", TERMS_START))]
    return fit_entries([*account, *own, *(one for one in others if one not in account)])


def _has_origin(tracestate: object) -> bool:
    return isinstance(tracestate, str) and (PASS_START in tracestate or LISTENER_START in tracestate)


def _read_fields(tracestate: object, start: str) -> list[str]:
    return next((one.removeprefix(start).split("/") for one in list_entries(tracestate) if one.startswith(start)), [])


def _read_pass(fields: list[str]) -> UserPass | None:
    user, key, expiry, sig, *_ = [*fields, *[""] * 4]
    if not (USER_ID.fullmatch(user) and KEY.fullmatch(key) and re.fullmatch(r"[0-9a-z]{1,10}", expiry)):
        return None
    return UserPass(user, DID_START + key, int(expiry, 36), sig)


def _read_listener(fields: list[str]) -> ListenerAddress | None:
    id, key, flags, run, call, *_ = [*fields, *[""] * 5]
    if not KEY.fullmatch(key):
        return None

    events, questions, is_lasting, reads_stored = (flag in flags for flag in "eqls")
    return ListenerAddress(
        id, DID_START + key, events, questions, is_lasting, reads_stored, run or None, call or None, "a" in flags
    )


def _write_entries(origin: Origin, mark: str) -> list[str]:
    entries = []
    if signed := origin.user_pass:
        fields = [signed.user, signed.signer.removeprefix(DID_START), _to_base36(signed.expires_at), signed.sig, mark]
        entries.append(PASS_START + "/".join(fields))
    elif origin.lost_at is not None:
        entries.append(f"{PASS_START}/{re.sub(r'[^A-Za-z0-9_.~-]', '_', origin.lost_at)[:64]}")

    if to := origin.listener:
        flags = "e" * to.takes_events + "q" * to.takes_questions + "l" * to.is_lasting + "s" * to.reads_stored
        flags += "a" * to.takes_approvals
        fields = [to.id, to.did.removeprefix(DID_START), flags, to.run or "", to.call or "", mark]
        entries.append(LISTENER_START + "/".join(fields))
    return entries


def _to_base36(number: int) -> str:
    rest, digit = divmod(number, 36)
    return (_to_base36(rest) if rest else "") + BASE36[digit]
