/** The caller's side of skills: finds the replicas, passes the scope on, and checks what comes back. */

import * as z from 'zod';
import { type MoveScope, type RequestTerms, readTraceContext } from '../../../protocol/calls/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { thinkingMark } from '../../../protocol/models/thinking.ts';
import { queueLimits } from '../../../protocol/queue/requests.ts';
import { type CallRequest, failureOf, traceIdOf } from '../../calls/index.ts';
import {
  type Agent,
  holdDeadline,
  namingClock,
  readCallerIdentity,
  unlessAborted,
  within,
} from '../../connection/index.ts';
import { askingTimeoutMs, findPassFault, findUsersFrom, keyOfUser } from '../../request/index.ts';
import { deadlineIn, signalIn } from '../../scope/index.ts';
import { reportHired, reportLost, reportUnknown } from '../../thinking/index.ts';
import type { NoteActivity } from '../agent/activity.ts';
import { aFunction, aSignal, checkOptions, fail, milliseconds, spendingLimit } from '../agent/options.ts';
import { chainOfCall } from '../events/chains.ts';
import { readScope, type Scope } from '../handlers/handler-scope.ts';
import { freePlace, waitIn } from '../handlers/wait-in.ts';
import { type CallOptions, type CallOutput, callByKey, checkKey } from '../keyed/call-by-key.ts';
import { requestShape, takesQuestions } from '../request/open-listener.ts';
import { type RequestReader, readRequest } from '../request/read-request.ts';
import { isIdempotent, tagOf } from '../skills/define-skill.ts';
import { adapt, findMismatch, toJsonSchema } from '../skills/schema.ts';
import { findParent, hasSdk, traceWait } from '../tracing/index.ts';
import type { CallInit, SkillInit } from '../types.ts';
import { callAnyInstance, callByMail } from './call-by-mail.ts';
import { type CallContext, chooseConsent, chooseTrace } from './call-context.ts';
import { chainStages } from './call-route.ts';
import { listStages } from './call-stages.ts';
import type { Directory, SkillReplica } from './directory.ts';
import { pullItems } from './pull-items.ts';

export interface Caller extends RequestReader {
  readonly agent: Agent;
  readonly directory: Directory;
  readonly signal: AbortSignal;
  readonly note: NoteActivity;
}

export const timeoutMsDefault = 60_000;
/** The longest deadline of a task. Nobody waits for a submitted call, and earlier calls of its key may take days. */
const submittedMsDefault = 30 * 86_400_000;

const quickLookupMs = 500;

export const callShape = {
  to: z.unknown().optional(),
  key: z.string().optional(),
  timeoutMs: milliseconds.optional(),
  silenceMs: milliseconds.optional(),
  signal: aSignal.optional(),
  delayMs: z.int().min(0).max(queueLimits.delayMsMax).optional(),
  idempotencyKey: z.string().min(1).max(256).optional(),
  onRestart: aFunction.optional(),
  onWaiting: aFunction.optional(),
  durable: z.boolean().optional(),
  budget: spendingLimit.optional(),
  onUsage: aFunction.optional(),
  traceparent: z.string().optional(),
  tracestate: z.string().optional(),
  showTexts: z.boolean().optional(),
  ...requestShape,
};

export interface Extras
  extends Pick<CallRequest, 'chooser' | 'onItem' | 'traceId' | 'keeping'>,
    Pick<RequestTerms, 'account' | 'payer'>,
    Pick<
      CallOptions,
      | 'isSubmitted'
      | 'isAnonymous'
      | 'isDetached'
      | 'attachTo'
      | 'sharedKey'
      | 'onAccepted'
      | 'readsStored'
      | 'ledger'
      | 'keepsAccount'
      | 'inBatch'
    > {
  readonly timeoutMsDefault?: number;
  /** The reader frees its place itself, while it waits for an item. */
  readonly isPulled?: boolean;
  /** The skill has no schemas here, so only the worker checks the values. */
  readonly isUntyped?: boolean;
}

