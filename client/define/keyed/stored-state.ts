/** Reads and writes a key's state with its version. */

import type { CallPayload } from '../../../protocol/calls/index.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { CallRefusal, encodeValue, parseFrame, unpackValue } from '../../calls/index.ts';
import type { Agent } from '../../connection/index.ts';
import type { StateInit } from '../types.ts';
import { fromText, toText, writeText } from './texts.ts';

/** The first entry of `types` in a stored state with a version. Release 0.13.0 expects it there. */
const versionGuard = [['a state with a version needs ampmesh 0.7.0'], 'date'];

export class NewerState extends CallRefusal {}

const isObject = (value: unknown) => Object.prototype.toString.call(value) === '[object Object]';

/** Returns the payload of a stored state, and its version. */
export function parseState(text: string): CallPayload & { readonly version: number } {
  const { value, types, version = 1 } = parseFrame(text) as CallPayload & { version?: number };
  return { version, value, types: version > 1 ? types?.slice(1) : types };
}

/** @throws NewerState if later code has stored it, and whatever `migrate` throws */
export async function readState(
  agent: Agent,
  init: StateInit<unknown>,
  text: string | undefined,
): Promise<object> {
  const { name, initial = {}, version = 1, migrate } = init;
  const { value: defaults } = await fromText(agent, await toText(`The state ${name}`, initial));
  if (text === undefined) return defaults as object;

  const stored = parseState(text);
  const mismatch = `the state ${name} of this key has version ${stored.version}, and its code has version ${version}`;
  if (stored.version > version) throw new NewerState('invalid', mismatch);

  let value = await unpackValue(stored, agent.calls.blobs, agent.did);
  if (stored.version < version) {
    if (migrate === undefined) throw new CallRefusal('invalid', `${mismatch} without \`migrate\``);
    value = await migrate(value as Record<string, unknown>, stored.version);
    if (!isObject(value)) throw new Error('`migrate` must return the state as an object');
  }

  // Stored fields that this code does not know stay in the state, so a rollback loses nothing.
  return { ...fieldsOf(defaults), ...fieldsOf(value) };
}

/** Returns `undefined` for a state that was deleted. */
export async function writeState(
  { name, version = 1 }: StateInit<unknown>,
  state: unknown,
): Promise<string | undefined> {
  if (state === undefined) return undefined;
  if (!isObject(state)) throw new Error('the state must be an object, or `undefined` to delete it');

  const what = `The state ${name}`;
  if (version === 1) return toText(what, state);

  const { value, types = [] } = await encodeValue(what, state);
  return writeText(what, { version, value, types: [versionGuard, ...types] });
}
