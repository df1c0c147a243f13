"""Whom a request is for, and who listens to it."""

import re
from dataclasses import dataclass

USER_ID = re.compile(r"[\w.:@-]{1,64}", re.ASCII)
# The call that carries events and questions up.
LISTEN_SKILL = "amp:listen"
# In the `opinions` of a stored approval: it is a question to the user of a request.
QUESTION_MARK = "amp/question"
# Among a skill's guarantees, followed by one name of its `users_from`.
USERS_FROM_MARK = "users:"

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
    """The caller listens again after a restart, and `did` may stand for several replicas."""
    reads_stored: bool = False
    """The listener reads the questions that durable runs store."""
    run: str | None = None
    """The run of the calling handler."""
    call: str | None = None
    """The same for all attempts at one call. A part has its task's id instead."""
    takes_approvals: bool = False
    """The listener's person may answer the approvals at its node. Only the requester of a job says so."""


@dataclass(frozen=True)
class Origin:
    user_pass: UserPass | None = None
    listener: ListenerAddress | None = None
    lost_at: str | None = None
    """The name of an agent without a library, which the pass or the listener could not get past."""

    @property
    def takes_questions(self) -> bool:
        return self.listener is not None and self.listener.takes_questions
