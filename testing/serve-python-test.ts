/** The simulated nodes of one Python test, for `python/ampmesh/testing/virtual_mesh.py`. */
import { setImmediate as yieldToPromises } from 'node:timers/promises';
import { LockStep, mainReceiver, Pipe, type TestAction, type TestFault } from '../sim/python/index.ts';
import { answerOldest } from './test-approvals.ts';
import { testIndexes } from './test-index.ts';
import { createTestWorld, isAboutToSwitch } from './virtual-world.ts';

type Terms = [input: number, output: number, nodes: number, seed: number, timeLimitMs: number];

/** Resolves when the test has closed the pipe, or at the time limit. */
export async function servePythonTest(words: readonly string[]): Promise<void> {
  const [input, output, nodes, seed, timeLimitMs] = words.map(Number) as Terms;
  const index = testIndexes.find((testIndex) => testIndex === words[5]);
  const world = createTestWorld({ nodes, seed, timeLimitMs, index });
  const machines = world.machines!;
  const cutEndings: (() => void)[] = [];
  let openApprovals = 0;
  let isOver = false;

  function inject(action: TestFault): void {
    switch (action.fault) {
      case 'kill':
        world.crash(action.node);
        return steps.network.crashed(action.node);
      case 'cut':
        return void cutEndings.push(machines.cut(...action.groups, action.isOneWay));
      case 'split':
        return world.gossip.partition(
          action.groups.map((group) => group.map((at) => world.places[at]!.node)),
        );
      case 'heal':
        for (const end of cutEndings.splice(0)) end();
        return world.gossip.heal();
      case 'set_clock':
        return world.setClock(action.node, action.aheadMs, () => steps.network.crashed(action.node));
      case 'slow_disk':
        return machines.slowDisk(action.node, action.commitMs);
      default:
        return machines[action.fault](action.node);
    }
  }

  async function answer(id: number, verdict: 'approve' | 'deny'): Promise<void> {
    openApprovals++;
    const question = await answerOldest(world, verdict);
    openApprovals--;
    steps.send(id, question);
  }

  const steps: LockStep<TestAction> = new LockStep({
    pipe: new Pipe(input, output),
    world,
    witness: {},
    act: (action) => (action.type === 'fault' ? inject(action) : void answer(action.id, action.verdict)),
    onEnd() {
      isOver = true;
    },
  });

  for (const place of world.places) world.boot(place.index);
  const untilMs = world.nowMs + timeLimitMs;
  while (isAboutToSwitch(world, index) && world.nowMs < untilMs) world.run(1_000);
  steps.send(mainReceiver, { seed, nodeCount: nodes });
  while (!isOver && world.kernel.step(untilMs)) if (openApprovals > 0) await yieldToPromises();
}
