/** Kills the worker, its node or the leader at every step of a run, on simulated nodes. */

import { expect, test, vi } from 'vitest';
import { QueueLink } from '../../../client/queue/index.ts';
import { defineAgent, type Self } from '../../../client.ts';
import { isLong, readFirstSeed } from '../../tiers.ts';
import { testMesh } from './disk.ts';
import { defineStepper, type Effect, findRepeats, tenSteps } from './ten-steps.ts';

const seeds = Array.from({ length: isLong ? 20 : 1 }, (_, at) => readFirstSeed(1) + at);
const cases = seeds.flatMap((seed) => ['worker', 'node', 'leader'].map((victim) => [victim, seed] as const));

test.each(cases)('no finished step repeats when the %s is killed, seed %i', (victim, seed) => {
  vi.spyOn(console, 'warn').mockReturnValue();

  return testMesh({ seed }, async (mesh) => {
    const probes = await mesh.start(...[0, 1, 2].map((at) => defineAgent({ name: `probe-${at}` })));
    const nodes: readonly string[] = probes.map(({ agent }) => agent.node);
    const effects: Effect[] = [];
    let killCount = 0;
    let recovered = Promise.resolve();

    async function kill(self: Self, node: string): Promise<void> {
      // Before, during or after the commit of the step.
      await new Promise((resolve) => setTimeout(resolve, Math.random() * 150));
      if (victim !== 'leader') self.agent.close();
      if (victim !== 'worker') {
        await mesh.kill(nodes.indexOf(node)).then(() => mesh.restart(nodes.indexOf(node)));
      }
      if (victim !== 'leader') await mesh.start(defineStepper(`worker-${killCount}`, act));
    }

    async function act(effect: Effect, self: Self): Promise<void> {
      effects.push(effect);
      await recovered;
      self.signal.throwIfAborted();

      if (effect.run === 'a' && effect.step === killCount) {
        const { leader } = (await new QueueLink(self.agent, undefined).call('keepers', {})).explain;
        killCount += 1;
        recovered = kill(self, victim === 'leader' ? leader! : self.agent.node);
      }
      await self.sleep(50);
    }

    await mesh.start(defineStepper('worker', act));
    const results = await Promise.all(
      [...'abc'].map((run) => mesh.user.call(tenSteps, run, { key: 'k', timeoutMs: 500_000 })),
    );
    expect([results, killCount, findRepeats(effects)]).toEqual([['a', 'a,b', 'a,b,c'], 10, []]);
  });
});
