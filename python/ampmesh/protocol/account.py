"""Where work reports its LLM calls, as in protocol/calls/terms/account.ts."""

from dataclasses import dataclass, replace

# Ends the id of an account with a budget. A ballot and a broadcast carry nothing of their account but its id.
LIMITED_ID_END = "0b0d6e70"


@dataclass(frozen=True)
class AccountAddress:
    requester: str
    id: str
    is_limited: bool = False
    """The account has a budget, or an outer account has."""
    is_last_try: bool = False
    """Too many runs have been wasted, so a nested part that raises is not repeated."""
    heir: str | None = None
    """The identity, or else the name, of the agents that answer for the account once its durable run has moved."""
    is_awaited: bool = False
    """The account has a budget that this work may outlive. An LLM call waits for it only while its durable run may be
    moving.
    """
    is_of_reply: bool = False
    """The work serves a bid, an offer or a ballot. Its request can end without it, so an LLM call needs an open
    account.
    """

    @property
    def needs_answer(self) -> bool:
        """Whether an LLM call waits while the account cannot be asked."""
        return self.is_limited or self.is_of_reply


def to_limited_id(id: str) -> str:
    """Marks a new UUID as the id of an account with a budget."""
    return id[: -len(LIMITED_ID_END)] + LIMITED_ID_END


def to_account_address(requester: str, id: str) -> AccountAddress:
    """The account that a ballot or a broadcast names."""
    return AccountAddress(requester, id, id.endswith(LIMITED_ID_END))


def outlive_account(account: AccountAddress | None, is_awaited: bool = False) -> AccountAddress | None:
    """A call with a key may outlive its caller by days. It is billed while it can be, and goes on without the account.

    It `is_awaited` if a durable run waits for it.
    """
    account = account and replace(account, is_of_reply=False)
    if account is None or not (account.is_limited or account.is_awaited):
        return account
    return replace(account, is_limited=False, is_awaited=is_awaited and account.heir is not None)
