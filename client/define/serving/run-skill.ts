/** Runs one skill for one request, however that arrived: checks the caller and the input, waits for a place, and checks the output. */

import type { Did } from '../../../protocol/brand.ts';
import { amountMax, mapAmount } from '../../../protocol/budget/amount.ts';
import {
  causeOf,
  markCause,
  markOrigin,
  originOf,
  outliveAccount,
  toScopeTerms,
} from '../../../protocol/calls/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { oneLine } from '../../../protocol/models/fence.ts';

import { credentialSchema, decide, type Identity } from '../../../protocol/privacy/index.ts';
import {
  acceptConsent,
  CallRefusal,
  type IncomingCall,
  Limiter,
  type Place,
  ReportedError,
  startSpan,
  type TextConsent,
  traceIdOf,
} from '../../calls/index.ts';
import { identify } from '../../connection/index.ts';
import { maskSecrets } from '../../mask-secrets.ts';
import type { Work } from '../../patterns/index.ts';
import { askApproval } from '../../request/index.ts';
import { endScope } from '../../scope/index.ts';
import { reportUnknown } from '../../thinking/index.ts';
import type { OpenWork } from '../../work-tracker.ts';
import { enterRequest } from '../agent/bind-self.ts';
import { openScope, runToEnd, type Scope } from '../handlers/handler-scope.ts';
import { type Journal, Suspension } from '../journal/journal.ts';
import { askAtNode, askDurably, describeDenial, needsApproval } from '../journal/waits.ts';
import { beginRequest, requireUser, showPartials } from '../request/serve-request.ts';
import { isIdempotent, llmRuleOf } from '../skills/define-skill.ts';
import { adapt, parse, toJsonSchema } from '../skills/schema.ts';
import { showOutput } from '../skills/show-output.ts';
import { findCallerSpan, hasSdk, openHandlerSpan } from '../tracing/index.ts';
import type { Self, SkillHandler, SkillInit, SkillWork } from '../types.ts';
import { openSkillOverflow } from './skill-overflow.ts';
import { WaitingInputs } from './waiting-inputs.ts';

export interface SkillRequest extends Omit<IncomingCall, 'id' | 'skill'> {
  /** The fields of the handler's `work` that depend on how the request arrived. */
  readonly work: Work;
  /** For a call with a key: the keys that are held, and its place at the queue's worker. */
  readonly keyed?: Pick<Scope, 'held'> &
    Pick<Place, 'freeDuring'> & {
      readonly journal: Journal;
      readonly keepsAccount: boolean;
      /** A durable run waits for it. */
      readonly isAwaited: boolean;
      /** Called when the handler has its place. */
      readonly onBegin: (() => void) | undefined;
      /** Gets each item of a live stream. */
      readonly onItem: ((item: unknown) => Promise<void>) | undefined;
    };
  /**
   * The `trace` of a task's message. The task can borrow a place under this trace, but the handler does not
   * continue the trace.
   */
  readonly messageTrace?: string | undefined;
  /** The request arrived as a call, which its caller can repeat on another replica. */
  readonly isCall?: boolean;
  /** For a part: returns the place that is held for the part. */
  readonly takePlace?: () => Place | undefined;
  /** Awaited on the place, before the handler starts. */
  readonly prepare?: () => Promise<void> | undefined;
  /** Tells the caller that the request waits for a person. */
  readonly onWaiting?: ((notice: string) => void) | undefined;
}

export interface SkillRunnerInit {
  /** Returns the `self` for a handler. */
  readonly selfIn: (scope: Scope) => Self;
  readonly hint: (line: string) => void;
  readonly isOnTrial?: (() => boolean) | undefined;
  /** Reserves memory for an input, and returns the function that releases it. @throws CallRefusal */
  readonly reserve?: ((input: unknown) => Promise<() => void>) | undefined;
}

const defaults = { concurrency: 16, queue: 4_096 };
/** For a caller that takes a stream as one list. */
const collectedMax = 100_000;
const storedQuestionLengthMax = 48 * 1024;
/** A borrower that stands still for so long may wait for a third agent that calls this one. */
const stalledMs = 5_000;

export type SkillRunner = ReturnType<typeof createSkillRunner>;

