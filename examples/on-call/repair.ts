/** Asks a person, applies a remedy once, and undoes it only if its symptom is seen to remain. */
import { hasRows, readHealth } from './evidence.ts';
import { describeHistory, now, type OpenIncident, report } from './open-incident.ts';

type Health = Awaited<ReturnType<typeof readHealth>>;

const approvalMs = 15 * 60_000;
const checksMax = 3;
const causeCharsMax = 120;

export async function repair(incident: OpenIncident, remedy: string, cause: string) {
  const { self, runbook, symptom, failing, tried, problems } = incident;
  const { requires, undo: reverse } = runbook.remedies[remedy]!;

  const question = [
    `Apply ${remedy} to ${runbook.service}, which fails with "${symptom}" on ${failing.join(', ')}?`,
    ...(reverse ? [`If that failure remains, ${reverse} undoes it without another question.`] : []),
    `A specialist claims ${JSON.stringify(cause.slice(0, causeCharsMax))}.`,
    describeHistory(incident),
  ].join(' ');
  await report(incident, `waits for a person to approve ${remedy}`);
  if (!(await self.approval(question, { timeoutMs: approvalMs })).isApproved) return 'not approved';

  // The approval may have taken minutes.
  const before = await observe(incident);
  if (await isHealthy(incident, before)) return 'recovered';
  if (!(await self.step('check the condition', () => hasRows(self, runbook, requires)))) {
    await report(incident, `skips ${remedy}, because its condition is not seen to hold`);
    return 'no help';
  }

  // The option `undo` runs if an operator cancels the incident. Both ways to undo use one key.
  const undo = async (key: string) => reverse && runbook.act(reverse, `${key}-undo`, failing);
  try {
    const key = await self.step(remedy, (step) => runbook.act(remedy, step.id, failing).then(() => step.id), {
      undo: (_, { stepId }) => undo(stepId),
    });
    await report(incident, `has applied ${remedy}, and watches the service`);

    await self.sleep(runbook.settleMs);
    let after = before;
    for (let count = 0; count < checksMax; count++) {
      await self.sleep(runbook.settleMs);
      after = await observe(incident);
      if (await isHealthy(incident, after)) return 'repaired';
    }

    // Silence, another symptom or far fewer failures can all mean that the remedy was right.
    if (after.symptom !== symptom || after.failedShare < before.failedShare / 2) {
      const seen = after.symptom
        ? `"${after.symptom}" remains on ${after.failing.join(', ')}`
        : 'too few machines serve requests to check it';
      problems.add(`${remedy} stays applied, but ${seen}.`);
      return 'handed to a person';
    }

    await self.step(`undo ${remedy}`, () => undo(key));
    await report(incident, `${remedy} did not help, and ${reverse ? 'is undone' : 'has no undo'}`);
    return 'no help';
  } catch (error) {
    // Nobody knows the state of the service now, so no further remedy is tried.
    tried.push(...Object.keys(runbook.remedies).filter((key) => !tried.includes(key)));
    await report(incident, `${remedy}, its check or its undo failed: ${error}`);
    return 'handed to a person';
  }
}

async function observe({ self, runbook }: OpenIncident): Promise<Health> {
  return readHealth(self, runbook, (await now(self)) - runbook.settleMs);
}

/** Silence is no proof: at least half of the machines that failed must serve requests, and none may fail. */
async function isHealthy(incident: OpenIncident, { failing, healthy }: Health): Promise<boolean> {
  const before = incident.failing;
  const unseen = before.filter((machine) => !healthy.includes(machine));
  if (failing.length > 0 || unseen.length > before.length / 2) return false;

  if (unseen.length > 0) await report(incident, `cannot check ${unseen.join(', ')}`);
  return true;
}
