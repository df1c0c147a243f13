"""Has a coalition run several skills as its parts. An auction decides who does which."""

import asyncio
import json
import math
import time
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import asdict, replace
from typing import Any

from ...apps.asking import Budget
from ...calls.error_origin import origin_of
from ...calls.failure_cause import cause_of
from ...calls.outgoing import start_span
from ...calls.text_consent import withdraw
from ...calls.values import encode
from ...connection.connection import Connection
from ...connection.liveness import holding_deadline
from ...protocol.auction.books import Schedule
from ...protocol.auction.forms import LISTED_PARTS_MAX, PARTS_MAX
from ...protocol.auction.machine import OpenPart
from ...protocol.origin import Origin
from ...protocol.wire import AUDIENCE_TAG, AmpError, Message, activity, log, new_id
from ...request.open_listener import RequestOptions
from ...request.ownership import binding_request
from ...request.questions import ASKING_SECONDS
from ...request.read_request import read_request
from ...request.request_of_parts import PartsRequest, separate_user
from ...thinking.account import Account
from ...thinking.reports import TOTAL_MS
from ...work.offers import Coalition, FinishedPart
from ..calling import SkillCaller
from ..directory import Replica, find_replicas
from ..journal.inner_records import open_inner_records
from ..journal.recording import recorded
from ..keyed.keyed import KeyOptions, check_key
from ..keyed.texts import warn_once
from ..lending import freeing_place
from ..llm.meter import check_budget
from ..rate_work import open_receipt
from ..scope import read_scope, read_scope_terms
from ..tracing.own_consent import withdraw_consent
from ..typed import Part, dump, misuse, parse
from .described_parts import DescribedPart, find_described_skill, read_described
from .keyed_parts import KeyedParts
from .links import Auction, read_clock
from .part_listener import PartListener
from .part_records import OnFinished, PartRecords
from .result_checks import CheckTerms, ResultChecks, open_pass_rates
from .run import AuctionRun, SkillMarket

Parts = Mapping[str, Part | DescribedPart | str]

COALITION_SECONDS = 60
NO_OPTIONS = RequestOptions()
# Nested coalitions may waste this many runs, and so many more for each part, before their retries are limited.
WASTED_RUNS = 10
WASTED_RUNS_PER_PART = 2
# In a larger coalition, parts with equal inputs share a bid. In a smaller one, a bidder may count its stock.
OWN_BIDS_MAX = 32
ADVICE_ON_UNCHECKED = ' `facts["unchecked"]` has the results that were delivered and not judged.'
ADVICE_ON_REFUSALS = (
    ' `facts["refused"]` has the results and the check\'s errors.'
    " A part of an idempotent or read-only skill gets three attempts, or `attempts`. Any other part gets one."
    " No attempt starts after a handler's error has ended the coalition."
)


@binding_request
async def form_coalition(
    caller: SkillCaller,
    goal: str,
    parts: Parts,
    seconds: float | None,
    budget: Budget | None,
    attempts: int | None,
    on_part: Callable[[FinishedPart], Any] | None,
    check: Callable[..., object] | None,
    prefer: str | None,
    options: RequestOptions = NO_OPTIONS,
) -> Coalition:
    """Parses the outputs after they are recorded, because a record holds no models."""
    if attempts is not None and (type(attempts) is not int or attempts < 1):
        raise misuse("`attempts` takes a whole number of 1 or more.")
    if on_part is not None and not callable(on_part):
        raise misuse("`on_part` takes a function.")
    if check is not None and not callable(check):
        raise misuse("`check` takes a function.")
    if prefer not in (None, "price"):
        raise misuse('`prefer` takes "price".')
    if prefer is not None and check is None:
        raise misuse('`prefer="price"` needs a `check`, or the cheapest bidder would win with any result.', "checks")
    options.check_request()
    origin = served.origin if (served := read_request()) else Origin()
    request = PartsRequest(options, origin)
    # Events and questions cannot say whether they are private, so a listener withdraws the consent to show texts.
    if options.is_listening:
        withdraw_consent()
    calls_back = (on_part or check or options.on_event) is not None or request.takes_questions
    if calls_back and (loop := caller.connection.loop) is not asyncio.get_running_loop():
        # A regular handler runs in a thread.
        forming = form_coalition(caller, goal, parts, seconds, budget, attempts, on_part, check, prefer, options)
        return await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(forming, loop))

    def read_one(key: str, output: Any) -> Any:
        part = parts[key]
        return parse("An output", part.skill.output, output, True) if isinstance(part, Part) else output

    def read(outputs: Mapping[str, Any]) -> dict[str, Any]:
        return {key: read_one(key, outputs[key]) for key in parts if key in outputs}

    checking = None if check is None else CheckTerms(check, prefer == "price")
    listener = None if on_part is None else PartListener(on_part, read_one)
    try:
        try:
            done = await _record_parts(
                caller, goal, parts, seconds, budget, attempts, checking, request, options.user, listener=listener
            )
        except AmpError as error:
            if listener is not None:
                await listener.finish()
            if "results" in error.facts:
                error.facts["results"] = read(error.facts["results"])
            raise
        if listener is not None:
            await listener.finish()
    finally:
        if listener is not None:
            listener.close()
    return Coalition(read(done.results), done.workers, done.usage, done.price, done.receipt)