export function createSkillRunner(
  { skill, handler }: SkillHandler,
  self: Self,
  { selfIn, hint, isOnTrial, reserve }: SkillRunnerInit,
  shared?: Limiter,
) {
  const { agent } = self;
  const {
    concurrency = shared?.describe().placeCount ?? defaults.concurrency,
    queue: queueMax = defaults.queue,
  } = skill;
  const isChosen = skill.concurrency !== undefined || shared !== undefined;
  const limiter =
    (skill.concurrency === undefined && shared) || openPlaces(skill.name, concurrency, isChosen, hint);
  const overflow = openSkillOverflow(self, skill, limiter, queueMax);
  const waiting = new WaitingInputs();
  if (skill.state !== undefined) agent.work.noteState(skill.name, skill.state, false);

  async function authorize({
    from,
    credential,
    keyed,
  }: Pick<SkillRequest, 'from' | 'credential' | 'keyed'>): Promise<Identity> {
    const lookUp = () =>
      identify(agent, [{ agent: from, credential: credentialSchema.safeParse(credential).data }]);
    // A call may wait for longer than its caller's credential lasts.
    const [caller] = await (keyed?.journal.remember('the caller', lookUp) ?? lookUp());
    if (!mayUse(skill, caller!)) throw new CallRefusal('denied', 'the caller is not in its audience');
    return caller!;
  }

  /** The owner of a personal machine approves only its skills, and nobody else does. */
  async function mayCallerAsk(from: Did): Promise<boolean> {
    const both = await identify(agent, [{ agent: from }, { agent: agent.did }]);
    return both.every(
      ({ node, machineOwner }) =>
        node !== undefined && (machineOwner === undefined || both[0]!.node === both[1]!.node),
    );
  }

  async function awaitApproval(
    { name, from, value, signal, onWaiting, keyed, step, terms }: SkillRequest,
    person = `…${from.slice(-8)}`,
  ) {
    const shown = showOutput(value);
    const asked = {
      question:
        `May an LLM (${oneLine(name, 64)}, ${person}) call ${self.name}/${skill.name} with ${oneLine(shown, 200)}?`.toWellFormed(),
      opinions: { action: skill.name, arguments: shown, askedBy: from },
      ...(skill.approvers && { approvers: skill.approvers }),
    };
    // The person must see all of the input, and a suspended call stores only so much.
    const maySuspend = JSON.stringify(asked).length <= storedQuestionLengthMax;

    // A caller could only claim that one of the approvers has agreed.
    if (maySuspend && !skill.approvers && step?.approval !== undefined && (await mayCallerAsk(from))) {
      if (step.approval === 'given') return;
      throw new ReportedError(needsApproval, 'a person must approve it', asked);
    }

    const { listener } = terms.origin ?? {};
    const asksRequester =
      listener?.takesApprovals === true && !keyed && !skill.approvers && (await mayCallerAsk(listener.did));
    const askHere = (own: AbortSignal) => askAtNode(agent, asked, own);

    const { origin } = new URL(agent.blobs.address('').url);
    hint(
      `An LLM's call of ${self.name}/${skill.name} waits for a person: ampmesh approvals --node ${origin}. To run it without one, mark the skill \`readOnly: true\` or \`llm: 'allow'\`.`,
    );
    if (!asksRequester) {
      onWaiting?.(`${skill.name} waits for a person: "ampmesh approvals" on the machine that runs it`);
    }

    const ask = () => {
      if (keyed && maySuspend) return askDurably(keyed.journal, undefined, asked, { subject: skill.name });
      if (!asksRequester) return askHere(signal);

      const text = `May an LLM call ${skill.name} with ${shown}?`;
      return askApproval(agent, { listener, text, signal }, askHere);
    };
    const answer = await ask().catch((error: unknown) => {
      throw error instanceof AmpError
        ? new CallRefusal('denied', `no person could be asked: ${error.what}`)
        : error;
    });
    // A denial is reported as an error, because a refusal would send the call on to the next replica.
    if (answer.verdict !== 'approve') throw new ReportedError('Denied', describeDenial(answer), undefined);
  }

  async function readInput({
    value,
    checked = false,
    emit,
  }: Pick<SkillRequest, 'value' | 'checked' | 'emit'>): Promise<unknown> {
    if (emit !== undefined && skill.stream !== true) {
      throw new CallRefusal('invalid', 'its version of the skill is no stream');
    }
    const text =
      skill.input === undefined && typeof value !== 'string' && !checked ? JSON.stringify(value) : value;
    return parse(
      `The input of ${skill.name}`,
      skill.input,
      adapt(toJsonSchema(skill.input), text, checked),
    ).catch((error: unknown) => {
      if (!(error instanceof AmpError)) throw error;
      // A caller that has checked the input has another version of the skill.
      if (checked) agent.work.countRefusedInput(skill.name);
      throw new CallRefusal('invalid', error.what);
    });
  }

  async function produce(
    input: unknown,
    own: Self,
    work: SkillWork,
    { emit, signal, keyed }: SkillRequest,
  ): Promise<unknown> {
    const made = await handler(input as never, own, work);
    const isStream =
      typeof made === 'object' &&
      made !== null &&
      (Symbol.asyncIterator in made ||
        ('next' in made && typeof made.next === 'function') ||
        Array.isArray(made));
    if (isStream !== (skill.stream ?? false) && !Array.isArray(made)) {
      throw new Error(
        skill.stream
          ? 'the handler of a stream must yield its items'
          : 'its handler yields, so the skill needs `stream: true`',
      );
    }
    const check = (output: unknown) =>
      parse(`The output of ${skill.name}`, skill.output, output).then(() => output);
    if (skill.stream !== true) return check(made);
    const items: unknown[] = [];
    for await (const item of made as AsyncIterable<unknown>) {
      signal.throwIfAborted();
      await check(item);
      if (keyed?.onItem !== undefined) await keyed.onItem(item);
      if (emit !== undefined) {
        await emit(item);
        continue;
      }
      items.push(item);
      if (items.length > collectedMax) {
        throw new Error(`it yields more than ${collectedMax} items, which needs a streaming call`);
      }
    }
    return emit === undefined ? items : undefined;
  }

  /** The texts of a skill with an audience are private. */
  function takeConsent({ consent: ofCall, terms }: SkillRequest) {
    const consent = ofCall ?? (terms.consent ? acceptConsent(agent.nodeFeatures) : undefined);
    if (skill.audience !== undefined) consent?.withdraw();
    return consent?.watch();
  }

  function openSpan(request: SkillRequest, consent: TextConsent | undefined, arrivedAt: number) {
    const attributes = { 'ampmesh.queued_ms': Date.now() - arrivedAt };
    const init = { parent: findCallerSpan(request), consent, signal: request.signal };
    return openHandlerSpan(self.name, { name: skill.name, input: request.value, attributes }, init);
  }

  const pauseDuring = skill.stream ? limiter.trackPauses() : undefined;

  /** `onError` runs before the place is free, so that a broken replica asks for no further work. */
  async function run(
    request: SkillRequest,
    open: OpenWork,
    onError: (error: unknown) => void,
  ): Promise<unknown> {
    const { from: did, name, signal, deadlineAt, trace: traceparent, keyed } = request;
    const { origin, account: given, tracestate } = request.terms;
    const consent = takeConsent(request);
    const arrivedAt = hasSdk() ? Date.now() : undefined;
    const account = keyed && !keyed.keepsAccount ? outliveAccount(given, keyed.isAwaited) : given;
    if (skill.state !== undefined && keyed === undefined) {
      throw new CallRefusal('invalid', `it has the state ${skill.state.name}, so the call needs a \`key\``);
    }
    const whileWaiting: Place['freeDuring'] = keyed?.freeDuring ?? ((wait) => wait());
    const unlessSuspended = <Value>(work: Promise<Value>) => keyed?.journal.unlessSuspended(work) ?? work;
    const isLlm = request.chooser === 'llm';
    if (isLlm && llmRuleOf(skill) === 'hide') throw new CallRefusal('denied', 'the skill is not for LLMs');
    const { person, groups = [] } = skill.audience === undefined ? {} : await authorize(request);
    const user = skill.usersFrom && (await requireUser(agent, origin, skill.usersFrom, keyed?.journal));
    const needsPerson = isLlm && llmRuleOf(skill) === 'approve';
    // A large input waits at its caller's node until the call has a place, unless a person must see it.
    if (needsPerson && request.fetchValue) await fetchInput(request);
    let input = request.fetchValue ? undefined : await readInput(request);
    if (needsPerson) await unlessSuspended(whileWaiting(() => awaitApproval(request, person)));
    // A call that needed approval must not move, because the next replica would ask the person again.
    const moveScope = needsPerson ? undefined : request.moveScope;
    const awaitPlace = () => overflow.awaitPlace(request, moveScope);
    const place =
      request.takePlace?.() ??
      (await (limiter.isFull ? waiting.hold(did, request.value, awaitPlace) : awaitPlace()));
    try {
      if (request.fetchValue) input = await readInput(await fetchInput(request));
    } catch (error) {
      place.leave();
      throw error;
    }
    const freeDuring: Place['freeDuring'] = (wait) => whileWaiting(() => place.freeDuring(wait));
    const span = arrivedAt === undefined ? undefined : openSpan(request, consent, arrivedAt);
    // A task by mail may arrive without a trace. It then gets a new trace, which the listeners of its broadcasts need.
    const handlerTraceparent = span?.traceparent ?? traceparent ?? startSpan(undefined).trace;
    const lendDuring: Place['freeDuring'] = (wait) =>
      whileWaiting(() => place.lendDuring(wait, traceIdOf(handlerTraceparent)));
    const id = request.step?.id ?? request.work.id;
    const handlerRequest =
      origin && beginRequest(agent, origin, { name: self.name, workId: id, isKeyed: !!keyed });
    const scope = openScope({
      request: handlerRequest,
      consent,
      signal,
      deadlineAt,
      traceparent: handlerTraceparent,
      terms: toScopeTerms({ ...request.terms, account }),
      from: did,
      family: keyed?.journal,
      place: { freeDuring, lendDuring, isChosen, isOfBatch: request.isOfBatch },
      held: keyed?.held,
      approvers: skill.approvers,
      journal: keyed?.journal,
    });
    const work = Object.assign(request.work, {
      id,
      user,
      scope: <Value>(job: () => Value) => enterRequest(scope, job),
      caller: { did: did as Did, name, person, groups, isLlm },
      traceparent: span?.traceparent ?? traceparent,
      tracestate,
    });
    if (handlerRequest?.reporter) showPartials(work, handlerRequest.reporter);
    // The reader of a stream may wait for another skill that shares these places.
    const awaitReader: Place['freeDuring'] = (wait) =>
      pauseDuring!(() => (limiter === shared ? place.lendDuring(wait, did, stalledMs) : wait()));
    const emit = request.emit && ((item: unknown) => request.emit!(item, awaitReader));
    keyed?.onBegin?.();
    // A stream's handler is not watched, because a slow reader can make the stream miss its deadline.
    if (!skill.stream) open.noteHandler(scope.life);
    let isSuspended = false;
    let hasFailed = false;
    try {
      if (request.prepare) await request.prepare();
      signal.throwIfAborted();
      const act = () =>
        runToEnd(scope, () => produce(input, selfIn(scope), work, emit ? { ...request, emit } : request));
      return await unlessSuspended(span?.run(act) ?? act());
    } catch (error) {
      hasFailed = true;
      isSuspended = error instanceof Suspension;
      if (signal.aborted || isSuspended) throw error;

      const reported = toReported(skill, error);
      onError(reported);
      throw reported;
    } finally {
      // What a suspended handler still does stays bound to its journal, which lets no step begin.
      // The same holds for the other branches of a handler whose steps are about to be undone.
      const hasStepsToUndo = hasFailed && keyed?.journal.undoables.size;
      const isOver = !isSuspended && !keyed?.journal.init.isReplayOnly && !hasStepsToUndo;
      const leavesBranch = isOver && endScope(scope, hasFailed);
      if (isSuspended) span?.set({ 'ampmesh.suspended': true });
      span?.end();
      place.leave();
      if (leavesBranch) await reportUnknown(agent, scope);

      const end = hasFailed ? { error: `${skill.name} has failed.` } : {};
      if (handlerRequest?.reporter) {
        await handlerRequest.reporter.close(hasFailed && keyed?.journal.willResume ? undefined : end);
      }
    }
  }

  async function runTracked(request: SkillRequest): Promise<unknown> {
    request.signal.throwIfAborted();
    const open = agent.work.begin('skill', skill.name, {
      signal: request.signal,
      deadlineAt: request.deadlineAt - (request.part?.overtimeMs ?? 0),
    });

    let release: (() => void) | undefined;
    try {
      if (reserve !== undefined) release = await reserve((await fetchInput(request)).value);
      return await run(request, open, (error) => isFailure(error, skill) && open.fail(error));
    } catch (error) {
      if (error instanceof CallRefusal || originOf(error) === 'budget') open.drop();
      if (!isFailure(error, skill)) throw error;
      open.fail(error);

      // The caller repeats such a call on another replica.
      const mayRepeat = request.isCall && isOnTrial?.() && isIdempotent(skill);
      throw mayRepeat ? new CallRefusal('unknown', `its version on trial failed: ${error}`) : error;
    } finally {
      release?.();
      open.done();
    }
  }

  return {
    skill,
    limiter,
    overflow,
    concurrency,
    queueMax,
    pool: limiter === shared ? '' : skill.name,
    needsSpace: skill.space ?? (handler.length > 2 && /\bspace\b/.test(String(handler))),
    authorize,
    readInput,
    run: runTracked,
  };
}

