/** Assembles the object through which an agent's handlers act. */

import * as z from 'zod';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { environmentOf, qualifyTopic } from '../../../protocol/identity/environment.ts';
import {
  type Agent,
  describeMissing,
  holdDeadline,
  namingClock,
  openTopic,
  sleep,
  type TeamContent,
  watchClockProblem,
} from '../../connection/index.ts';
import { onPrivateRead } from '../../private-reads.ts';
import { setTaskChains } from '../../queue/index.ts';
import { askingTimeoutMs } from '../../request/index.ts';
import { hasAmbientScope, signalIn } from '../../scope/index.ts';
import { reportUnknown } from '../../thinking/index.ts';
import { collectOffers } from '../../work/index.ts';
import { formCoalition } from '../auction/form-coalition.ts';
import { runParts } from '../auction/run-parts.ts';
import { type Caller, callSkill, streamSkill, timeoutMsDefault } from '../calling/call-skills.ts';
import { openDirectory } from '../calling/directory.ts';
import { mapSkill } from '../calling/map-skill.ts';
import type { MapInit } from '../calling/run-each.ts';
import { describeNextEvent, openTaskChains } from '../events/chains.ts';
import { openGraph, openTraces } from '../graph/shared-state.ts';
import { readScope, type Scope } from '../handlers/handler-scope.ts';
import { waitIn } from '../handlers/wait-in.ts';
import { fetchAsStep, requireJournal, runStep, streamStep } from '../journal/steps.ts';
import { askAtNode, askDurably, sleepDurably } from '../journal/waits.ts';
import type { Meter } from '../llm/meter.ts';
import { openModelClient } from '../llm/model-client.ts';
import { readExchangeDemand, type SendModelRequest, sendModelRequest } from '../llm/model-exchange.ts';
import { openLlm, type ScriptedLlm } from '../llm/open-llm.ts';
import { answerByScript } from '../llm/scripted-model.ts';
import { rateWork } from '../ratings/rate-work.ts';
import { askUser } from '../request/ask-user.ts';
import { takesQuestions } from '../request/open-listener.ts';
import { readRequest } from '../request/read-request.ts';
import { toFrameworkTool } from '../skills/framework-tool.ts';
import { parse, type Schema } from '../skills/schema.ts';
import { openSources, type ScriptedSources } from '../sources/open-sources.ts';
import { findParent, readConsent, traceWait, withdrawConsent } from '../tracing/index.ts';
import type { AgentDefinition, CallInit, Self, SkillInit, StepInit, VoteInit, VoteResult } from '../types.ts';
import { holdVote, printedForm, voteMsDefault } from '../votes/hold-vote.ts';
import type { NoteActivity } from './activity.ts';
import { bindSelf } from './bind-self.ts';
import { aFunction, checkOptions, fail, milliseconds } from './options.ts';
import { whenUp } from './reconnect.ts';
import { recordedMethods, recordMethods } from './recorded-methods.ts';

export interface SelfInit {
  readonly signal: AbortSignal;
  readonly log: (line: string) => void;
  readonly note: NoteActivity;
  /** Gets advice about the setup of the mesh. */
  readonly hint: (line: string) => void;
  readonly llm?: ScriptedLlm | undefined;
  /** For tests: answers `askUser` where no caller has `onQuestion`. */
  readonly onQuestion?: CallInit['onQuestion'] | undefined;
  readonly meter: Meter;
  readonly sources?: ScriptedSources | undefined;
  readonly measure?: ((metric: string, value: number, agentName: string) => void) | undefined;
  readonly count?: ((metric: string, amount: number) => void) | undefined;
  readonly sample?: ((metric: string, value: number) => void) | undefined;
  /** Wraps the promise of `onStart` and of each method of `self`. `testMesh` finds lost errors with it. */
  readonly track?: (<Value>(call: Promise<Value>, self: Self) => Promise<Value>) | undefined;
}

const streamShape = { input: z.unknown().optional(), errors: z.array(aFunction).optional() };
const stepShape = { ...streamShape, undo: aFunction.optional() };
export const findShape = { count: z.int().positive().optional() };
export const broadcastShape = { waitMs: milliseconds.optional() };
export const approvalShape = {
  question: z.string().min(1).max(8_000),
  options: z.array(z.string().min(1).max(200)).max(32).optional(),
  timeoutMs: milliseconds.optional(),
};

type RequestMethods = Pick<
  Self,
  'call' | 'map' | 'stream' | 'tool' | 'submit' | 'askUser' | 'modelClient' | 'formCoalition'
>;

export interface Selves {
  /** That of the agent, for `onStart` and for the program around it. */
  readonly self: Self;
  /** Returns the `self` for a handler. */
  selfIn(scope: Scope): Self;
}

