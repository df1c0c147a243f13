/** The baseline: one program with the same runbook, which runs all queries itself. A standby takes over when it is silent. */
import { defineAgent, defineSkill, type Self } from 'ampmesh/client';
import type { Runbook } from '../../../examples/on-call/contracts.ts';
import { hasRows, readHealth } from '../../../examples/on-call/evidence.ts';

const ping = defineSkill({ name: 'ping', description: 'Shows that the supervisor is alive' });
const takeoverMs = 5_000;

export function defineSupervisor(name: 'supervisor' | 'standby', runbook: Runbook) {
  let heardAt = Date.now();

  async function probeSupervisor(self: Self) {
    for (; ; await self.sleep(1_000)) {
      const [reply] = await Promise.allSettled([self.call(ping, '', { timeoutMs: 1_000 })]);
      if (reply.status === 'fulfilled') heardAt = Date.now();
    }
  }

  async function watch(self: Self) {
    for (;;) {
      const pause = self.sleep(1_000);
      const isActive = name === 'supervisor' || Date.now() > heardAt + takeoverMs;
      await Promise.all([pause, isActive && repair(self, runbook)]);
    }
  }

  return defineAgent({
    name,
    skills: name === 'supervisor' ? [ping.handle(() => 'alive')] : [],
    onStart: (self) => Promise.all([watch(self), name === 'standby' && probeSupervisor(self)]),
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
