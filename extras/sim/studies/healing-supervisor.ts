/** The baseline: one program with the same runbook, which runs all queries itself. Its other replicas stand by. */
import { type Agent, defineAgent, type Self } from 'ampmesh/client';
import type { Runbook } from '../../../examples/on-call/contracts.ts';
import { hasRows, readHealth } from '../../../examples/on-call/evidence.ts';

/** A standby judges silence as quickly as the agents do. */
const ping = { skill: 'ping', value: '', timeoutMs: 5_000, silenceMs: 2_000 };

/** It acts while none of the hosts `before` its own answers. */
export function defineSupervisor(runbook: Runbook, before: readonly Agent['did'][]) {
  function isInCharge({ agent }: Self): Promise<boolean> {
    const replies = before.map((did) => agent.calls.call(ping, { replicas: () => [{ did }] }));
    return Promise.any(replies).then(
      () => false,
      () => true,
    );
  }

  return defineAgent({
    name: 'supervisor',
    async onStart(self) {
      for (;;) {
        const pause = self.sleep(1_000);
        if (await isInCharge(self)) await repair(self, runbook);
        await pause;
      }
    },
  });
}

async function repair(self: Self, runbook: Runbook): Promise<void> {
  const isFailing = async () =>
    (await readHealth(self, runbook, Date.now() - runbook.settleMs)).failing.length > 0;
  if (!(await isFailing())) return;

  const remedies = Object.entries(runbook.remedies);
  const holding = await Promise.all(remedies.map(([, { requires }]) => hasRows(self, runbook, requires)));
  for (const [remedy, { undo }] of remedies.filter((_, at) => holding[at])) {
    self.signal.throwIfAborted();
    await runbook.act(remedy, crypto.randomUUID(), []);
    await self.sleep(2 * runbook.settleMs);
    if (!(await isFailing())) return;
    if (undo) await runbook.act(undo, crypto.randomUUID(), []);
  }
  await runbook.page('No remedy helped.', self.name);
}
