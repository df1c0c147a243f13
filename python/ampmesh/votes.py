"""Signed votes: answering ballots, and putting a question to a vote. The node signs and counts."""

import asyncio
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any, Literal, get_args

from .connection import Connection
from .directory import list_agents
from .liveness import FEATURE, Liveness, watch_after
from .running import call
from .timeline import LISTED_MAX, WorkReporter
from .vote_machines import judge_machines
from .wire import AmpError, Message, activity, log, new_id, now_ms, remember

Rule = Literal["majority", "two-thirds", "unanimity", "weighted", "approval", "ranked", "byzantine"]

# In a large space, the node then sends this agent no lists of members or voters.
VOTE_ONLY = {"amp/vote-only": True}
# In an invitation: an id that all rounds of one vote share.
VOTE_MARK = "amp/vote"
SECONDS_PER_VOTER = 0.02
INVITATION_SECONDS = 3
# Time after the deadline for the outcome to arrive.
GRACE_SECONDS = 15


@dataclass(frozen=True)
class Ballot:
    question: str
    options: list[str]
    rule: Rule | Literal["tie"]
    """The value is "tie" if this voter was chosen to break a tie between `options`."""
    sender: str


@dataclass(frozen=True)
class Decision:
    outcome: str
    """The option, or "undecided"."""
    reason: str | None
    """Why it is undecided, or "tie-break" if one voter broke a tie."""
    absent: dict[str, str]
    """The DID of each invited agent that did not join, with its reason."""
    certificate: Message = field(repr=False)
    """Saved as JSON, `ampmesh certificate verify` checks it without a node."""
    ballots: dict[str, list[str]] = field(default_factory=dict)
    """The counted ballots by the voter's name. An empty list is an abstention."""
    missing: list[str] = field(default_factory=list)
    """The names of the voters without a counted ballot."""
    tolerated_faults: int = 0
    """How many malicious nodes the count tolerates. It is 0 unless the rule is "byzantine" and four nodes take part."""
    silent_machines: list[str] = field(default_factory=list)
    """The machines of missing voters that are offline or do not answer."""
    machine_count: int = 0
    """The number of machines that cast the counted ballots."""
    warning: str | None = None
    """Set if one of them cast enough ballots to decide the vote. `tolerated_faults` is then 0."""

    def __bool__(self) -> bool:
        log.warning("A decision is always true, even an undecided one. Compare its `outcome` instead.")
        return True


class CastBallots:
    """Lets a voter's handler run once for all rounds of a vote."""

    def __init__(self) -> None:
        self._votes: dict[str, str] = {}
        self._choices: dict[str, asyncio.Future[Any]] = {}

    def note_invitation(self, invite: Message) -> None:
        if vote := invite.get("ext", {}).get(VOTE_MARK):
            remember(self._votes, invite["space"], str(vote))

    def once(self, space: str, function: Callable[[Ballot], Any]) -> Callable[[Ballot], Any]:
        async def choose(ballot: Ballot) -> Any:
            if (key := f"{vote} {ballot}") not in self._choices:
                remember(self._choices, key, asyncio.ensure_future(call(function, ballot)))
            return await asyncio.shield(self._choices[key])

        vote = self._votes.get(space)
        return choose if vote else function


def summarize_vote(decision: Decision) -> str:
    cast = [f"{name}: {' '.join(choice) or 'abstains'}" for name, choice in decision.ballots.items()]
    return f"{decision.outcome} ({', '.join(cast + [f'{name}: no ballot' for name in decision.missing])})"


def is_vote_invitation(message: Message) -> bool:
    """Invitations to a job have a thread, and those to a coalition have terms."""
    return message["type"] == "invite" and not {"thread", "terms", "reader"} & message.keys()


