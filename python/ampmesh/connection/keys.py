"""Ed25519 keys: an agent's own, with which it can attach to any node, and the one that owns states."""

import base64
import json
import os
import re
from collections.abc import Callable
from urllib.parse import quote

from ..protocol.environment import read_environment
from ..protocol.wire import AmpError, Message
from .node import home

BASE58 = "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz"
ATTACHMENT = b"amp/1/attachment\n"
PERMIT = b"amp/1/permit\n"
# What precedes the 32 secret bytes of an Ed25519 key in PKCS #8 (RFC 8410).
PKCS8_PREFIX = bytes.fromhex("302e020100300506032b657004220420")


def _encode(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def encode_did(public: bytes) -> str:
    """did:key is the multicodec prefix of Ed25519 and the public key, in base58btc."""
    number = int.from_bytes(b"\xed\x01" + public, "big")
    digits = ""
    while number:
        number, digit = divmod(number, 58)
        digits = BASE58[digit] + digits
    return f"did:key:z{digits}"


def _read_or_create(name: str, create: Callable[[], bytes]) -> bytes:
    file = home() / "agents" / name
    if not file.exists():
        file.parent.mkdir(0o700, parents=True, exist_ok=True)
        # A crash must not leave half a key under the final name, and a link never replaces another process's key.
        draft = file.with_suffix(f".{os.getpid()}")
        content = create()
        with open(draft, "wb", opener=lambda path, flags: os.open(path, flags, 0o600)) as secret:
            secret.write(content)
            secret.flush()
            os.fsync(secret.fileno())
        try:
            os.link(draft, file)
        except OSError:
            # Some file systems have no links.
            if not file.exists():
                draft.replace(file)
        draft.unlink(missing_ok=True)
    return file.read_bytes()


def read_agent_key(name: str) -> "Key":
    """The key that is stored under the agent's name. It is created at first use."""
    return Key(_read_or_create(f"python-{quote(name, safe='')}.key", lambda: os.urandom(32)))


def read_state_key() -> "Key":
    """The key that owns the states of this machine's agents, in the format that TypeScript reads too."""

    def create() -> bytes:
        secret = os.urandom(32)
        return f"{_encode(Key(secret).public)}.{_encode(PKCS8_PREFIX + secret)}".encode()

    file = f"state-{environment}.key" if (environment := read_environment()) else "state.key"
    text = os.environ.get("AMPMESH_STATE_KEY") or _read_or_create(file, create).decode()
    found = re.fullmatch(r"[\w-]{43}\.([\w-]{64})", text.strip(), re.ASCII)
    if found is None:
        raise AmpError("AMP-1502", "AMPMESH_STATE_KEY is not the text of a `state.key`.")
    return Key(base64.urlsafe_b64decode(found[1])[len(PKCS8_PREFIX) :])


class Key:
    def __init__(self, secret: bytes) -> None:
        try:
            from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
        except ImportError:
            raise AmpError("AMP-1502", "`failover` and `state` need a library: pip install cryptography") from None
        self._key = Ed25519PrivateKey.from_private_bytes(secret)
        self.public = self._key.public_key().public_bytes_raw()
        self.did = encode_did(self.public)
        self.seq = 0
        """The number of the latest attachment record."""

    def answer(self, request: Message) -> Message:
        """Signs only this agent's attachment record, so that a node cannot get arbitrary data signed."""
        data = base64.urlsafe_b64decode(request["bytes"] + "==")
        record = json.loads(data[len(ATTACHMENT) :]) if data.startswith(ATTACHMENT + b"{") else {}
        if record.get("agent") != self.did:
            raise AmpError("AMP-1101", "The node asked for a signature over unexpected data.")
        self.seq = max(self.seq, record["seq"])
        return {"type": "signature", "request": request["request"], "signature": _encode(self._key.sign(data))}

    def sign(self, domain: str, fields: Message) -> str:
        """Signs the canonical JSON of fields that hold no fractions."""
        text = json.dumps(fields, ensure_ascii=False, sort_keys=True, separators=(",", ":"))
        return _encode(self._key.sign(f"{domain}\n{text}".encode()))

    def permit(self, mesh: str, agent: str) -> Message:
        """Lets the agent act for this key in queues."""
        return {"did": self.did, "sig": _encode(self._key.sign(PERMIT + f"{mesh} {agent}".encode()))}
