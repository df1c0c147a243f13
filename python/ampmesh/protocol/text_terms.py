"""The text form of a request's terms. protocol/calls/terms/text-terms.ts describes these entries of `tracestate`."""

import re

from .account import AccountAddress
from .chain import parse_chain
from .origin import USER_ID, ListenerAddress, Origin, UserPass
from .request_terms import RequestTerms

TRACESTATE_LENGTH_MAX = 512
ENTRIES_MAX = 32
OWN_ENTRY = re.compile(r"ampmesh(-\w+)?=", re.ASCII)
# What the DIDs of all Ed25519 keys begin with.
DID_START = "did:key:z6Mk"
KEY = re.compile(r"[1-9A-HJ-NP-Za-km-z]{44}")
BASE36 = "0123456789abcdefghijklmnopqrstuvwxyz"
MARK_LENGTH = 5
# The flags name their account, because a sender may replace only the account's entry.
ACCOUNT_TAG_LENGTH = 12


def remove_text_terms(tracestate: object) -> str | None:
    """Returns the entries of other vendors."""
    if not isinstance(tracestate, str):
        return None
    if "ampmesh" not in tracestate:
        return tracestate or None
    return ",".join(entry for entry in _list_entries(tracestate) if not OWN_ENTRY.match(entry)) or None


def read_text_terms(tracestate: object, sender: str, name: str) -> RequestTerms:
    if not isinstance(tracestate, str) or "ampmesh" not in tracestate:
        return RequestTerms()

    pairs = (entry.partition("=") for entry in reversed(_list_entries(tracestate)))
    entries = {key: value for key, equals, value in pairs if equals}
    request_id = entries.get("ampmesh-request", "")

    return RequestTerms(
        account=_read_account(entries),
        origin=_read_origin(entries, sender, name),
        chain=parse_chain(entries.get("ampmesh-chain")),
        consent=entries.get("ampmesh-show") == sender[-MARK_LENGTH:],
        request_id=request_id if re.fullmatch(r"[0-9a-f]{16,32}", request_id) else None,
    )


def write_text_terms(terms: RequestTerms, sender: str) -> str | None:
    """The terms come before the entries of other vendors. A list that is too long loses whole entries from its end."""
    account = terms.account
    origin = terms.origin or Origin()
    mark = sender[-MARK_LENGTH:]
    own = {
        "ampmesh": account and f"{account.id}@{account.requester}",
        "ampmesh-terms": account and _write_account_flags(account),
        "ampmesh-for": _write_user(origin, mark),
        "ampmesh-up": origin.listener and _write_listener(origin.listener, mark),
        "ampmesh-chain": terms.chain,
        "ampmesh-request": terms.request_id,
        "ampmesh-show": terms.consent and mark,
    }

    written = [f"{key}={value}" for key, value in own.items() if value]
    entries = [*written, *_list_entries(terms.tracestate or "")][:ENTRIES_MAX]
    while len(",".join(entries)) > TRACESTATE_LENGTH_MAX:
        entries.pop()
    return ",".join(entries) or None


def is_did(text: object) -> bool:
    return isinstance(text, str) and text.startswith(DID_START) and bool(KEY.fullmatch(text.removeprefix(DID_START)))


def _list_entries(tracestate: str) -> list[str]:
    return [entry.strip() for entry in tracestate.split(",") if entry.strip()]


def _split(value: str, count: int) -> list[str]:
    return [*value.split("/"), *[""] * count][:count]


def _read_account(entries: dict[str, str]) -> AccountAddress | None:
    id, _, requester = entries.get("ampmesh", "").partition("@")
    if not id or not is_did(requester):
        return None

    tag, flags, heir = _split(entries.get("ampmesh-terms", ""), 3)
    if tag != id[-ACCOUNT_TAG_LENGTH:]:
        return AccountAddress(requester, id)
    return AccountAddress(requester, id, "b" in flags, "l" in flags, heir or None, "w" in flags, "r" in flags)


def _write_account_flags(account: AccountAddress) -> str | None:
    flags = ("b" if account.is_limited else "w" * account.is_awaited) + "l" * account.is_last_try
    flags += "r" * account.is_of_reply
    tag = account.id[-ACCOUNT_TAG_LENGTH:]
    if account.heir:
        return f"{tag}/{flags}/{account.heir}"
    return f"{tag}/{flags}" if flags else None


def _read_origin(entries: dict[str, str], sender: str, name: str) -> Origin | None:
    """Entries count only if they end like the sender's DID, because a raw agent can mix up its requests."""
    user = entries.get("ampmesh-for")
    listener = entries.get("ampmesh-up")
    if user is None and listener is None:
        return None

    lost_at = _split(user, 2)[1] if user and user.startswith("/") else None
    marked = [user, listener] if lost_at is None else [listener]
    if any(value is not None and value.split("/")[-1] != sender[-MARK_LENGTH:] for value in marked):
        return Origin(lost_at=name)
    return Origin(_read_pass(user or ""), _read_listener(listener or ""), lost_at)


def _read_pass(value: str) -> UserPass | None:
    user, key, expiry, sig = _split(value, 4)
    if not (USER_ID.fullmatch(user) and KEY.fullmatch(key) and re.fullmatch(r"[0-9a-z]{1,10}", expiry)):
        return None
    return UserPass(user, DID_START + key, int(expiry, 36), sig)


def _write_user(origin: Origin, mark: str) -> str | None:
    if signed := origin.user_pass:
        key = signed.signer.removeprefix(DID_START)
        return "/".join([signed.user, key, _to_base36(signed.expires_at), signed.sig, mark])
    return origin.lost_at and "/" + re.sub(r"[^A-Za-z0-9_.~-]", "_", origin.lost_at)[:64]


def _read_listener(value: str) -> ListenerAddress | None:
    id, key, flags, run, call = _split(value, 5)
    if not KEY.fullmatch(key):
        return None

    events, questions, is_lasting, reads_stored = (flag in flags for flag in "eqls")
    return ListenerAddress(
        id, DID_START + key, events, questions, is_lasting, reads_stored, run or None, call or None, "a" in flags
    )


def _write_listener(to: ListenerAddress, mark: str) -> str:
    flags = "e" * to.takes_events + "q" * to.takes_questions + "l" * to.is_lasting + "s" * to.reads_stored
    flags += "a" * to.takes_approvals
    return "/".join([to.id, to.did.removeprefix(DID_START), flags, to.run or "", to.call or "", mark])


def _to_base36(number: int) -> str:
    rest, digit = divmod(number, 36)
    return (_to_base36(rest) if rest else "") + BASE36[digit]