export async function callSkill(
  caller: Caller,
  skill: SkillInit | string,
  input: unknown,
  init?: CallInit,
  extras: Extras = {},
): Promise<unknown> {
  checkCall(skill, init, extras);
  caller.signal.throwIfAborted();

  const scope = readScope(caller.scope);
  const consent = chooseConsent(caller, scope, init);
  if (!hasSdk()) {
    return sendCall(caller, skill, input, init, extras, { scope, consent, traceparent: undefined });
  }

  // A description is a text of the user.
  const verb = extras.isSubmitted ? 'submit' : 'call';
  const targetName = typeof skill === 'string' ? 'by description' : skill.name;
  const name = `${verb} ${targetName}`;
  const parent = init && readTraceContext(init).traceparent;
  const sharesTrace = (parent ?? scope?.traceparent) === undefined && findParent(undefined) !== undefined;

  return traceWait({ name, agent: caller.agent.name, scope, consent, parent }, (span) =>
    sendCall(caller, skill, input, init, extras, {
      scope,
      consent,
      traceparent: span?.traceparent,
      sharesTrace,
    }),
  );
}

function sendCall(
  caller: Caller,
  skill: SkillInit | string,
  input: unknown,
  init: CallInit | undefined,
  extras: Extras,
  context: CallContext,
): Promise<unknown> {
  const { isSubmitted } = extras;
  const { scope, consent } = context;
  const inherited = readRequest(caller)?.origin;
  const quietMs = extras.timeoutMsDefault ?? timeoutMsDefault;
  const awaitedMs = takesQuestions(init, inherited) ? askingTimeoutMs : quietMs;
  const usualMs = isSubmitted ? submittedMsDefault : awaitedMs;
  const { timeoutMs = usualMs, signal } = init ?? {};
  const awaiting = isSubmitted || scope?.deadlineAt === undefined ? undefined : scope;
  const request: CallRequest = {
    skill: typeof skill === 'string' ? skill : skill.name,
    value: input,
    onItem: extras.onItem,
    silenceMs: init?.silenceMs,
    traceId: extras.traceId,
    keeping: extras.keeping,
    consent,
    chooser: extras.chooser ?? caller.agent.calls.chooser,
    ...chooseTrace(init, context, {
      account: extras.account,
      payer: extras.payer,
      chain: chainOfCall(scope, caller.agent.name, { isSubmitted, delayMs: init?.delayMs }),
    }),
    timeoutMs: Math.min(timeoutMs, deadlineIn(awaiting) - Date.now()),
    signal: signal && scope ? signalIn(scope, signal) : (signal ?? scope?.signal),
  };
  request.signal?.throwIfAborted();
  if (request.timeoutMs <= 0) {
    throw new AmpError(
      'AMP-1505',
      `${request.skill} was not called, because the deadline of the running call has passed.`,
      { outcome: 'not-started' },
    );
  }

  const mayWait =
    init?.timeoutMs === undefined && (awaiting === undefined || awaiting.journal?.init.mayWait === true);
  const options: CallOptions = { ...init, ...extras, held: scope?.held, mayWait };
  if (typeof skill !== 'string') checkKey(skill, options);

  const route = chainStages(
    listStages(caller, skill, options, { scope, inherited, quietMs }),
    (own, ownOptions) => routeCall(caller, skill, own, ownOptions),
  );
  async function call(): Promise<unknown> {
    try {
      return (await route(request, options)).value;
    } catch (error) {
      const { traceparent, traceId = traceparent && traceIdOf(traceparent) } = request;
      // The reason of a signal is shared with other calls.
      const isOwn =
        error instanceof AmpError && error !== request.signal?.reason && error !== caller.signal.reason;
      if (isOwn && traceId) Object.assign(error.facts, { traceId });
      throw error;
    }
  }
  return scope?.journal || extras.isPulled ? call() : waitIn(scope, 'work', call);
}

