/** The caller's side of skills: finds the replicas, passes the context on, and checks what comes back. */
import * as z from 'zod';
import { AmpError } from '../../protocol/errors.ts';
import type { CallRequest } from '../calls/index.ts';
import { type Agent, readRequesterIdentity } from '../connection/index.ts';
import { callByKey, checkKey } from './call-by-key.ts';
import { callByMail } from './call-by-mail.ts';
import { type CallContext, readContext } from './call-context.ts';
import { isIdempotent, tagOf } from './define-skill.ts';
import type { Directory, SkillReplica } from './directory.ts';
import { checkOptions, fail, milliseconds } from './options.ts';
import { adapt, findMismatch, parse, toJsonSchema } from './schema.ts';
import type { CallInit, SkillInit } from './types.ts';

export interface Caller {
  readonly agent: Agent;
  readonly directory: Directory;
  readonly signal: AbortSignal;
  readonly note: (line: string) => void;
  readonly hint: (line: string) => void;
  /** The call whose handler this is, where that cannot be found out otherwise. */
  readonly context?: CallContext | undefined;
}

export const timeoutMsDefault = 60_000;

const callShape = {
  to: z.unknown().optional(),
  key: z.string().optional(),
  timeoutMs: milliseconds.optional(),
  signal: z.custom((value) => 'aborted' in Object(value), 'expected an AbortSignal').optional(),
  durable: z.boolean().optional(),
  traceparent: z
    .string()
    .regex(/^00-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}$/, 'expected a W3C traceparent')
    .optional(),
};

type Extras = Pick<CallRequest, 'chooser' | 'onItem'>;

export async function callSkill(
  caller: Caller,
  skill: SkillInit | string,
  input: unknown,
  init?: CallInit,
  extras: Extras = {},
): Promise<unknown> {
  if (init !== undefined) checkOptions('call', init, callShape);
  if (typeof skill !== 'string' && !('handle' in Object(skill)))
    fail('`call` takes a skill from defineSkill, or a description.');
  if (typeof skill !== 'string' && (skill.stream ?? false) !== (extras.onItem !== undefined))
    fail(
      `The skill ${skill.name} ${skill.stream ? 'is a stream, so use `self.stream`' : 'is no stream, so use `self.call`'}.`,
    );
  if (typeof skill === 'string' && init?.key !== undefined)
    fail('A call with `key` takes a skill from defineSkill.');
  caller.signal.throwIfAborted();
  const context = readContext(caller.context);
  const { timeoutMs = timeoutMsDefault, signal, traceparent = context?.traceparent } = init ?? {};
  const request = {
    ...extras,
    skill: typeof skill === 'string' ? skill : skill.name,
    value: input,
    chooser: extras.chooser ?? caller.agent.calls.chooser,
    traceparent,
    timeoutMs: Math.min(timeoutMs, (context?.deadlineAt ?? Infinity) - Date.now()),
    signal: signal && context ? AbortSignal.any([signal, context.signal]) : (signal ?? context?.signal),
  };
  request.signal?.throwIfAborted();
  if (request.timeoutMs <= 0)
    throw new AmpError(
      'AMP-1505',
      `${request.skill} was not called, because the deadline of the running call has passed.`,
      { outcome: 'not-started' },
    );
  const send = () =>
    typeof skill === 'string'
      ? callByMeaning(caller, request, init ?? {})
      : callTyped(caller, skill, request, init ?? {}, context?.held);
  return context === undefined ? send() : context.place.freeDuring(send);
}

async function callTyped(
  caller: Caller,
  skill: SkillInit,
  request: CallRequest,
  init: CallInit,
  held: readonly string[] = [],
): Promise<unknown> {
  const key = (skill.state ?? init.key) === undefined ? undefined : checkKey(skill, init, held);
  await parse(`The input of ${skill.name}`, skill.input, request.value);
  let worker = '';
  const { onItem } = request;
  const typed = {
    ...request,
    checked: true,
    isIdempotent: isIdempotent(skill),
    onItem: onItem && (async (item: unknown) => onItem(await readOutput(skill, 'a stream', item))),
  };
  try {
    const onAnswered = ({ name }: { readonly name: string }) => {
      worker = name;
    };
    const output = await (key === undefined
      ? callReplicas(caller, skill, typed, init, onAnswered)
      : callKeyed(caller, skill, typed, { key, held }, onAnswered));
    if (typed.onItem === undefined) return await readOutput(skill, worker, output);
    // By mail, the items arrive as one list.
    if (!Array.isArray(output ?? []))
      throw new AmpError('AMP-1407', `The skill ${skill.name} of ${worker} is no stream.`);
    for (const item of (output ?? []) as unknown[]) await typed.onItem(item);
    return undefined;
  } catch (error) {
    const declared = error instanceof AmpError && skill.errors?.find(({ name }) => name === error.facts.name);
    if (!declared) throw error;
    const rebuilt = Object.setPrototypeOf(
      new Error(String(error.facts.reason), { cause: error }),
      declared.prototype,
    );
    for (const [key, value] of Object.entries({ ...Object(error.facts.data), name: declared.name }))
      Object.defineProperty(rebuilt, key, {
        value,
        enumerable: key !== 'name',
        writable: true,
        configurable: true,
      });
    throw rebuilt;
  }
}

