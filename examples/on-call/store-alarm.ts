/** Stores an alarm for the responder. Without the keepers nothing can be stored or repaired, so it pages a person instead. */
import type { Self } from 'ampmesh';
import { type Runbook, respond } from './contracts.ts';
import { readHealth } from './evidence.ts';

/** Longer than the keepers take to replace a frozen leader. */
const storeMs = 15_000;
const pageEveryMs = 3_600_000;

export function createAlarmStore(runbook: Runbook) {
  let pagedAt = -Infinity;

  async function pageDirectly(self: Self, raisedAt: number): Promise<void> {
    const { symptom, failing } = await readHealth(self, runbook, raisedAt);
    if (symptom === undefined || Date.now() < pagedAt + pageEveryMs) return;

    const text = `${runbook.service} fails with "${symptom}" on ${failing.join(', ')}. The agents cannot store the incident, so they repair nothing. Run: ampmesh doctor`;
    self.log(`pages a person: ${text}`);
    // Other replicas use the same key.
    await runbook.page(text, `unstored/${runbook.service}/${Math.floor(raisedAt / pageEveryMs)}`);
    pagedAt = Date.now();
  }

  return async (self: Self, raisedAt: number): Promise<void> => {
    const stored = self.submit(respond, { raisedAt }, { key: runbook.service }).then(
      () => true,
      (error) => self.log(`cannot store the alarm: ${error}`),
    );
    if (!(await Promise.race([stored, self.sleep(storeMs)]))) await pageDirectly(self, raisedAt);
  };
}