/** Puts a large input into its request. */
async function fetchInput(request: SkillRequest): Promise<SkillRequest> {
  if (request.fetchValue === undefined) return request;

  const value = await request.fetchValue();
  Object.assign(request.work, { content: value });
  return Object.assign(request, { value, fetchValue: undefined });
}

/** @param owner the skill or the agent that has the places */
export function openPlaces(owner: string, count: number, isChosen: boolean, hint: (line: string) => void) {
  const warning = `A handler of ${owner} exceeds its \`concurrency\`, because all others are cancelled and stand still. If they wait for a lock that it holds, remove \`concurrency\` or the lock.`;
  return new Limiter(count, Infinity, { onlyAdmits: !isChosen, onExceeded: () => hint(warning) });
}

/** Whether an error is the agent's fault. A refusal, a caller's spent budget, a person's denial and a declared error are not. */
export function isFailure(error: unknown, { errors = [] }: SkillInit): boolean {
  if (originOf(error) === 'budget') return false;
  if (error instanceof ReportedError) {
    return (
      error.name !== 'Denied' &&
      error.name !== needsApproval &&
      !errors.some(({ name }) => name === error.name)
    );
  }
  return !(error instanceof CallRefusal);
}

export const mayUse = (skill: SkillInit, caller: Identity) =>
  decide(caller, 'use', { kind: 'skill', name: skill.name, audience: skill.audience }).isAllowed;

/** Only a declared class shows all its fields. Errors of libraries can hold secrets, such as the headers of a request. */
function toReported({ errors = [] }: SkillInit, error: unknown): Error {
  const declared = errors.find((errorClass) => error instanceof errorClass);
  const { name: _name, message: _message, cause: _cause, stack: _stack, ...fields } = fieldsOf(error);
  const message = maskSecrets(
    error instanceof AmpError ? error.what : String(fieldsOf(error).message ?? error),
  );
  if (declared !== undefined) {
    return markCause(new ReportedError(declared.name, message, fields), causeOf(error));
  }
  const { name = 'Error', constructor: own } = fieldsOf(error);
  const className = name === 'Error' && error instanceof Error ? own.name : String(name);
  const reported = Object.assign(new ReportedError(className, message, fields.data), { cause: error });
  return markOrigin(reported, originOf(error));
}

/** A call has no budget, files or earlier attempts, and reports nothing but its items. */
export const workDefaults = {
  attachments: [],
  fencing: 1,
  isResumed: false,
  revise: undefined,
  space: undefined,
  progress: () => undefined,
  partial: () => undefined,
  note: () => undefined,
  left: () => mapAmount(() => amountMax),
  spend: () => undefined,
  keep: () => undefined,
};
