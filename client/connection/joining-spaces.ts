/** The spaces that an agent is about to join. Its requests about such a space wait, instead of being refused. */

import { fieldsOf } from '../../protocol/fields-of.ts';

/** By agent and space. */
const joining = new Map<string, Promise<unknown>>();

export function holdRequests(agent: string, space: string, joined: Promise<unknown>): void {
  const key = `${agent} ${space}`;
  joining.set(
    key,
    Promise.allSettled([joined]).then(() => joining.delete(key)),
  );
}

export function whenJoined<Value>(
  agent: string,
  request: Readonly<Record<string, unknown>>,
  send: () => Promise<Value>,
): Promise<Value> {
  if (joining.size === 0) return send();
  return joining.get(`${agent} ${request.space ?? fieldsOf(request.filter).space}`)?.then(send) ?? send();
}