/** @param scope binds the methods to one call, where a handler's scope is not ambient */
export function createSelf(definition: AgentDefinition, agent: Agent, init: SelfInit, scope?: Scope): Selves {
  const { signal, note, hint, log, track } = init;
  const directory = openDirectory(agent, signal);
  const caller = { agent, directory, signal, note, hint, scope };
  if (scope === undefined) {
    onPrivateRead(withdrawConsent);
    setTaskChains(agent, { ...openTaskChains(agent.name), noteAdded: () => reportUnknown(agent) });
    watchClockProblem(agent, hint);
  }

  function selfIn(own: Scope): Self {
    if (!hasAmbientScope) return createSelf(definition, agent, init, own).self;

    const owned = own.request
      ? { ...self, ...tracked(createRequestMethods({ ...caller, owner: own })) }
      : self;
    return bindSelf(owned, own);
  }

  const ownSignal = () => signalIn(readScope(scope), signal);

  /** Gives a wait a span, with its input and what `show` makes of its result. */
  function inSpan<Value>(
    name: string,
    input: unknown,
    wait: () => Promise<Value>,
    show?: (result: Value) => unknown,
  ) {
    const running = readScope(scope);
    return traceWait(
      { name, agent: agent.name, scope: running, consent: readConsent(running) },
      async (span) => {
        span?.show({ 'input.value': input });
        const result = await wait();
        span?.show({ 'output.value': show?.(result) });
        return result;
      },
    );
  }

  /** Ends `wait` if this agent's node is away at the deadline, so that nothing starts after the node's return. */
  function waitForOthers<Value>(
    kind: 'work' | 'person',
    { what, timeoutMs, signal: given }: { what: string; timeoutMs: number; signal?: AbortSignal | undefined },
    wait: (own: typeof caller) => Promise<Value>,
  ): Promise<Value> {
    return waitIn(readScope(scope), kind, async () => {
      const late = new AbortController();
      const own = {
        ...caller,
        signal: AbortSignal.any([signalIn(readScope(scope), signal, given), late.signal]),
      };
      own.signal.throwIfAborted();
      return namingClock(
        agent,
        holdDeadline(agent, { what, endsAt: Date.now() + timeoutMs, late }, wait(own)),
      );
    });
  }
  const checkText = (where: string, text: unknown) =>
    typeof text === 'string' || fail(`\`${where}\` takes a text first.`);
  function checkStep(method: string, name: unknown, act: unknown, options: unknown) {
    if (typeof name !== 'string' || typeof act !== 'function') {
      fail(`\`${method}\` takes a name, and then a function.`);
    }
    checkOptions(method, options, method === 'step' ? stepShape : streamShape);
    return requireJournal(method, readScope(scope));
  }
  function tracked<Methods extends object>(methods: Methods): Methods {
    if (track === undefined) return methods;
    const wrap =
      (method: (...given: unknown[]) => unknown) =>
      (...given: unknown[]) => {
        const result = method(...given);
        return result instanceof Promise ? track(result, self) : result;
      };
    const entries = Object.entries(methods).map(([name, member]) => {
      if (typeof member === 'function') return [name, wrap(member)];

      const isGroup = fieldsOf(Reflect.get(recordedMethods, name)).members;
      return [name, isGroup ? tracked(member) : member];
    });
    return Object.fromEntries(entries) as Methods;
  }

  const { runMetered, ...llmMethods } = openLlm(agent, { ...init, scope });
  const send: SendModelRequest = (exchange) =>
    init.llm ? answerByScript(init.llm, exchange) : sendModelRequest(agent, exchange);
  const readDemand = init.llm ? undefined : readExchangeDemand.bind(undefined, agent);

  /** The methods that pass on the user and the listener of `requester.owner`. */
  const createRequestMethods = (requester: Caller): RequestMethods => ({
    call: ((skill: SkillInit | string, input: unknown, options?: CallInit) =>
      namingClock(agent, callSkill(requester, skill, input, options))) as Self['call'],
    map: (skill, inputs, options) =>
      mapSkill(requester, skill as SkillInit, inputs, options as MapInit) as never,
    stream: (skill, input, options) => streamSkill(requester, skill as SkillInit, input, options) as never,
    tool: (skill, options) => toFrameworkTool(requester, skill as SkillInit, options) as never,
    submit: (skill, input, options) =>
      callSkill(requester, skill as SkillInit, input, options, { isSubmitted: true }) as never,
    askUser: (question, options) =>
      inSpan('ask user', question, () =>
        askUser({ ...requester, onQuestion: init.onQuestion }, question, options),
      ) as never,
    modelClient: (options) => openModelClient({ ...requester, runMetered, send, readDemand }, options),
    formCoalition(options) {
      const origin = readRequest(requester)?.origin;
      return formCoalition(scope, options as never, (own) => {
        const usualMs = takesQuestions(own, origin) ? askingTimeoutMs : timeoutMsDefault;
        const terms = { what: 'The coalition', timeoutMs: own.timeoutMs ?? usualMs, signal: own.signal };
        const run = () => waitForOthers('work', terms, (waiting) => runParts(waiting, own, selfIn, origin));
        return inSpan('coalition', own.goal, run, ({ results, workers }) => ({ results, workers }));
      }) as never;
    },
  });

  const logMetric = (metric: string, value: number) => log(`${metric}: ${value}`);
  const methods: Self = {
    ...createRequestMethods(caller),
    name: agent.name,
    did: agent.did,
    agent,
    signal,
    graph: openGraph(agent, signal, note, hint, scope),
    traces: openTraces(agent, signal, note, hint, scope),
    sources: openSources(agent, ownSignal, init.sources, (name, read) => {
      withdrawConsent(scope);
      return inSpan(`sources ${name}`, undefined, read);
    }),
    async find(description, options = {}) {
      checkText('find', description);
      checkOptions('find', options, findShape);
      return directory.byMeaning(description, options.count);
    },
    async decide(options: VoteInit<string>) {
      const terms = { what: 'The vote', timeoutMs: options?.timeoutMs ?? voteMsDefault };
      const hold = () =>
        waitForOthers('work', terms, (own) => holdVote(own, options, definition.onBallot !== undefined));
      const result = await inSpan('vote', options?.question, hold, summarizeVote);
      note(`the vote ends: ${result.outcome}`, { isDetail: true });
      return result as never;
    },
    rate: (work, verdict) => rateWork({ ...caller, signal: ownSignal() }, work, verdict),
    async broadcast(text, options = {}) {
      checkText('broadcast', text);
      checkOptions('broadcast', options, broadcastShape);
      await whenUp(agent, signal);
      const running = readScope(scope);
      const collect = () =>
        collectOffers(agent, text, {
          ...options,
          signal: ownSignal(),
          traceparent: findParent(running?.traceparent),
          outer: running?.terms?.account,
          consent: readConsent(running),
        });
      const offers = await inSpan(
        'broadcast',
        text,
        () => waitIn(running, 'offers', collect),
        (all) => all,
      );
      const { missing = [] } = offers;
      if (missing.length > 8) note(`misses ${missing.length} offers. A larger \`waitMs\` may help.`);
      else for (const missingAgent of missing) note(`misses an offer: ${describeMissing(missingAgent)}`);
      return offers;
    },
    async publish(topic, message) {
      if (!('schema' in fieldsOf(topic))) fail('`publish` takes a topic from defineTopic.');
      const chain = describeNextEvent(readScope(scope), agent.name);
      await parse(`A message of the topic ${topic.name}`, topic.schema as Schema | undefined, message);
      await openTopic(agent, qualifyTopic(topic.name, environmentOf(agent.name))).publish(
        message as TeamContent,
        chain,
      );
    },
    ...llmMethods,
    async sleep(ms) {
      const isDuration = ms >= 0;
      if (!isDuration) fail('`sleep` takes milliseconds.');
      const { journal, step } = readScope(scope) ?? {};
      if (journal) return sleepDurably(journal, step, ms, ownSignal());
      return waitIn(readScope(scope), 'time', () => sleep(ms, ownSignal()));
    },
    step: async (name, act, options = {}) =>
      runStep(checkStep('step', name, act, options), name, act, options as StepInit) as never,
    streamStep: (name, act, options = {}) =>
      streamStep(checkStep('streamStep', name, act, options), name, act, options),
    fetch: async (...given) => fetchAsStep(requireJournal('fetch', readScope(scope)), ...given),
    async approval(question, options = {}) {
      checkOptions('approval', { question, ...options }, approvalShape);
      const running = readScope(scope);
      const { journal, step, approvers } = running ?? {};
      const asked = {
        question,
        approvers,
        options: options.options && [...options.options],
        timeoutMs: options.timeoutMs,
      };
      journal?.idle.release();
      const { verdict, option, reason } = await inSpan('approval', question, () =>
        journal
          ? askDurably(journal, step, asked, { scope: running })
          : waitForOthers(
              'person',
              { what: 'The approval', timeoutMs: options.timeoutMs ?? Infinity },
              (own) => askAtNode(agent, asked, own.signal),
            ),
      );
      return { isApproved: verdict === 'approve', option, reason };
    },
    log: (...values) => log(values.map(toText).join(' ')),
    measure: (metric, value) => (init.measure ?? logMetric)(metric, value, definition.name),
    count: (metric, amount = 1) => (init.count ?? logMetric)(metric, amount),
    sample: (metric, value) => (init.sample ?? logMetric)(metric, value),
  };
  const self = tracked(recordMethods(methods, recordedMethods, scope));
  return { self, selfIn };
}

const summarizeVote = ({ outcome, reason, ballots, missing }: VoteResult) => ({
  outcome,
  reason,
  ballots,
  missing,
});

function toText(value: unknown): string {
  if (typeof value !== 'object' || value instanceof Error) return String(value);
  const isVoteResult = value !== null && Object.hasOwn(value, printedForm) && 'certificate' in value;
  return JSON.stringify(isVoteResult ? { ...value, certificate: undefined, receipt: undefined } : value);
}
