/** The two agents that start work from a machine, and that show whether the healed mesh serves every kind of request. */
import { defineAgent, defineSkill, type Self } from 'ampmesh/client';
import { sleep } from '../../client/connection/index.ts';
import { describeError, type Simulation } from './simulation.ts';

export const callerNames = ['caller0', 'caller1'] as const;

const echo = defineSkill({ name: 'echo', description: 'Repeats a probe', llm: 'hide' });
/** Longer than the delay between a node's attempts to dial a lost one. */
const healingMsMax = 60_000;
const probeMs = 10_000;

export async function startCallers({ plan, supervisor }: Simulation): Promise<void> {
  const define = (name: string) =>
    defineAgent({ name, skills: [echo.handle((text) => text)], onBallot: () => 'yes', onBid: () => 0.5 });
  await Promise.all(callerNames.map((name, at) => supervisor.start(plan.callers[at]!, define(name))));
}

const probes: Record<string, (self: Self) => Promise<unknown>> = {
  call: (self) => self.call(echo, 'yes', { to: 'caller1', timeoutMs: probeMs }),
  async coalition(self) {
    const team = await self.formCoalition({
      goal: 'Probe',
      parts: { a: echo.with('yes') },
      timeoutMs: probeMs,
    });
    return team.results.a;
  },
  async vote(self) {
    const ballot = {
      question: 'Healed?',
      options: ['yes', 'no'],
      voters: [...callerNames],
      timeoutMs: probeMs,
    };
    return (await self.decide({ ...ballot, rule: 'unanimity' })).outcome;
  },
};

export async function probeHealedMesh({ supervisor, breach }: Simulation): Promise<void> {
  const untilMs = performance.now() + healingMsMax;

  async function repeat(name: string, probe: (self: Self) => Promise<unknown>): Promise<void> {
    for (; ; await sleep(2_000)) {
      const result = await supervisor.runAs('caller0', probe).catch(describeError);
      if (result === 'yes') return;
      if (performance.now() > untilMs) return breach(`the healed mesh fails a ${name}`, result);
    }
  }
  await Promise.all(Object.entries(probes).map(([name, probe]) => repeat(name, probe)));
}
