/**
 * The caller's side of a call with a key: a task in the queue of the skill's state. The queue runs a key's tasks one at
 * a time, and commits the state with the result.
 */

import { utf8Length } from '../../protocol/bytes.ts';
import type { CallPayload, KeyedHead, KeyedReply } from '../../protocol/calls/index.ts';
import { environmentOf, qualify } from '../../protocol/environment.ts';
import { AmpError } from '../../protocol/errors.ts';
import { limits } from '../../protocol/limits.ts';
import { queueLimits, stateQueuePrefix } from '../../protocol/queue/requests.ts';
import { type CallRequest, encodeValue, failureOf, parseFrame, unpackValue } from '../calls/index.ts';
import { type Agent, makeId, waitFor } from '../connection/index.ts';
import { isPassing, type Queue } from '../queue/index.ts';
import { fail } from './options.ts';
import type { CallInit, SkillInit } from './types.ts';

const queues = new WeakMap<Agent, Map<string, Queue<string, string>>>();

/** The payload of a call as JSON text, which a queue stores unchanged. @throws AmpError AMP-1005, AMP-1002 */
export async function toText(what: string, given: unknown, head: object = {}): Promise<string> {
  const { value, types } = await encodeValue(what, given);
  const text = JSON.stringify({ ...head, value, types });
  if (text.length <= limits.longBytesMax) return text;
  throw new AmpError('AMP-1002', `${what} has more than ${limits.longBytesMax} characters as JSON.`);
}

export async function fromText<Head>(agent: Agent, text: string): Promise<Head & { value: unknown }> {
  const payload = parseFrame(text) as Head & CallPayload;
  const { value, types } = payload;
  return { ...payload, value: await unpackValue({ value, types }, agent.calls.blobs, agent.did) };
}

/** @param held the keys whose handlers wait for this call. @throws AmpError AMP-1502 */
export function checkKey({ name, state }: SkillInit, init: CallInit, held: readonly string[]): string {
  const { key = '' } = init;
  if (state === undefined) fail(`The skill ${name} takes no \`key\`, because it declares no \`state\`.`);
  if (key === '' || !key.isWellFormed() || utf8Length(key) > queueLimits.stateKeyBytesMax)
    fail(
      `The skill ${name} has state, so give \`key\`: a text of 1 to ${queueLimits.stateKeyBytesMax} bytes.`,
    );
  if ('to' in init) fail('A call with `key` goes to any replica, so it takes no `to`.');
  if (held.includes(`${state.name}/${key}`))
    fail(`${name} would wait for ever: a handler that waits for this call holds the key "${key}".`);
  return key;
}

export async function callByKey(
  { agent, hint }: { readonly agent: Agent; readonly hint: (line: string) => void },
  target: { readonly state: string; readonly key: string; readonly held: readonly string[] },
  request: CallRequest,
): Promise<{ readonly name: string; readonly value: unknown }> {
  const { skill, chooser, credential, traceparent, signal, timeoutMs } = request;
  const { state, key, held } = target;
  const head: KeyedHead = { skill, chooser, credential, traceparent, held, name: agent.name };
  const text = await toText(`The input of ${skill}`, request.value, head);
  const own = queues.get(agent) ?? new Map<string, Queue<string, string>>();
  // One handle batches the requests of all calls. It repeats an `add` for a minute, and keepers know its id for longer.
  const queue =
    own.get(state) ??
    agent.queue<string, string>(`${stateQueuePrefix}${qualify('state', state, environmentOf(agent.name))}`, {
      onWarning: hint,
    });
  queues.set(agent, own.set(state, queue));
  const [id, left] = [makeId(), new AbortController()];
  const added = queue.add(text, { id, key, deadlineMs: Math.ceil(timeoutMs) });
  let isStored = false;

  async function awaitResult(): Promise<string> {
    await added;
    isStored = true;
    for (;;)
      try {
        return await queue.result(id, { signal: left.signal });
      } catch (error) {
        if (!isPassing(error)) throw error;
      }
  }

  function explain(error: unknown): unknown {
    if (!(error instanceof AmpError) || error === signal?.reason) return error;
    if (error.code === 'AMP-2003' && !/deadline/.test(String(error.facts.reason)))
      return failureOf('The replicas', skill, { kind: 'unknown', message: error.what });
    if (error.code === 'AMP-2003') return explainDelay();
    const isRefused = !isStored && ['AMP-1005', 'AMP-1212', 'AMP-2005'].includes(error.code);
    const todo =
      error.code === 'AMP-1005' ? 'Calls with a key need nodes of release 0.6.0 or later.' : undefined;
    return new AmpError(
      error.code,
      error.what,
      { outcome: isRefused ? 'not-started' : 'unknown' },
      error,
      todo,
    );
  }

  function explainDelay(): AmpError {
    const what = `${skill} did not finish for the key "${key}" within ${timeoutMs} ms.`;
    const todo = isStored
      ? 'Check that an agent with this skill runs, or raise `timeoutMs`.'
      : 'The keepers did not confirm the call: see "ampmesh queue keepers".';
    return new AmpError('AMP-1505', what, { outcome: 'unknown', kind: 'deadline' }, undefined, todo);
  }

  const onTimeout = (): never => {
    throw explainDelay();
  };
  const result = await waitFor<string>({ signal, timeoutMs, onTimeout }, (resolve, reject) => {
    awaitResult().then(resolve, (error) => reject(explain(error)));
    return [() => left.abort()];
  }).catch((error: unknown) => {
    // If the cancellation fails, the call has either finished, or its deadline ends it.
    void Promise.allSettled([added.then(() => queue.cancel(id))]);
    throw error;
  });
  const reply = await fromText<KeyedReply>(agent, result);
  if (reply.error !== undefined) throw failureOf(reply.name, skill, reply.error, reply.value);
  return reply;
}