async def answer_invitation(connection: Connection, invite: Message, refusal: str | None, is_vote_only: bool) -> None:
    head = {"to": invite["from"], "space": invite["space"]}
    if refusal is None:
        await connection.send(type="accept", invitation=invite["id"], ext=VOTE_ONLY if is_vote_only else None, **head)
    else:
        await connection.send(type="refuse", task=invite["id"], reason=refusal, **head)


async def answer_ballot(connection: Connection, message: Message, function: Callable[[Ballot], Any]) -> None:
    """A function that fails, or that names no option, abstains."""
    ballot = Ballot(message["question"], message["options"], message["rule"], message["from"])
    seconds = (message["deadlineAt"] - now_ms()) / 1000
    voters = message.get("record", {}).get("decision", {}).get("voters", [{"did": connection.did}])
    if seconds <= 0 or all(one["did"] != connection.did for one in voters):
        return
    async with connection.workload.hold():
        try:
            answer = await asyncio.wait_for(call(function, ballot), seconds)
            choice = [answer] if isinstance(answer, str | bool) else list(answer or [])
            if not set(choice) <= set(ballot.options) or (
                len(choice) > 1 and ballot.rule not in ("approval", "ranked")
            ):
                raise ValueError(f"{answer!r} is not among the options {ballot.options}")
        except Exception:
            log.exception("abstains", extra={"agent": connection.name})
            choice = []
        activity(connection.name, f"votes {', '.join(map(str, choice))}" if choice else "abstains")
        try:
            await connection.decision(
                {"type": "vote", "decision": message["decision"], "choice": choice}, GRACE_SECONDS
            )
        except AmpError as error:
            log.warning("could not vote: %s", error)


async def decide(
    connection: Connection,
    question: str,
    options: Sequence[str],
    names: Mapping[str, str],
    rule: Rule,
    seconds: float,
    must_all_vote: bool,
    vote: str | None = None,
    machines_min: int = 1,
) -> Decision:
    """`names` has the voters' names by DID. With `must_all_vote`, a voter that refuses is an error."""
    if isinstance(options, str):
        raise AmpError("AMP-1857", '`options` must be a list, such as ["yes", "no"].')
    if rule not in get_args(Rule):
        raise AmpError("AMP-1857", f"`rule` must be one of {get_args(Rule)}, not {rule!r}.")
    if len(set(names.values())) < len(names):
        names = {did: f"{name} {did}" for did, name in names.items()}
    space = new_id()
    started_at = now_ms()
    invited = [did for did in names if did != connection.did] or [*names]
    absent = await _invite(connection, space, question, invited, {**VOTE_ONLY, **({VOTE_MARK: vote} if vote else {})})
    try:
        joined = [did for did in names if did not in absent]
        silent = list(absent.values()).count("no-answer")
        if must_all_vote and len(absent) > silent:
            did = next(one for one in absent if absent[one] != "no-answer")
            what = f"{names[did]} does not vote: {absent[did]}. Leave it out of `voters`."
            # Another replica may vote in its place.
            raise AmpError("AMP-1857", what, {"absent": [*absent]})
        reporter = WorkReporter(connection)
        if unreached := [did for did in absent if absent[did] == "no-answer"]:
            reporter.send("absent", missing=unreached[:LISTED_MAX], missingCount=len(unreached))
        if len(joined) <= silent:
            reporter.send("undecided", cause="too-few-joined")
            reasons = "; ".join(set(absent.values()))
            raise AmpError(
                "AMP-1857", f"Only {len(joined)} of {len(names)} voters joined: {reasons}.", {"absent": [*absent]}
            )
        asked = {"type": "decide", "decision": new_id(), "space": space, "question": question, "rule": rule}
        # Voters get at least half of the time, however long the invitations took.
        deadline_at = max(started_at + round(seconds * 1000), now_ms() + round(seconds * 500))
        terms: Message = {"options": list(options), "voters": joined, "deadlineAt": deadline_at}
        if FEATURE in connection.features:
            terms["closeEarly"] = {"absentWeight": silent}
        decided = await connection.decision({**asked, **terms}, seconds + GRACE_SECONDS)
    finally:
        # A node that is away must not hold back the error.
        dissolving = connection.spawn(connection.send(type="dissolve", space=space, reason="the vote is over"))
    await dissolving
    outcome, certificate = decided["outcome"], decided["certificate"]
    count, roster = _find_count(certificate), certificate.get("roster", {})
    reason = decided.get("reason", "tie-break" if "tieBreak" in count else None)
    ballots = {names[one["voter"]]: one["choice"] for one in count.get("ballots", [])}
    if silent and outcome != "undecided" and not _is_upheld(rule, outcome, [*ballots.values()], len(joined) + silent):
        outcome, reason = "undecided", "too-few-joined"
    cast = [one["voter"] for one in count.get("ballots", [])]
    machine_count, harmless, warning = await judge_machines(connection, cast, rule)
    if outcome != "undecided" and max(1, machine_count) < machines_min:
        outcome, reason = "undecided", "too-few-machines"
    if outcome != decided["outcome"]:
        reporter.send("undecided", cause=reason)
    activity(connection.name, f"the vote ends: {outcome}")
    faults = (len(roster["members"]) - 1) // 3 if roster.get("label") == "byzantine" else 0
    if rule == "byzantine" and faults == 0:
        log.warning("This `byzantine` vote tolerates no faulty node, because fewer than four nodes took part.")
    elif rule == "byzantine" and warning:
        log.warning(warning)
    faults = min(faults, harmless)
    missing = [name for name in names.values() if name not in ballots]
    listed = await list_agents(connection, [did for did in names if names[did] in missing]) if missing else []
    machines = sorted({one["machine"] for one in listed if "machine" in one})
    return Decision(outcome, reason, absent, certificate, ballots, missing, faults, machines, machine_count, warning)


