"""What an agent does with each message and task."""

import asyncio
import json
from contextlib import suppress
from dataclasses import replace
from typing import Any

from ..apps.jobs import Space, take_seat
from ..calls.text_consent import TextConsent, accept_consent
from ..decisions.votes import answer_ballot, answer_invitation, is_vote_invitation
from ..define.dispatch import take_task, take_tool_task
from ..define.handlers import run_reaction
from ..define.run_handler import Unwanted, while_wanted
from ..define.running import call
from ..define.scope import raising_refusal
from ..define.serving import TOOL_REQUEST
from ..define.skills import Broadcast
from ..define.tracing.handler_span import TracedHandler, find_caller_span, open_handler_span
from ..define.typed import misuse, read_label
from ..protocol.consent import SHOW_MARK
from ..protocol.wire import Message, now_ms, remember
from ..request.ownership import owning
from ..request.serve_request import serving_request
from ..work.broadcasts import decline, open_scope
from ..work.offers import Offer
from ..work.tasks import Task
from .questions import AgentQuestions

TIE_BREAK_MS = 10_000
# A job whose asker died is never dissolved.
SEAT_SECONDS_MAX = 24 * 3600


class AgentInbox(AgentQuestions):
    def _hear(self, message: Message) -> None:
        connection = self._connection
        if "sig" in message:
            is_new = message["id"] not in self._seen
            if is_new:
                remember(self._seen, message["id"], None)
                self._act(message)
            if not self._tasks.is_open(message):
                connection.spawn(connection.confirm(message, "delivered"))
            if not is_new:
                return
        if message["type"] == "event" and (voter := self._handlers.get("on_ballot")):
            event = message["event"]
            # The requester's own question, that of a vote without a space, and a tie come as events.
            tie = {"deadlineAt": now_ms() + TIE_BREAK_MS, **event, "rule": "tie", "from": self.did}
            if event.get("kind") in ("asked", "tie"):
                ballot = event.get("ballot", tie)
                connection.spawn(
                    answer_ballot(connection, ballot, self._cast_ballots.once(self._caller.outgoing, ballot, voter))
                )
        is_request = message["type"] == "broadcast" and "space" not in message and "to" not in message
        # The node delivers every request, but listeners get only those that reach the threshold.
        if is_request and max(0, message.get("delivery", {}).get("similarity", 1)) < self._threshold:
            return
        # A broadcaster lends its place only to the trace of its broadcast.
        trace = message.get("trace") if message["type"] == "broadcast" else None
        for type, function in self._listeners:
            if type == message["type"]:
                connection.spawn(run_reaction(connection.name, "on_message", function, message, trace=trace))

    def _act(self, message: Message) -> None:
        spawn = self._connection.spawn
        space = message.get("space", "")
        voter = self._handlers.get("on_ballot")
        match message["type"]:
            # An award with `terms` may only announce that another agent has won.
            case "award" if message.get("terms", {}).get("winner", self.did) == self.did:
                self._tasks.start(message)
            case "cancel":
                self._tasks.cancel(message)
            case "question" if message.get("to") == self.did and "question" not in dict(self._listeners):
                content = "I take tasks, no messages: send an award (in the tool send_message: as_task)."
                spawn(self.send("answer", to=message["from"], parent=message["id"], content=content))
            case "cfp" | "broadcast" | "invite" if (
                self._connection.workload.draining.is_set() and space not in self._seats
            ):
                # Decline a broadcast, or its requester would wait for this agent's offer.
                if message["type"] == "broadcast":
                    spawn(decline(self._connection, message))
            case "cfp":
                spawn(self._bidder.bid(message))
            case "broadcast" if not space and not message.get("job") and "on_broadcast" in self._handlers:
                spawn(self._offer(message))
            case "broadcast" if not space and not message.get("delivery", {}).get("history"):
                # The node asks on this agent's behalf, and an answer to its own question could recurse.
                is_own_question = self._tasks.is_working() and message["query"] in self._asking
                if not is_own_question:
                    spawn(self._bidder.offer(message))
            case "invite" if is_vote_invitation(message) and "invite" not in dict(self._listeners):
                refusal = None if voter else "it has no `on_ballot` handler"
                spawn(answer_invitation(self._connection, message, refusal, not self._listeners))
            case "ballot" if voter and "record" in message:
                spawn(
                    answer_ballot(
                        self._connection, message, self._cast_ballots.once(self._caller.outgoing, message, voter)
                    )
                )
            case "invite" if space not in self._seats and (
                skill := self._bidder.offered.get(message.get("thread", ""))
            ):
                if not skill.is_for_teams:
                    return
                said = Space()
                seat = take_seat(self._connection, message, said, self.name, skill.function)
                self._seats[space] = (said, spawn(asyncio.wait_for(seat, SEAT_SECONDS_MAX)))
                self._seats[space][1].add_done_callback(lambda _: self._seats.pop(space))
            case "dissolve" if space in self._seats:
                self._seats[space][1].cancel()
            case _ if space in self._seats:
                self._seats[space][0].add(message)

    async def _offer(self, asked: Message) -> None:
        connection = self._connection
        consent = accept_consent(connection.features) if asked.get("ext", {}).get(SHOW_MARK) is True else None
        traced = TracedHandler(connection.name, "on_broadcast", asked["query"])
        scope = replace(open_scope(asked), consent=consent, traced=traced)
        with connection.workload.offering(), suppress(Unwanted):
            await while_wanted(self._caller.outgoing, scope, lambda: self._make_offer(asked, consent))

    async def _make_offer(self, asked: Message, consent: TextConsent | None) -> Message | None:
        made = await call(self._handlers["on_broadcast"], Broadcast(asked["id"], asked["query"], asked["from"]))
        if made is None:
            await decline(self._connection, asked)
            return None
        if not isinstance(made, Offer):
            raise misuse(f'`on_broadcast` must return Offer("text", confidence) or None, not {made!r}.')
        head = {"to": asked["from"], "parent": asked["id"], "thread": asked.get("thread", asked["id"])}
        offer = {"offer": made.offer, "confidence": made.confidence}
        marks = {"ext": {SHOW_MARK: True}} if consent is not None and consent.is_given else {}
        await self.send("capability_match", **offer, **head, **marks)
        return offer

    def _is_for_typed_skill(self, task: Task) -> bool:
        is_named = any(handler.skill.name == read_label(task.skill or "") for handler in self._typed)
        return is_named or all(skill.typed for skill in self._bidder.workers)

    async def _work(self, task: Task) -> Any:
        connection = self._connection
        if self._typed and isinstance(task.content, dict) and TOOL_REQUEST in task.content:
            task._is_typed = True
            return await take_tool_task(connection, self._typed, task, json.loads(task.content[TOOL_REQUEST]))
        skill = self._bidder.offered.get(task.id) or await self._bidder.route(task.skill, task.content, task.text)
        task._is_typed = skill.typed is not None
        if skill.typed:
            return await take_task(connection, skill.typed, task)

        with connection.workload.track("tasks", task.deadline_at):
            async with serving_request(connection, task, self.name) as request:
                traced = TracedHandler(connection.name, "task", task.content, is_skill=True)
                span = open_handler_span(traced, find_caller_span(task._call or {}), task._consent)
                traceparent = span.traceparent or task._scope.traceparent
                task._scope = replace(task._scope, request=request, consent=task._consent, traceparent=traceparent)
                with span, owning(task._scope), raising_refusal(task._scope.life):
                    output = await call(skill.function, task, task.cancelled)
                    span.show({"output.value": output})
                    return output
