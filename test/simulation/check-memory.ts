/** Once its work has ended, the healed mesh holds none of its handlers, and no further timers. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { times } from './plans/draw-program.ts';
import type { Simulation } from './simulation.ts';

/** Longer than the default deadline of a batch's input, and than a worker remembers a call. */
const expiryMs = 660_000;
/** The time in which the machines find each other again, and end what has expired. */
const wakeMs = 20_000;
/** A timer or a connection keeps the asynchronous context of the handler that has first needed it. */
const heldPerAgentMax = 2;
/** An idle node has about 20, and an idle agent two or three. */
const timersPerNodeMax = 30;
const timersPerAgentMax = 4;

setFlagsFromString('--expose-gc');
const collectGarbage: () => void = runInNewContext('gc');
// While the flag is set, V8 rejects cached code.
setFlagsFromString('--no-expose-gc');

export async function checkMemory({ plan, mesh, virtual, supervisor, breach }: Simulation): Promise<void> {
  // This time costs few events while all machines are frozen.
  const nodes = times(plan.nodes, (node) => node);
  await Promise.all(nodes.map(mesh.freeze));
  await mesh.sleep(expiryMs);
  await Promise.all(nodes.map(mesh.thaw));
  await mesh.sleep(wakeMs);
  collectGarbage();

  for (const [signal, { name, works }] of supervisor.handlers) {
    const heldCount = works.filter((work) => work.deref() !== undefined).length;
    const detail = `${name} holds ${heldCount} of ${works.length}`;
    if (!signal.aborted && heldCount > heldPerAgentMax) breach('an agent holds ended handlers', detail);
  }

  const { pendingCount } = virtual.world.kernel;
  const timersMax = plan.nodes * timersPerNodeMax + supervisor.countRunning() * timersPerAgentMax;
  if (pendingCount > timersMax) breach('timers outlive their work', `${pendingCount} of ${timersMax}`);
}