@recorded("formCoalition", lambda done: ", ".join(f"{key}: {name}" for key, name in done.workers.items()))
async def _record_parts(
    caller: SkillCaller,
    goal: str,
    parts: Parts,
    timeout: float | None,
    budget: Budget | None,
    attempts: int | None,
    checking: CheckTerms | None,
    requesting: PartsRequest,
    user: str | None,
    listener: PartListener | None,
) -> Coalition:
    """`user` is also in `requesting`, but only an argument of its own identifies the step."""
    if not isinstance(parts, Mapping) or not parts:
        raise misuse(
            '`parts` must be a dict with at least one part, such as {"key": skill.with_input(input)}.', "coalitions"
        )
    check_budget({} if budget is None else budget, Budget)

    on_finished = listener.notify if listener else None
    running = _run_parts(caller, goal, parts, timeout, budget, attempts, checking, requesting, on_finished)
    return await (running if listener is None else listener.unless_failed(running))


async def _run_parts(
    caller: SkillCaller,
    goal: str,
    parts: Parts,
    timeout: float | None,
    budget: Budget | None,
    attempts: int | None,
    checking: CheckTerms | None,
    request: PartsRequest,
    on_finished: OnFinished | None,
) -> Coalition:
    connection = caller.connection
    seconds = COALITION_SECONDS if timeout is None else timeout
    ms = round(1000 * seconds)
    limit_ms = 1000 * ASKING_SECONDS if request.takes_questions else TOTAL_MS
    schedule = Schedule(read_clock(), read_clock() + ms, 0, limit_ms - ms if timeout is None else 0)
    inner = open_inner_records()
    held = scope.keys if (scope := read_scope()) else ()

    async with (
        freeing_place(),
        caller.accounts.open(budget, inner) as account,
        request.open(connection, account, inner.step.id if inner else None) as origin,
    ):
        with holding_deadline(connection, "The coalition", time.monotonic() + seconds):
            records = PartRecords(inner, account, on_finished)
            opened, workers = await _open_parts(connection, parts, records, held, checking is not None)
            opened = await separate_user(connection, opened, origin, held)
            # A stored result cannot say whether it is private, so withdraw the consent to show texts.
            if any(part.state_key is not None for part in opened):
                withdraw(account.consent)
            await records.load(parts, checking is not None)
            unfinished = [part for part in opened if part.key not in records.done and part.key not in records.given_up]
            resumed_keys = {*records.awards, *records.unchecked}
            awarded = [part for part in unfinished if part.key in resumed_keys]
            waiting = [part for part in unfinished if part.key not in resumed_keys]
            if records.is_resumed:
                _warn_of_repeats(goal, waiting)

            markets = await _find_markets(connection, waiting, workers)
            auction = await _open_auction(caller, goal, markets, schedule, account, bool(awarded))
            limit = 1 if account.address.is_last_try else attempts
            wasted_max = WASTED_RUNS + WASTED_RUNS_PER_PART * len(parts)
            auction = replace(
                auction,
                attempts=limit or math.inf,
                wasted_max=wasted_max,
                is_checked=checking is not None,
                origin=origin,
            )
            checks = None
            if checking is not None:
                rates = await open_pass_rates(connection, (part.skill.name for part in unfinished))
                checks = ResultChecks(checking, auction, records, rates, limit)
            activity(connection.name, f"→ call for bids: {goal}", is_detail=True)

            async def hold_again(part: OpenPart, bidders: Sequence[Replica]) -> None:
                own = replace(auction.schedule, started_at=read_clock())
                again = replace(
                    auction, id=new_id(), schedule=own, names={}, refusals={}, declines={}, mailed=Counter()
                )
                await AuctionRun(again, [SkillMarket([part], bidders)], records, keyed, checks).run()

            keyed = KeyedParts(auction, caller.accounts, records, held, hold_again)
            run = AuctionRun(auction, markets, records, keyed, checks) if markets else None
            resumed = [_resume_part(part, auction, records, keyed, checks) for part in awarded]
            resuming = asyncio.gather(*resumed, return_exceptions=True)
            try:
                if run is not None:
                    await run.run()
                failures = [str(end) for end in await resuming if isinstance(end, Exception)]
            finally:
                resuming.cancel()
                keyed.close()
                if checks is not None:
                    checks.close()

    for key, why in {**auction.repeats, **keyed.repeats}.items():
        log.warning('The part "%s" of "%s" may have run twice, because %s.', key, goal, why)
    return _collect_results(auction, run, records, opened, failures, checks)


