"""Reads and writes the field `terms` of a request, as protocol/calls/terms/terms-field.ts does."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any, Literal

from .account import AccountAddress
from .chain import parse_chain
from .origin import USER_ID, ListenerAddress, Origin, UserPass
from .payer import Payer
from .request_terms import RequestTerms
from .text_terms import is_did, read_text_terms, remove_text_terms, write_text_terms

# A node with this feature takes the field `terms` in a `call`.
TERMS_FEATURE = "terms"
# Among a skill's guarantees: its agent reads `terms`, and needs no text form.
TERMS_GUARANTEE = "amp/terms"
# Among a skill's guarantees: its agent keeps the calls of batches, with these two requests.
KEEPS_GUARANTEE = "amp/keeps"
KEPT_SKILL = "amp:kept"
LEASE_SKILL = "amp:lease"
MARK_LENGTH = 8

type TermsForm = Literal["typed", "text", "both"]

# For each field on the wire: the attribute that holds the field, and the field's type.
type Fields = Mapping[str, tuple[str, type]]
ACCOUNT_FIELDS: Fields = {
    "requester": ("requester", str),
    "id": ("id", str),
    "isLimited": ("is_limited", bool),
    "isAwaited": ("is_awaited", bool),
    "isOfReply": ("is_of_reply", bool),
    "isLastTry": ("is_last_try", bool),
    "heir": ("heir", str),
}
USER_FIELDS: Fields = {
    "user": ("user", str),
    "signer": ("signer", str),
    "expiresAt": ("expires_at", int),
    "sig": ("sig", str),
}
LISTENER_FIELDS: Fields = {
    "id": ("id", str),
    "did": ("did", str),
    "takesEvents": ("takes_events", bool),
    "takesQuestions": ("takes_questions", bool),
    "takesApprovals": ("takes_approvals", bool),
    "isLasting": ("is_lasting", bool),
    "readsStored": ("reads_stored", bool),
    "run": ("run", str),
    "call": ("call", str),
}


def read_terms(carried: Mapping[str, Any], sender: str, name: str, payer: Payer | None = None) -> RequestTerms:
    """Reads the terms of a request from an untrusted sender. Invalid ones count as absent."""
    tracestate = carried.get("tracestate")
    terms = _read_field(carried.get("terms"), sender) or read_text_terms(tracestate, sender, name)
    return replace(terms, payer=payer, tracestate=remove_text_terms(tracestate))


def write_terms(terms: RequestTerms, sender: str, form: TermsForm = "both") -> dict[str, Any]:
    """Returns the fields that carry the terms, apart from the payer. Fields without content are absent."""
    origin = terms.origin or Origin()
    fields = {
        "account": _write_part(terms.account, ACCOUNT_FIELDS),
        "user": _write_part(origin.user_pass, USER_FIELDS),
        "listener": _write_part(origin.listener, LISTENER_FIELDS),
        "lostAt": origin.lost_at and origin.lost_at[:64],
        "chain": terms.chain and str(terms.chain),
        "consent": terms.consent,
        "requestId": terms.request_id,
    }
    stated = {key: value for key, value in fields.items() if value}

    carried = {
        "terms": stated and form != "text" and {"by": sender[-MARK_LENGTH:], **stated},
        "tracestate": write_text_terms(terms, sender) if stated and form != "typed" else terms.tracestate,
    }
    return {key: value for key, value in carried.items() if value}


def _read_field(field: object, sender: str) -> RequestTerms | None:
    """An agent without a library may pass the field on unread, so it counts only from its writer."""
    if not isinstance(field, dict) or field.get("by") != sender[-MARK_LENGTH:]:
        return None

    try:
        account = _read_part(field.get("account"), AccountAddress, ACCOUNT_FIELDS)
        user = _read_part(field.get("user"), UserPass, USER_FIELDS)
        listener = _read_part(field.get("listener"), ListenerAddress, LISTENER_FIELDS)
        lost_at = _check(field.get("lostAt"), str)
        request_id = _check(field.get("requestId"), str)
    except TypeError:
        return None

    dids = [account and account.requester, user and user.signer, listener and listener.did]
    if not all(did is None or is_did(did) for did in dids) or (user and not USER_ID.fullmatch(user.user)):
        return None

    origin = Origin(user, listener, lost_at) if user or listener or lost_at else None
    return RequestTerms(
        account, None, origin, parse_chain(field.get("chain")), field.get("consent") is True, request_id
    )


def _read_part[Part](given: object, make: type[Part], fields: Fields) -> Part | None:
    """Raises `TypeError` if a field is missing or has another type."""
    if (values := _check(given, dict)) is None:
        return None
    checked = {name: _check(values.get(key), kind) for key, (name, kind) in fields.items()}
    return make(**{name: value for name, value in checked.items() if value is not None})


def _check[Value](value: object, kind: type[Value]) -> Value | None:
    if value is None or isinstance(value, kind):
        return value
    raise TypeError(f"expected {kind.__name__}")


def _write_part(part: object, fields: Fields) -> dict[str, Any] | None:
    if part is None:
        return None
    return {key: value for key, (name, _) in fields.items() if (value := getattr(part, name)) is not None}
