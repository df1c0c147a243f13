/** Ten steps while a random node is killed every 5 s, in simulation. The long tier runs 1,000. */
import { expect, test } from 'vitest';
import { type FlowWorld, inFlowWorld, pass } from '../../harness/flow-mesh.ts';
import { isLong, readFirstSeed } from '../../tiers.ts';
import { domains, findFaults, tenSteps } from './ten-steps.ts';

const seedCount = isLong ? 1_000 : 4;
const firstSeed = readFirstSeed(1);
const nodeCount = 3;

async function play({ world, hire, flows, kill, boot }: FlowWorld) {
  const random = world.random.split('faults');
  const failing = random.below(3) === 0 ? undefined : random.below(10);
  const actions: string[] = [];
  const counts = { kills: 0, repeatedAwards: 0 };
  const awards = new Set<string>();
  for (const can of domains) {
    const { agent } = await hire(can, async ({ task }) => {
      const place = actions.push(task) - 1;
      await pass(random.below(2_000));
      if (task === `do ${failing}`) throw new Error('planted');
      return `${place}`;
    });
    agent.on(
      'message',
      (message) =>
        message.type === 'award' &&
        (awards.has(message.task) ? counts.repeatedAwards++ : awards.add(message.task)),
    );
  }
  const id = await flows.start(tenSteps);
  function killOne(): void {
    const place = random.below(nodeCount);
    counts.kills += 1;
    kill(place);
    setTimeout(() => boot(place), random.below(4_000));
    setTimeout(killOne, 5_000);
  }
  setTimeout(killOne, random.below(5_000));
  const shown = await flows.result(id);
  const undone = actions.filter((action) => action.startsWith('undo')).length;
  return {
    faults: findFaults(shown, actions, failing),
    ...counts,
    takeovers: shown.task.attempts.length - 1,
    begun: actions.length - undone,
    undone,
  };
}

test(
  `each step is done, accepted and undone once in ${seedCount} seeds`,
  async () => {
    const runs = [];
    for (let seed = firstSeed; seed < firstSeed + seedCount; seed++) {
      runs.push({ seed, ...(await inFlowWorld(play, { seed, nodeCount })) });
    }
    expect(runs.filter(({ faults }) => faults.length > 0)).toEqual([]);
    for (const name of ['kills', 'takeovers', 'repeatedAwards', 'begun', 'undone'] as const) {
      const sum = runs.reduce((all, run) => all + run[name], 0);
      if (isLong) console.log(`${name}: ${sum}`);
      expect(sum).toBeGreaterThan(0);
    }
  },
  seedCount * 30_000,
);