function checkCall(skill: SkillInit | string, init: CallInit | undefined, extras: Extras): void {
  if (init !== undefined) checkOptions('call', init, callShape);
  if (extras.isSubmitted && (init?.budget ?? init?.onUsage) !== undefined) {
    fail(
      'A submitted call outlives its caller, so it takes no `budget` or `onUsage`. Give its agent a `budget`.',
    );
  }

  if (extras.isSubmitted && (init?.onEvent ?? init?.onQuestion) !== undefined) {
    fail('A submitted call outlives its caller, so it takes no `onEvent` or `onQuestion`.');
  }

  if (typeof skill === 'string') {
    const hasKeyedOptions =
      (init?.key ?? init?.delayMs ?? init?.idempotencyKey ?? extras.isSubmitted) !== undefined;
    if (hasKeyedOptions) {
      fail('A call with `key` takes a skill from defineSkill.');
    }
    return;
  }

  if (!extras.isUntyped && !('handle' in fieldsOf(skill))) {
    fail('`call` takes a skill from defineSkill, or a description.');
  }
  const isStream = skill.stream ?? false;
  const wantsStream = extras.onItem !== undefined;
  if (!extras.isSubmitted && isStream !== wantsStream) {
    fail(
      `The skill ${skill.name} ${isStream ? 'is a stream, so use `self.stream`' : 'is no stream, so use `self.call`'}.`,
    );
  }
}

async function routeCall(
  caller: Caller,
  skill: SkillInit | string,
  given: CallRequest,
  options: CallOptions,
): Promise<CallOutput> {
  const endsAt = Date.now() + given.timeoutMs;
  if (typeof skill === 'string') {
    return { name: '', value: await callByMeaning(caller, { ...given, endsAt }, options) };
  }

  const request = { ...given, endsAt, isIdempotent: isIdempotent(skill) };
  let name = '';
  const onAnswered = (worker: { readonly name: string }) => {
    name = worker.name;
  };
  const value = await (skill.state === undefined ? callReplicas : callKeyed)(
    caller,
    skill,
    request,
    options,
    onAnswered,
  );
  // A submitted call outlives the account.
  if (options.isSubmitted) await reportUnknown(caller.agent, readScope(caller.scope));
  if (request.onItem === undefined) return { name, value };

  // By mail, and with a key, the items arrive as one list.
  const items = (request.checked ? value : (fieldsOf(value).items ?? value)) ?? [];
  if (!Array.isArray(items)) {
    throw new AmpError('AMP-1407', `The skill ${skill.name} of ${name} is no stream.`);
  }
  for (const item of items) await request.onItem(item);
  return { name, value: undefined };
}

/** The call waits for a replica until its deadline, because the only one may be moving to another machine. */
async function callKeyed(
  caller: Caller,
  skill: SkillInit,
  request: CallRequest,
  options: CallOptions,
  onAnswered: (worker: { readonly name: string }) => void,
): Promise<unknown> {
  const known = await beforeStart(caller, request, caller.directory.known(skill));
  const isOpen = known.length > 0 && known.every(({ isRestricted }) => isRestricted === false);
  const credential = isOpen ? undefined : await readCredential(caller, request, options);
  const isTooLate = Date.now() + (options.delayMs ?? 0) > (credential?.expiresAt ?? Infinity);
  if (options.delayMs && isTooLate && known.some(({ isRestricted }) => isRestricted)) {
    fail(
      `${skill.name} has an audience, and the caller's credential expires before the delay ends. Sleep in the handler instead.`,
    );
  }

  const usersFrom = findUsersFrom(skill, known);
  const own = usersFrom
    ? await beforeStart(caller, request, separateUser(caller, skill, options, usersFrom))
    : options;

  caller.note(`→ call ${skill.name} for ${own.key}`);
  const reply = await callByKey(caller, skill, { ...request, credential, timeoutMs: leftMsOf(request) }, own);
  onAnswered(reply);
  return reply.value;
}

