/** Connects an agent's handlers to the events of the mesh. */

import * as z from 'zod';
import type { Did } from '../../../protocol/brand.ts';
import {
  type Chain,
  chainMark,
  payerOfMessage,
  showMark,
  toAccountAddress,
} from '../../../protocol/calls/index.ts';
import { environmentOf, qualifyTopic } from '../../../protocol/identity/environment.ts';
import { timeOfId } from '../../../protocol/message-id.ts';
import { thinkingMark } from '../../../protocol/models/thinking.ts';
import { acceptConsent } from '../../calls/index.ts';
import {
  type Delivered,
  type DeliveredOf,
  describeGap,
  openTopic,
  type TopicGap,
} from '../../connection/index.ts';
import {
  type Answer,
  abstainFor,
  answerBallots,
  answerInvitation,
  isVoteInvitation,
  type Question,
  readVoteBounds,
} from '../../decisions/index.ts';
import { neverAborted } from '../../scope/index.ts';
import { answerReports } from '../../thinking/index.ts';
import { answerBroadcast } from '../../work/index.ts';
import { checkOptions, fail } from '../agent/options.ts';
import { chainOfClaim, chainOfEvent } from '../events/chains.ts';
import { SharedEvents } from '../events/shared-events.ts';
import { BeliefWatch } from '../graph/beliefs.ts';
import { watchClaims } from '../graph/shared-state.ts';
import { watchTraces } from '../graph/watch-traces.ts';
import { serveSkills } from '../serving/serve-skills.ts';
import { parse } from '../skills/schema.ts';
import { type ServeFollowersInit, serveFollowers } from '../sources/serve-followers.ts';
import type { AgentDefinition, Ballot, GraphClaim, Self } from '../types.ts';
import { noBallotHandler } from '../votes/hold-vote.ts';
import { CastBallots } from '../votes/lost-voters.ts';
import { runForRequester, runHandler } from './run-handler.ts';

export const offerShape = { offer: z.string(), confidence: z.number().min(0).max(1) };
const logGap = (gap: TopicGap, self: Self) => self.log(describeGap(gap));

