/** Incident triage: an alert, offers, a coalition, verified claims, traces and a BFT vote. `triage.yaml` simulates it. */
import { defineAgent, defineSkill, defineTopic, type Self } from 'ampmesh';
import { z } from 'zod';

const incident = z.object({ service: z.string(), latencyMs: z.number() });
const finding = z.object({ cause: z.enum(['deployment', 'database', 'none']), evidence: z.string() });
const investigate = (source: string) =>
  defineSkill({
    name: `check_${source}`,
    description: `Investigates an incident in the ${source}`,
    input: incident,
    output: finding,
  });
const logs = investigate('logs');
const database = investigate('database');
const releases = investigate('releases');
export const alerts = defineTopic('alerts', incident);

/** Stands in for the monitoring systems that real agents would query. */
const world = { errorsSinceMinute: 41, releaseMinute: 40, databaseLoad: 0.3 };
const isReleaseSuspect = () => world.errorsSinceMinute - world.releaseMinute <= 2;

/** A specialist investigates its source, checks the others' claims, and votes by those that nobody disputes. */
function specialist(name: string, skill: typeof logs, look: () => z.infer<typeof finding>['cause']) {
  return defineAgent({
    name,
    skills: [skill.handle(({ service }) => ({ cause: look(), evidence: `the ${name} of ${service}` }))],
    async onClaim({ id, predicate, value }, self) {
      if (predicate !== 'cause') return;
      await self.graph.attest(id, (value === 'deployment') === isReleaseSuspect() ? 'support' : 'dispute');
    },
    async onBallot(_, self) {
      const claims = await self.graph.query({ predicate: 'cause' });
      const isProven = claims.some(({ value, dispute }) => value === 'deployment' && dispute === 0);
      return isProven ? 'roll back' : 'wait';
    },
  });
}

export const specialists = [
  specialist('logs', logs, () => (world.errorsSinceMinute > world.releaseMinute ? 'deployment' : 'none')),
  specialist('database', database, () => (world.databaseLoad > 0.9 ? 'database' : 'none')),
  specialist('releases', releases, () => (isReleaseSuspect() ? 'deployment' : 'none')),
];

/** Votes against every rollback, whatever the evidence. */
export const optimist = defineAgent({
  name: 'optimist',
  onBroadcast: () => ({ offer: 'I have an opinion', confidence: 0.2 }),
  onBallot: () => 'wait',
});

export const commander = defineAgent({
  name: 'commander',
  topics: [alerts.handle(triage)],
});

async function triage(alert: z.infer<typeof incident>, self: Self): Promise<void> {
  const startedAt = Date.now();
  const goal = `Investigate the incident of ${alert.service}`;
  const helpers = await self.broadcast(goal);
  const { results } = await self.formCoalition({
    goal,
    parts: {
      logs: logs.with(alert),
      database: database.with(alert),
      releases: releases.with(alert),
    },
  });
  for (const { cause, evidence } of Object.values(results).filter(({ cause }) => cause !== 'none')) {
    await self.graph.claim(`The cause is the ${cause}: ${evidence}`, {
      subject: alert.service,
      predicate: 'cause',
      value: cause,
    });
    await self.traces.deposit(`suspects/${alert.service}/${cause}`);
  }
  await self.sleep(1_000); // time for the specialists to check the claims
  const { outcome, ballots } = await self.decide({
    question: `Roll back ${alert.service}?`,
    options: ['roll back', 'wait'],
    voters: helpers,
    rule: 'byzantine',
  });
  self.log(`${alert.service}: ${outcome}, by ${Object.keys(ballots).length} ballots`);
  self.measure('rolledBack', Number(outcome === 'roll back'));
  self.measure('seconds', (Date.now() - startedAt) / 1_000);
}

export const monitor = defineAgent({
  name: 'monitor',
  onStart: (self) => self.publish(alerts, { service: 'checkout', latencyMs: 2_400 }),
  onTrace: {
    'suspects/': ({ location, amount }, self) => amount > 1.5 && self.log(`pages the owner of ${location}`),
  },
});
