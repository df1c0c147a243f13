/** Each person's daily budget of requests to one folder. The counts are in the owner's store. */
import { Gate, type Identity } from '../../../protocol/privacy/index.ts';
import type { AgentSeat } from '../../host/agent-kind.ts';

export function openDailyBudget(
  { agent, store }: Pick<AgentSeat, 'agent' | 'store'>,
  daily: number | undefined,
) {
  const gate = new Gate({
    load: () => JSON.parse(store.load('daily-usage', 'folder') ?? 'null') ?? undefined,
    save: (usage) => store.save('daily-usage', 'folder', JSON.stringify(usage)),
  });
  return (requester: Identity) =>
    gate.pass(requester, { kind: 'folder', name: agent.name, did: agent.did, daily }, Date.now());
}