async def _resume_part(
    part: OpenPart, auction: Auction, records: PartRecords, keyed: KeyedParts, checks: ResultChecks | None
) -> None:
    """Continues a part that an earlier attempt has awarded, and that must not run again."""
    output = records.unchecked.get(part.key) or vars(await keyed.resume(part))
    name = output["name"]
    value = output["value"]

    if checks is not None:
        with suppress(asyncio.TimeoutError):
            seconds = auction.limit_seconds(may_think=True)
            if await asyncio.wait_for(checks.judge(part, name, value, False), seconds) == "passed":
                await records.finish(part, name, value)
    else:
        await records.finish(part, name, value)


def _warn_of_repeats(goal: str, waiting: Sequence[OpenPart]) -> None:
    if risky := [f'"{part.key}"' for part in waiting if not part.skill.is_idempotent and part.state_key is None]:
        what = "These parts had not finished, and may run twice under the same `task.id`"
        log.warning('"%s" has resumed. %s: %s.', goal, what, _list_some(risky, ", "))


async def _open_parts(
    connection: Connection, parts: Parts, records: PartRecords, held: tuple[str, ...], is_checked: bool
) -> tuple[list[OpenPart], dict[str, list[Replica] | None]]:
    """Searches once for each description. Also returns, by skill, the workers that a search has found."""
    typed = {key: open_part for key, open_part in parts.items() if isinstance(open_part, Part)}
    opened = {key: _open_part(key, open_part, records.id_of(key), held) for key, open_part in typed.items()}
    described = {key: read_described(open_part) for key, open_part in parts.items() if key not in opened}
    # Parts of one skill share its definition, because they share its bids.
    defined = {open_part.skill.name: open_part.skill for open_part in opened.values()}
    texts = dict.fromkeys(described_part["description"] for described_part in described.values())
    found = {text: await find_described_skill(connection, text, is_checked) for text in texts}

    for key, part in described.items():
        skill = found[part["description"]].skill
        encode(f"The input of {key}", part["input"])
        opened[key] = OpenPart(
            key, defined.get(skill.name, skill), part["input"], records.id_of(key), is_described=True
        )
    return _share_bids([opened[key] for key in parts]), {market.skill.name: market.workers for market in found.values()}


def _share_bids(parts: Sequence[OpenPart]) -> list[OpenPart]:
    """In a large coalition, a bidder that sees inputs gets each distinct one once."""
    first_keys: dict[str, str] = {}

    def share(part: OpenPart) -> OpenPart:
        text = json.dumps(encode(f"The input of {part.skill.name}", part.input))
        first_key = first_keys.setdefault(text, part.key)
        return replace(part, input_key=first_key, bid_key=first_key if len(parts) > OWN_BIDS_MAX else part.key)

    return [share(part) if part.skill.options.get("bids_see_input") else part for part in parts]


def _open_part(key: str, part: Part, task: str, held: tuple[str, ...]) -> OpenPart:
    """An input that cannot travel fails here, before any part has started."""
    what = f"The input of {part.skill.name}"
    input = dump(what, part.skill.input, part.input, True)
    encode(what, input)
    if part.key is not None:
        check_key(part.skill, KeyOptions(part.key, held=held))
    return OpenPart(key, part.skill, input, task, state_key=part.key)


async def _find_markets(
    connection: Connection, parts: Sequence[OpenPart], workers: Mapping[str, list[Replica] | None]
) -> list[SkillMarket]:
    by_skill: dict[str, list[OpenPart]] = {}
    for part in parts:
        by_skill.setdefault(part.skill.name, []).append(part)
    return [await _find_market(connection, own, workers.get(name)) for name, own in by_skill.items()]


async def _open_auction(
    caller: SkillCaller,
    goal: str,
    markets: Sequence[SkillMarket],
    schedule: Schedule,
    account: Account,
    is_resuming: bool,
) -> Auction:
    workers = [worker for market in markets for worker in market.workers]
    travel_ms = max((worker.listed.get("travelMs", 0) for worker in workers), default=0)
    needs_credential = is_resuming or any(worker.has_tag(AUDIENCE_TAG) for worker in workers)
    credential = await caller.read_credential() if needs_credential else None
    head = {"credential": credential}
    terms = replace(read_scope_terms(), account=account.address)
    traceparent = account.traceparent or start_span(None)[0]

    schedule = replace(schedule, started_at=read_clock(), travel_ms=travel_ms)
    return Auction(caller.connection, caller.outgoing, goal, schedule, traceparent, head, terms, account, account.id)