def _find_count(value: Any) -> Message:
    """A certificate of BFT consensus holds the count inside the value that was agreed."""
    if isinstance(value, dict) and {"decision", "ballots"} <= value.keys():
        return value
    inner = value.values() if isinstance(value, dict) else value if isinstance(value, list) else []
    return next(filter(None, map(_find_count, inner)), {})


def _is_upheld(rule: Rule, outcome: str, choices: list[list[str]], voter_count: int) -> bool:
    """The node counted only those that joined. Whether the outcome also holds among all who were meant to vote."""
    support = choices.count([outcome])
    match rule:
        case "unanimity":
            return support == voter_count
        case "two-thirds":
            return 3 * support >= 2 * voter_count
        case "majority" | "weighted":
            return 2 * support > voter_count
        case _:
            return 2 * sum(map(bool, choices)) > voter_count


async def _invite(connection: Connection, space: str, goal: str, voters: Sequence[str], ext: Message) -> dict[str, str]:
    """Returns the agents that did not join, with their reasons."""
    absent = dict.fromkeys(voters, "no-answer")
    answered = asyncio.Event()
    lost: set[str] = set()

    def check() -> None:
        if all(reason != "no-answer" or did in lost for did, reason in absent.items()):
            answered.set()

    def on_liveness(event: Liveness) -> None:
        if event.verdict == "lost":
            lost.add(event.agent)
            check()

    def on_message(message: Message) -> None:
        if message.get("space") != space or message.get("from") not in absent:
            return
        if message["type"] == "accept":
            del absent[message["from"]]
        elif message["type"] == "refuse":
            absent[message["from"]] = message["reason"]
        check()

    connection.listeners.add(on_message)
    unwatch = watch_after(connection, voters, on_liveness)
    try:
        for did in voters:
            await connection.send(type="invite", to=did, space=space, goal=goal, ext=ext)
        with suppress(asyncio.TimeoutError):
            await asyncio.wait_for(answered.wait(), INVITATION_SECONDS + SECONDS_PER_VOTER * len(voters))
    finally:
        connection.listeners.remove(on_message)
        unwatch()
    return absent