async function readCredential(caller: Caller, request: CallRequest, { isAnonymous }: CallOptions) {
  if (isAnonymous) return caller.agent.calls.mandates?.skill;
  return (await beforeStart(caller, request, readCallerIdentity(caller.agent)))?.credential;
}

/** Gives each user its own keys. A stored result reaches its caller without a worker, so the caller checks the user too. */
async function separateUser(
  { agent }: Caller,
  skill: SkillInit,
  options: CallOptions,
  usersFrom: readonly string[],
) {
  const { key, idempotencyKey, origin } = options;
  const fault = idempotencyKey === undefined ? undefined : await findPassFault(agent, origin, usersFrom);
  if (fault) throw failureOf(agent.name, skill.name, { kind: 'denied', message: fault });
  if (key === undefined || origin?.pass === undefined) return options;

  const own = { ...options, key: keyOfUser(origin.pass.user, key) };
  checkKey(skill, own);
  return own;
}

async function callByMeaning(caller: Caller, request: CallRequest, init: CallInit): Promise<unknown> {
  const { agent, directory } = caller;
  const found =
    'to' in init
      ? undefined
      : (await beforeStart(caller, request, directory.byMeaning(request.skill, undefined, true)))[0];
  if (found?.skill !== undefined) {
    const skill = { name: found.skill, description: found.description };
    const isGuess = request.skill !== skill.name;
    if (isGuess) requireOpenSkill(skill, await beforeStart(caller, request, directory.known(skill)));
    return callReplicas(caller, skill, { ...request, skill: skill.name }, init, () => undefined);
  }
  const worker = found ?? (await beforeStart(caller, request, directory.resolve(init.to!)));
  await reportHired(agent, request.terms?.account, [worker]);
  const send = found === undefined ? callByMail : callAnyInstance;
  return send(agent, { ...worker, readsText: false }, request.skill, {
    ...request,
    timeoutMs: leftMsOf(request),
  });
}

/** @throws AmpError AMP-1406 if a request that only describes the skill must not run it */
export function requireOpenSkill({ name }: SkillInit, replicas: readonly SkillReplica[]): void {
  if (!replicas.some(({ mustBeNamed }) => mustBeNamed)) return;

  const todo = 'Call it with its definition from defineSkill.';
  throw new AmpError(
    'AMP-1406',
    `The nearest skill, ${name}, must be named.`,
    { outcome: 'not-started' },
    undefined,
    todo,
  );
}

