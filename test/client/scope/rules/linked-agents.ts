/** Agents that deliver their reports to each other at once, without a node. */

import { type Agent, sha256 } from '../../../../client/connection/index.ts';
import { sendReport } from '../../../../client/thinking/send-report.ts';
import type { Did } from '../../../../protocol/brand.ts';
import { utf8 } from '../../../../protocol/bytes.ts';
import type { AccountAddress } from '../../../../protocol/calls/index.ts';
import { encodeDid } from '../../../../protocol/identity/did.ts';

type Handler = (call: object) => unknown;

export const didOf = (name: string): Did => encodeDid(sha256(utf8(name)));

export function linkAgents() {
  const handlers = new Map<Did, Handler>();

  function join(name: string): Agent {
    const did = didOf(name);
    const calls = {
      serve: (_skill: string, handler: Handler) => handlers.set(did, handler),
      async call(request: object, route: { replicas(): [{ did: Did }] }) {
        const handler = handlers.get(route.replicas()[0].did);
        if (handler === undefined) throw new Error('it is offline');
        return handler(request);
      },
    };
    return {
      did,
      name,
      calls,
      on: () => undefined,
      tellNode: () => undefined,
      send: async () => undefined,
    } as unknown as Agent;
  }

  const worker = join('worker');
  let thoughtCount = 0;

  /** Makes LLM calls of 10 tokens and a cost of 2, if they are admitted. Returns the account's answers. */
  async function think({ address }: { address: AccountAddress }, count = 1): Promise<string[]> {
    const answers: string[] = [];
    while (answers.length < count) {
      const head = { thought: `t${thoughtCount++}`, name: 'worker', isLimited: address.isLimited };
      const answer = await sendReport(worker, address, { ...head, step: 'ask' });
      const calls = Number(answer === 'open' || answer === 'late');
      const spent = { calls, tokens: 10 * calls, cost: 2 * calls };
      await sendReport(worker, address, { ...head, step: 'end', spent });
      answers.push(String(answer));
    }
    return answers;
  }

  const lose = ({ did }: Agent) => handlers.delete(did);
  return { boss: join('boss'), lead: join('lead'), worker, think, lose };
}
