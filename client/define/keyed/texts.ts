/** The texts in which state queues store inputs, outputs, steps and states, and the ids that are derived from them. */
import { toHex, utf8 } from '../../../protocol/bytes.ts';
import type { CallPayload } from '../../../protocol/calls/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { environmentOf, qualify } from '../../../protocol/identity/environment.ts';
import { limits } from '../../../protocol/limits.ts';
import { stateQueuePrefix } from '../../../protocol/queue/requests.ts';
import { encodeValue, parseFrame, unpackValue } from '../../calls/index.ts';
import { type Agent, sha256 } from '../../connection/index.ts';

export function queueOfState(agent: Agent, state: string): string {
  return `${stateQueuePrefix}${qualify('state', state, environmentOf(agent.name))}`;
}

/** The payload of a call as JSON text, which a queue stores unchanged. @throws AmpError AMP-1005, AMP-1002 */
export async function toText(what: string, given: unknown, head: object = {}): Promise<string> {
  const { value, types } = await encodeValue(what, given);
  return writeText(what, { ...head, value, types });
}

export function writeText(what: string, payload: object): string {
  const text = JSON.stringify(payload);
  if (text.length <= limits.longBytesMax) return text;
  throw new AmpError('AMP-1002', `${what} has more than ${limits.longBytesMax} characters as JSON.`);
}

export async function fromText<Head>(agent: Agent, text: string): Promise<Head & { value: unknown }> {
  const payload = parseFrame(text) as Head & CallPayload;
  const { value, types } = payload;
  return { ...payload, value: await unpackValue({ value, types }, agent.calls.blobs, agent.did) };
}

/** A hash of the parts, in the form of the other ids of tasks. `python/ampmesh/define/keyed/texts.py` derives the same. */
export function deriveId(...parts: readonly (string | number)[]): string {
  const hex = toHex(sha256(utf8(JSON.stringify(parts))).subarray(0, 15));
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-7${hex.slice(12, 15)}-8${hex.slice(15, 18)}-${hex.slice(18)}`;
}