export function serveHandlers(definition: AgentDefinition, self: Self, init: ServeFollowersInit) {
  const { note, onError } = init;
  const { onBallot, onBroadcast, onClaim, onFact, onMessage, onTrace = {}, topics = [] } = definition;
  const { runOnce = [], onBelief = {} } = definition;
  const { agent } = self;
  answerReports(agent);
  const skills = serveSkills(definition, self, init);
  const followers = definition.onRecord && serveFollowers(definition, self, init);
  const ballots = new CastBallots<Promise<Answer>>();
  const running = new Set<Promise<unknown>>();
  const shared = runOnce.length > 0 ? new SharedEvents(self, init.hint, guard) : undefined;
  const startedAt = Date.now();

  /** Runs a handler, so that its error is reported and a shutdown waits for it. */
  function guard<Value>(handler: () => Value): Promise<Awaited<Value> | undefined> {
    const run: Promise<Awaited<Value> | undefined> = (async (): Promise<Awaited<Value>> => await handler())()
      .catch((error: unknown) => void onError(error))
      .finally(() => running.delete(run));
    running.add(run);
    return run;
  }

  /** Nobody waits for a reaction, so it has no deadline. */
  function runReaction(
    name: string,
    handler: (own: Self) => unknown,
    chain?: Chain,
    traceparent?: string,
  ): Promise<unknown> {
    const reaction = {
      signal: neverAborted(),
      traceparent,
      terms: { chain },
      isReaction: true,
      traced: {
        agent: self.name,
        name,
        attributes: { 'ampmesh.chain.id': chain?.id, 'ampmesh.chain.depth': chain?.depth },
      },
    };
    return runHandler(init.selfIn, reaction, handler);
  }

  /** Like `guard`, for an event that every replica sees. `of` tells the handlers of one kind apart. */
  function react(
    kind: (typeof runOnce)[number],
    { id, of = '', at = 0, sentAtMs }: { id: string; of?: string; at?: number; sentAtMs?: number },
    chain: Chain | undefined,
    handler: (own: Self) => unknown,
  ) {
    const run = () => runReaction(kind, handler, chain);
    return guard(() =>
      runOnce.includes(kind) ? shared!.take(id, { key: `${kind} ${of} ${id}`, at }, run, sentAtMs) : run(),
    );
  }

  /** A handler that fails abstains, so that the requester does not wait for it. A cancelled one casts no ballot. */
  async function vote(question: Question): Promise<Answer> {
    const isOld = timeOfId(question.decision) < startedAt;
    const request = {
      ...readVoteBounds(question),
      from: question.from,
      traceparent: question.trace,
      payer: question.payer,
      isOld,
      consent: question.showsTexts ? acceptConsent(agent.nodeFeatures) : undefined,
      traced: {
        agent: self.name,
        name: 'onBallot',
        input: { question: question.question, options: question.options },
      },
    };
    const answer = await guard(() =>
      runForRequester(self, init.selfIn, request, (own) => choose(question, own)).catch((error: unknown) => {
        onError(error);
        return abstainFor(error);
      }),
    );
    if (answer === undefined) throw new Error('the time is over');
    return answer;
  }

  async function choose({ question, options, rule, from }: Question, own: Self) {
    const choice = await onBallot?.({ question, options, rule: rule as Ballot['rule'], from }, own);
    const chosen = choice === undefined ? [] : [choice].flat();
    const takesList = rule === 'approval' || rule === 'ranked';
    if (chosen.some((choice) => !options.includes(choice)) || (chosen.length > 1 && !takesList)) {
      fail(
        `\`onBallot\` returned ${JSON.stringify(choice)}, but must return ${takesList ? 'a list with only options from' : 'one of'} ${JSON.stringify(options)}.`,
      );
    }
    note(chosen.length === 0 ? 'abstains' : `votes ${chosen.join(', ')}`, { isDetail: true });
    return chosen;
  }

  async function judge(claim: GraphClaim): Promise<void> {
    const stance = await runReaction('onClaim', (own) => onClaim?.(claim, own), chainOfClaim(claim));
    if (stance === 'support' || stance === 'dispute') return self.graph.attest(claim.id, stance);
    // An arrow function may return anything by accident, so only what looks like a verdict is refused.
    if (stance === true || (typeof stance === 'string' && /^\p{L}+$/u.test(stance))) {
      fail(
        `\`onClaim\` returned ${JSON.stringify(stance)}, but must return "support", "dispute" or nothing.`,
      );
    }
  }

  async function offer(asked: DeliveredOf<'broadcast'>): Promise<void> {
    const { id, query: text, trace: traceparent } = asked;
    const from = asked.from as Did;
    if (asked.job === true) return skills.answerAsk(asked);
    if (onBroadcast === undefined) return answerBroadcast(agent, asked, await skills.offerFor(text), true);

    const waitMs = asked.ext?.[thinkingMark];
    const account = typeof waitMs === 'number' ? toAccountAddress(from, id) : undefined;
    const deadlineAt = typeof waitMs === 'number' ? Date.now() + waitMs : Infinity;
    const consent = asked.ext?.[showMark] === true ? acceptConsent(agent.nodeFeatures) : undefined;
    const traced = { agent: self.name, name: 'onBroadcast', input: text };
    await runForRequester(
      self,
      init.selfIn,
      { from, account, deadlineAt, traceparent, payer: payerOfMessage(asked), consent, traced },
      async (own) => {
        const made = await onBroadcast({ id, text, from }, own);
        if (made !== undefined) checkOptions('The result of `onBroadcast`', made, offerShape);
        await answerBroadcast(agent, asked, made, consent?.isGiven);
        return made;
      },
    );
  }

  function receive(message: Delivered): void {
    if (isVoteInvitation(agent, message)) {
      answerInvitation(agent, message, (onBallot ?? onMessage) ? undefined : noBallotHandler, {
        isVoteOnly: onMessage === undefined,
        reportsUsage: true,
      }).catch(agent.report);
    }
    if (message.type === 'broadcast' && message.space === undefined && !message.delivery?.history) {
      void guard(() => offer(message));
    }
    if (onMessage !== undefined) {
      void guard(() => runReaction('onMessage', (own) => onMessage(message, own), undefined, message.trace));
    }
  }

  /** Declines a broadcast, whose requester would otherwise wait for this agent's offer. */
  function declineBroadcast(message: Delivered): void {
    if (message.type === 'broadcast' && message.space === undefined && !message.delivery?.history) {
      void Promise.allSettled([answerBroadcast(agent, message, undefined)]);
    }
  }

  const endReceiving = agent.on('message', receive);
  // A vote waits for each voter that has accepted its invitation, so a draining agent still casts its ballots.
  const endVoting = answerBallots(
    agent,
    (question) => ballots.castOnce(question, () => vote(question)),
    (problem) => note(`could not vote: ${problem.message}`),
  );

  const endings = [
    endReceiving,
    () => shared?.end(),
    ...topics.map(({ topic: { name, schema }, handler, onGap = logGap }, index) => {
      const nth = topics.slice(0, index).filter(({ topic }) => topic.name === name).length;
      return openTopic(agent, qualifyTopic(name, environmentOf(agent.name))).subscribe(
        ({ id, content, from, ext }) =>
          react(
            'topics',
            { id, of: `${name} ${nth}`, sentAtMs: timeOfId(id) },
            chainOfEvent(ext?.[chainMark], id),
            async (own) =>
              handler(
                (await parse(`A message of the topic ${name}`, schema, content)) as never,
                own,
                from as Did,
              ),
          ),
        (gap) => void guard(() => runReaction('onGap', (own) => onGap(gap, own))),
      );
    }),
  ];
  if ((onClaim ?? onFact) !== undefined) {
    endings.push(
      watchClaims(self, (kind, claim) =>
        kind === 'claim'
          ? void guard(() => judge(claim))
          : react('onFact', { id: claim.id }, chainOfClaim(claim), (own) => onFact?.(claim, own)),
      ),
    );
  }

  function followBeliefs(predicate: string): void {
    const watch = new BeliefWatch(self, predicate, {
      onChange: (change) => {
        const chain = change.belief && chainOfClaim(change.belief.claim);
        return guard(() => runReaction('onBelief', (own) => onBelief[predicate]!(change, own), chain));
      },
      isRunOnce: runOnce.includes('onBelief'),
      onError,
    });
    endings.push(() => watch.end());
  }

  function followTraces(prefix: string): Promise<void> {
    // With `runOnce`, another replica has handled the traces that exist already.
    return watchTraces(self, prefix, runOnce.includes('onTrace'), (trace, chain, at) =>
      react('onTrace', { id: `${trace.kind} ${trace.location}`, of: prefix, at }, chain, (own) =>
        onTrace[prefix]!(trace, own),
      ),
    ).catch(onError);
  }

  return {
    /** Call once the other agents have joined. Resolves when `onStart` has ended. */
    async start(): Promise<void> {
      for (const prefix of Object.keys(onTrace)) void followTraces(prefix);
      for (const predicate of Object.keys(onBelief)) followBeliefs(predicate);
      followers?.start();
      await (async () => definition.onStart?.(self))().catch(onError);
    },
    /** Takes no more events, and waits for the running handlers. */
    async drain(drainMs?: number, isRetiring?: boolean): Promise<void> {
      for (const end of endings.splice(0)) end();
      agent.on('message', declineBroadcast);
      await Promise.all([skills.drain(drainMs, isRetiring), followers?.stop(false), ...running]);
      // Ballots can have begun during that wait. No more begin now, or a steady flow of votes would hold the agent.
      endVoting();
      await Promise.all(running);
    },
    stop(): void {
      endVoting();
      skills.stop();
      void followers?.stop(true);
    },
  };
}