async def _find_market(connection: Connection, parts: Sequence[OpenPart], found: list[Replica] | None) -> SkillMarket:
    skill = parts[0].skill
    if len(parts) > PARTS_MAX and skill.options.get("bids_see_input"):
        raise misuse(f"A coalition has at most {PARTS_MAX} parts of {skill.name}, not {len(parts)}.")

    workers = found or await find_replicas(connection, skill, None, False)
    names = {worker.name for worker in workers}
    if len(names) > 1 and (named := next((part.key for part in parts if part.key in names), None)):
        todo = "Rename it, or use `call` with `to`."
        raise misuse(f'The part "{named}" has the name of an agent, but any bidder may get it. {todo}')
    return SkillMarket(parts, workers)


def _collect_results(
    auction: Auction,
    run: AuctionRun | None,
    records: PartRecords,
    parts: Sequence[OpenPart],
    resumed: Sequence[str],
    checks: ResultChecks | None,
) -> Coalition:
    """`run` is `None` if an earlier attempt has awarded all parts. `resumed` has the errors of such parts."""
    keys = [part.key for part in parts]
    results = {key: records.done[key]["value"] for key in keys if key in records.done}
    workers = {key: records.done[key]["name"] for key in results}
    finished = {
        part.key: {"task": part.task, "skill": part.skill.name, **records.authors[part.key]}
        for part in parts
        if part.key in results
    }
    receipt = {**open_receipt(auction.connection, auction.goal), "parts": finished}
    errors = run.report.failures if run else {}
    failures = [*errors, *resumed]
    silences = run.silences if run else {}
    late = run.report.missing if run else []
    absent = {auction.names[did]: silences.get(did, "it did not answer in time") for did in late}

    if missing := [key for key in keys if key not in results]:
        silent = {auction.names[did]: why for did, why in silences.items()}
        reasons = [
            *failures,
            *(checks.explain() if checks else []),
            *_name_each({**auction.refusals, **absent, **silent}),
        ]
        todo = ""
        if auction.account.has_refused:
            # Every bidder and worker reports the spent budget. Drop those errors, so that the reason appears once.
            others = [why for why, error in errors.items() if error is None or origin_of(error) != "budget"]
            reasons = ["the budget is used up", *others, *(checks.explain() if checks else []), *_name_each(absent)]
            todo = " Raise the coalition's `budget`. It also pays for the bids."
        elif run and run.report.without_bids:
            reasons.insert(0, f"nobody bid for {_list_some(run.report.without_bids, ', ')}")
        if any(part.skill.state and part.state_key is None for part in parts):
            todo = " Give each part with state a key: `skill.with_input(input, key=…)`."

        why = _list_some(reasons, "; ") or "no bidder was available in time, or the winner was still working"
        facts: Message = {"missing": missing, "results": results, "workers": workers, "receipt": receipt}
        if checks is not None and checks.unchecked:
            facts["unchecked"] = dict(checks.unchecked)
            todo = todo or ADVICE_ON_UNCHECKED
        if auction.account.has_refused:
            facts |= {"origin": "budget", **({"isOwnBudget": True} if auction.account.is_used_up else {})}
        elif checks is not None and checks.outage is not None:
            facts["origin"] = origin_of(checks.outage)
        if causes := [*filter(None, map(cause_of, (*errors.values(), checks.outage if checks else None)))]:
            facts["cause"] = causes[-1]
        if refused := {key: own for key, own in records.refused.items() if key not in results}:
            facts["refused"] = refused
            todo = todo or ADVICE_ON_REFUSALS
        if records.price is not None:
            facts["price"] = records.price
        if auction.account.usage:
            facts["usage"] = asdict(auction.account.usage)
        raise AmpError("AMP-1407", f"The coalition did not finish {_list_some(missing, ', ')} ({why}).{todo}", facts)

    for reason in failures:
        log.warning('A part of "%s" failed, and another bidder did it (%s).', auction.goal, reason)
    if absent:
        names = _list_some(_name_each(absent), "; ")
        warn_once(f'Not all agents bid for "{auction.goal}": {names}.')
    return Coalition(results, workers, auction.account.usage, records.price, receipt)


def _name_each(reasons: Mapping[str, str]) -> list[str]:
    return [f"{name}: {reason}" for name, reason in reasons.items()]


def _list_some(items: Sequence[str], separator: str) -> str:
    more = [f"and {len(items) - LISTED_PARTS_MAX} more"] if len(items) > LISTED_PARTS_MAX else []
    return separator.join([*items[:LISTED_PARTS_MAX], *more])