async function callReplicas(
  caller: Caller,
  skill: SkillInit,
  given: CallRequest,
  init: CallOptions,
  onAnswered: (replica: SkillReplica) => void,
) {
  const { agent, directory, hint, note } = caller;
  const findReplicas = (isRetry: boolean) =>
    'to' in init
      ? directory.namedReplica(skill, init.to!, isRetry)
      : directory.replicas(skill, isRetry, given.endsAt);
  let first: readonly SkillReplica[] | undefined = await beforeStart(caller, given, findReplicas(false));
  const isRestricted = first.some(({ isRestricted }) => isRestricted !== false);
  const request =
    // The gate of a part needs a batch's mandate too, although its skills announce no audience.
    isRestricted || agent.calls.mandates
      ? { ...given, credential: await readCredential(caller, given, init) }
      : given;
  const skip = (name: string, why: string) => hint(`${name} is skipped for ${skill.name}: ${why}.`);
  note(`→ call ${skill.name}`);
  /** The reports that must reach the account before the handler's result does. */
  const reports: unknown[] = [];
  const noteLost = (name: string) => reports.push(reportLost(agent, request.terms?.account, name));

  const calling = agent.calls.call(request, {
    waits: true,
    moveScope: 'to' in init ? findNamedScope(first, init.to) : 'any',
    onAnswered,
    onLost: ({ name }) => noteLost(name),
    onSkipped: ({ name }, { kind, message }) => void (kind === 'invalid' && skip(name, message)),
    async replicas(isRetry) {
      const all =
        first ??
        (await holdDeadline(agent, { what: skill.name, endsAt: given.endsAt! }, findReplicas(isRetry)));
      first = undefined;
      const reasons = all.map(({ output }) => findMismatch(toJsonSchema(skill.output), output));
      if (reasons.every((why) => why !== undefined)) {
        const listed = all.map(({ name }, at) => `${name}: ${reasons[at]}`).join('; ');
        throw new AmpError('AMP-1407', `No agent has a compatible version of ${skill.name} (${listed}).`, {
          outcome: 'not-started',
        });
      }
      for (const [at, why] of reasons.entries()) if (why !== undefined) skip(all[at]!.name, why);
      const usable = all.filter((_, at) => reasons[at] === undefined);
      const older = usable.filter(({ guarantees }) => !guarantees?.includes(thinkingMark));
      if (older.length > 0) await reportHired(agent, request.terms?.account, older);
      return init.durable ? usable.map((replica) => ({ ...replica, needsMail: true })) : usable;
    },
    byMail(replica, timeoutMs, moveScope) {
      // A replica with another version of the skill refuses the fields that it lacks.
      const value =
        replica.readsText || !request.checked ? request.value : adapt(replica.input, request.value, true);
      return callByMail(
        agent,
        replica,
        `[${tagOf(skill.name)}]`,
        { ...request, value, timeoutMs },
        moveScope,
      );
    },
  });
  return request.terms?.account === undefined ? calling : calling.finally(() => Promise.all(reports));
}

/** The name of a deployed agent stands for all its instances. A call to one agent stays there. */
function findNamedScope([replica]: readonly SkillReplica[], to: CallInit['to']): MoveScope | undefined {
  const isIdentity = typeof to === 'string' && [replica?.identity, replica?.identityName].includes(to);
  const isInEnvironment = typeof to === 'string' && replica?.identityName?.startsWith(`${to}~`);
  return isIdentity || isInEnvironment ? 'instances' : undefined;
}

/** Waits for a lookup at the agent's node, which a call needs before it can start. */
function beforeStart<Value>(
  { agent }: Caller,
  { skill, endsAt = Infinity, signal }: CallRequest,
  lookup: Promise<Value>,
) {
  const wanted = signal ? unlessAborted(lookup, signal) : lookup;
  return holdDeadline(agent, { what: skill, endsAt, outcome: 'not-started' }, wanted);
}

/** A quick lookup is not deducted, so that an error names the caller's own timeout. */
function leftMsOf({ timeoutMs, endsAt = Infinity }: CallRequest): number {
  const leftMs = Math.max(1, endsAt - Date.now());
  return timeoutMs - leftMs < quickLookupMs ? timeoutMs : leftMs;
}

export async function* streamSkill(caller: Caller, skill: SkillInit, input: unknown, init: CallInit = {}) {
  const items = pullItems((onItem, left) => {
    const signal = init.signal ? signalIn(undefined, init.signal, left) : left;
    return namingClock(
      caller.agent,
      callSkill(caller, skill, input, { ...init, signal }, { onItem, isPulled: true }),
    );
  });
  const scope = readScope(caller.scope);
  if (scope === undefined || scope.journal) return yield* items;

  // Under the default limit, a loop holds no place, as a call holds none.
  const regain = scope.place?.isChosen ? undefined : freePlace(scope);
  const pull = () => pullIn(scope, items.next());
  try {
    for (let next = await pull(); !next.done; next = await pull()) yield next.value;
  } finally {
    await items.return().finally(regain);
  }
}

/** A loop keeps its place while items are ready. Otherwise all loops would take turns, and all would end late. */
async function pullIn<Item>(scope: Scope, pulling: Promise<Item>): Promise<Item> {
  const ready = scope.place?.isChosen ? await within(pulling, 0) : undefined;
  return ready ?? waitIn(scope, 'work', () => pulling);
}
