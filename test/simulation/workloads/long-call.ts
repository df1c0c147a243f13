/** A call that outlasts the faults. It survives short ones, and is cancelled if its caller's machine stays away. */
import { defineAgent, defineSkill } from 'ampmesh/client';
import { sleep } from '../../../client/connection/index.ts';
import { isOneOf, type LongCallPlan } from '../plans/plan.ts';
import { isGentle } from '../plans/severity.ts';
import { describeError, type Simulation, type Workload } from '../simulation.ts';

const watch = defineSkill({ name: 'watch', description: 'Watches the night', llm: 'hide' });

/** The manual's 30 s, and the time in which a node notices the silence. */
const cancelMsMax = 40_000;

export async function startLongCall(simulation: Simulation, { node, ms }: LongCallPlan): Promise<Workload> {
  const { plan, supervisor, faults, breach } = simulation;
  let startedAt = 0;
  let ending: Promise<number> | undefined;

  const handler = watch.handle(async (_, __, { signal }) => {
    if (ending !== undefined) breach('a long call runs twice', '');
    ending = Promise.allSettled([sleep(ms, signal)]).then(() => performance.now());
    await ending;
    return 'watched';
  });
  await supervisor.start(node, defineAgent({ name: 'watcher', skills: [handler] }));

  return {
    async run() {
      startedAt = performance.now();
      await supervisor
        .runAs('caller0', (self) => self.call(watch, '', { timeoutMs: 2 * ms }))
        .catch((error) => {
          if (isGentle(plan)) breach('a hidden fault fails a long call', describeError(error));
        });
    },

    async check() {
      const [home] = plan.callers;
      const absence = faults.find((fault) => fault.forMs > cancelMsMax && fault.node === home);
      const isWorkerHit = faults.some(
        (fault) => fault.node === node || isOneOf(['blackout', 'killAll'], fault),
      );
      const hasMoved = faults.some(
        (fault) => fault.node === home && isOneOf(['kill', 'stop', 'clock'], fault),
      );
      if (!absence || !isOneOf(['crash', 'freeze', 'cut', 'split'], absence) || isWorkerHit || hasMoved) {
        return;
      }

      const afterMs = (await ending)! - startedAt - absence.atMs;
      if (afterMs > cancelMsMax) breach('a call outlives its lost caller', `by ${afterMs} ms`);
    },
  };
}