/** The call waits for a replica until its deadline, because the only one may be moving to another machine. */
async function callKeyed(
  caller: Caller,
  skill: SkillInit,
  request: CallRequest,
  target: { readonly key: string; readonly held: readonly string[] },
  onAnswered: (worker: { readonly name: string }) => void,
): Promise<unknown> {
  const known = await caller.directory.known(skill);
  const isOpen = known.length > 0 && known.every(({ isRestricted }) => isRestricted === false);
  const credential = isOpen ? undefined : (await readRequesterIdentity(caller.agent))?.credential;
  caller.note(`→ call ${skill.name} for ${target.key}`);
  const reply = await callByKey(caller, { ...target, state: skill.state!.name }, { ...request, credential });
  onAnswered(reply);
  return reply.value;
}

async function callByMeaning(caller: Caller, request: CallRequest, init: CallInit): Promise<unknown> {
  const { agent, directory } = caller;
  const found = 'to' in init ? undefined : (await directory.byMeaning(request.skill, undefined, true))[0];
  if (found?.skill !== undefined) {
    const skill = { name: found.skill, description: found.description };
    const isGuess = request.skill !== skill.name;
    if (isGuess && (await directory.known(skill)).some(({ mustBeNamed }) => mustBeNamed))
      throw new AmpError(
        'AMP-1406',
        `The nearest skill, ${skill.name}, must be named.`,
        { outcome: 'not-started' },
        undefined,
        'Call it with its definition from defineSkill.',
      );
    return callReplicas(caller, skill, { ...request, skill: skill.name }, init, () => undefined);
  }
  const worker = found ?? (await directory.resolve(init.to!));
  return callByMail(agent, { ...worker, readsText: false }, request.skill, request);
}

async function callReplicas(
  caller: Caller,
  skill: SkillInit,
  given: CallRequest,
  init: CallInit,
  onAnswered: (replica: SkillReplica) => void,
) {
  const { agent, directory, hint, note } = caller;
  const findReplicas = (isRetry: boolean) =>
    'to' in init ? directory.namedReplica(skill, init.to!, isRetry) : directory.replicas(skill, isRetry);
  let first: readonly SkillReplica[] | undefined = await findReplicas(false);
  const isRestricted = first.some(({ isRestricted }) => isRestricted !== false);
  const request = isRestricted
    ? { ...given, credential: (await readRequesterIdentity(agent))?.credential }
    : given;
  const skip = (name: string, why: string) => hint(`${name} is skipped for ${skill.name}: ${why}.`);
  note(`→ call ${skill.name}`);
  return agent.calls.call(request, {
    waits: true,
    onAnswered,
    onSkipped: ({ name }, { kind, message }) => void (kind === 'invalid' && skip(name, message)),
    async replicas(isRetry) {
      const all = first ?? (await findReplicas(isRetry));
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
      return init.durable ? usable.map((one) => ({ ...one, needsMail: true })) : usable;
    },
    byMail(replica, timeoutMs) {
      // An earlier release refuses the fields that its version lacks.
      const value =
        replica.readsText || !request.checked ? request.value : adapt(replica.input, request.value, true);
      return callByMail(agent, replica, `[${tagOf(skill.name)}]`, { ...request, value, timeoutMs });
    },
  });
}

export function readOutput(skill: SkillInit, worker: string, output: unknown): Promise<unknown> {
  return parse(
    `The output of ${skill.name} from ${worker}`,
    skill.output,
    adapt(toJsonSchema(skill.output), output, true),
  );
}

export async function* streamSkill(
  caller: Caller,
  skill: SkillInit,
  input: unknown,
  init: CallInit = {},
  extras: Extras = {},
) {
  const left = new AbortController();
  const signal = init.signal ? AbortSignal.any([init.signal, left.signal]) : left.signal;
  let next = Promise.withResolvers<{ item: unknown; taken: () => void } | undefined>();
  const onItem = (item: unknown) =>
    new Promise<void>((taken) => {
      const offered = next;
      next = Promise.withResolvers();
      // The consumer may be busy when the call fails.
      next.promise.catch(() => undefined);
      offered.resolve({ item, taken });
    });
  let wanted = next.promise;
  callSkill(caller, skill, input, { ...init, signal }, { ...extras, onItem }).then(
    () => next.resolve(undefined),
    (error: unknown) => next.reject(error),
  );
  try {
    for (let offer = await wanted; offer !== undefined; offer = await wanted) {
      wanted = next.promise;
      yield offer.item;
      offer.taken();
    }
  } finally {
    left.abort(new Error('The stream was left.'));
  }
}
