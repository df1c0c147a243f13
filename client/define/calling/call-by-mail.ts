/**
 * A call as an `award` and its `result`: for `durable: true`, for nodes with gates, and for agents on the raw protocol. A value that a
 * message cannot hold exactly travels as JSON text, which only the libraries read.
 */
import type { Did, MessageId } from '../../../protocol/brand.ts';
import { type CallError, type CallPayload, callMark, type MoveScope } from '../../../protocol/calls/index.ts';
import { AmpError, isCodeNamed } from '../../../protocol/errors.ts';
import { checkJson, type JsonObject } from '../../../protocol/json.ts';
import {
  type CallRequest,
  encodeValue,
  failureOf,
  packValue,
  parseFrame,
  readRefusal,
  startSpan,
  stateConsent,
  unpackValue,
} from '../../calls/index.ts';
import type { Agent, TeamContent } from '../../connection/index.ts';
import { sendAward } from '../../work/index.ts';

/** The largest inline value. As text with escapes, such a value stays below the 64 KiB of a message's string. */
const inlineBytesMax = 24 * 1024;

/** @param readsText the receiver knows `callMark`. Without that, a value beyond JSON is an error that names its field. */
export async function toContent(
  agent: Agent,
  what: string,
  value: unknown,
  readsText: boolean,
  error?: CallError,
): Promise<TeamContent> {
  const encoded = await encodeValue(what, value);
  const firstTypedField = encoded.types?.find(([, typeName]) => readsText || typeName !== 'date');
  const [path, type] = firstTypedField ?? [];
  if (path !== undefined && !readsText) {
    const text = `${what} is invalid: ${path.join('.')}: only a call to an agent with typed skills can carry the type ${type}.`;
    throw new AmpError('AMP-1005', text, { path: path.join('.') });
  }
  const json = JSON.stringify(encoded.value ?? null);
  const plain = JSON.parse(json) as JsonObject;
  const isPlain =
    path === undefined &&
    error === undefined &&
    // Canonical JSON writes a large float as an integer, and -0 as 0.
    JSON.stringify(plain) === json &&
    plain !== null &&
    !Array.isArray(plain) &&
    !Object.hasOwn(Object(plain), callMark);
  const fitsInline = () => isPlain && checkJson({ plain }).ok && encoded.charCount < inlineBytesMax;
  if (!readsText || fitsInline()) return plain;
  return {
    [callMark]: JSON.stringify({ ...(await packValue(encoded, agent.calls.blobs, inlineBytesMax)), error }),
  };
}

export async function fromContent(
  agent: Agent,
  content: TeamContent,
  from: Did,
): Promise<{ value: unknown; error?: CallError | undefined }> {
  const text = typeof content === 'string' ? undefined : content[callMark];
  if (typeof text !== 'string') return { value: content };
  const payload = parseFrame(text) as CallPayload & { error?: CallError };
  return { value: await unpackValue(payload, agent.calls.blobs, from), error: payload.error };
}

export interface MailWorker {
  readonly did: Did;
  readonly name: string;
  readonly readsText: boolean;
}

interface MailRequest extends CallRequest {
  /** Called if the worker may have begun the task twice. */
  readonly onResumed?: () => void;
  /** For a part: the call for bids that the worker has answered, and the time for which it may be silent. */
  readonly bid?: string | undefined;
  readonly leaseMs?: number | undefined;
}

/** @param label names the skill to the worker */
export async function callByMail(
  agent: Agent,
  worker: MailWorker,
  label: string,
  request: MailRequest,
  scope?: MoveScope,
): Promise<unknown> {
  const { skill, timeoutMs: deadlineMs, signal, checked, chooser, credential, traceId } = request;
  const trace = request.traceparent ?? (traceId && startSpan(undefined, traceId).trace);
  const terms = stateConsent(request);
  // An answer by mail cannot say whether it is private, so withdraw the consent to show texts.
  request.consent?.withdraw();
  const { award, coalition } = request.part ?? {};
  // A journal step must not move to another replica, because a repetition must find the worker's stored
  // answer.
  const moveScope = request.step === undefined ? scope : undefined;
  const content = await toContent(agent, `The input of ${skill}`, request.value, worker.readsText);
  const result = await sendAward(agent, worker.did, content, {
    skill: label,
    deadlineMs,
    moveScope,
    onResumed: request.onResumed,
    ...(signal && { signal }),
    ...(request.step && { task: request.step.id as MessageId, isRepeatable: true }),
    ...(award && { task: award.task, fencing: award.fencing }),
    callFacts: { checked, chooser, credential, trace, coalition, bid: request.bid },
    leaseMs: request.leaseMs,
    terms,
  }).catch((error: unknown) => {
    throw asCallError(error, worker);
  });
  if (result.isOverBudget) throw new AmpError('AMP-1407', `${worker.name} ran out of budget.`);
  const { value, error } = await fromContent(agent, result.content, worker.did);
  if (error !== undefined) throw failureOf(worker.name, skill, error, value);
  return value;
}

/** Gives the error of a task the worker's name and the `outcome` of a call. */
export function asCallError(error: unknown, worker: MailWorker): unknown {
  if (!(error instanceof AmpError)) return error;

  const { code, facts, what } = error;
  const isSlow = isCodeNamed(code, 'timed-out') && facts.machine === undefined;
  const todo = isSlow ? 'Raise `timeoutMs` if the skill needs longer.' : undefined;
  let outcome: 'failed' | 'not-started' | 'unknown' = 'unknown';
  if (facts.type === 'failure') outcome = 'failed';
  else if (facts.type === 'decline') outcome = 'not-started';

  return new AmpError(code, what.replace(worker.did, worker.name), { ...facts, outcome }, error, todo);
}

/** A search names one instance of a deployed or autoscaled agent, which may pass the task to an idle one. */
export async function callAnyInstance(
  agent: Agent,
  worker: MailWorker,
  label: string,
  request: MailRequest,
): Promise<unknown> {
  const endsAt = Date.now() + request.timeoutMs;

  try {
    return await callByMail(agent, worker, label, request, 'instances');
  } catch (error) {
    const movedTo = readRefusal(error)?.to;
    const other = movedTo && (await findOtherInstance(agent, worker.did, movedTo));
    if (other === undefined) throw error;

    const timeoutMs = Math.max(1, endsAt - Date.now());
    return callByMail(agent, { ...worker, did: other.did, name: other.name }, label, {
      ...request,
      timeoutMs,
    });
  }
}

/** The worker only suggests, so the requester checks that both have the same identity. */
async function findOtherInstance(agent: Agent, worker: Did, suggested: Did) {
  const listed = await agent.listAgents([worker, suggested]);
  const identity = listed.find(({ did }) => did === worker)?.identity;
  return (
    identity &&
    listed.find((attachedAgent) => attachedAgent.did === suggested && attachedAgent.identity === identity)
  );
}
