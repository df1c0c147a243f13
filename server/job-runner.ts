/** A node that keeps a job or a flow also offers to carry it. The client is loaded only then. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { RunningNode } from '../node/start-node.ts';

const lookMs = 250;
const againMs = 5_000;
/** A node that stops hands its jobs on if it can at once; else their leases run out. */
const handOnMs = 1_000;

/** The answer ends it. */
export function runDetachedWork(
  node: RunningNode,
  name = 'carrier',
  onProblem: (problem: string) => void = (problem) => process.emitWarning(problem),
): () => Promise<void> {
  const stops = (['Jobs', 'Flows'] as const).map((what) => carryAt(node, { what, name, onProblem }));
  return async () => void (await Promise.all(stops.map((stop) => stop())));
}

interface Carrying {
  readonly what: 'Jobs' | 'Flows';
  readonly name: string;
  readonly onProblem: (problem: string) => void;
}

function carryAt(node: RunningNode, { what, name, onProblem }: Carrying): () => Promise<void> {
  const stopped = Promise.withResolvers<void>();
  let carrying: Promise<void> | undefined;

  async function carry(): Promise<void> {
    const [{ connectAgent, createAgentKey }, { carryJobs }, { followJob }] = await Promise.all([
      import('../client/connection/index.ts'),
      import('../client/detached/index.ts'),
      import('./job-timeline.ts'),
    ]);
    const serve: typeof carryJobs =
      what === 'Jobs' ? carryJobs : (await import('../client/workflow/index.ts')).carryFlows;
    const by = (token: string) => [{ url: node.agentUrl, token }];
    const runner = await connectAgent({
      nodes: by(node.token),
      name: name.slice(0, 64),
      key: await createAgentKey(),
    });
    try {
      const worker = serve(runner, {
        connect: (key) => connectAgent({ nodes: by(node.agentToken), name: 'asker', key }),
        narrate: followJob,
      });
      await Promise.race([worker.ended, stopped.promise]);
      await Promise.race([worker.stop({ giveBack: true }), sleep(handOnMs, undefined, { ref: false })]);
    } finally {
      runner.close();
    }
  }

  const timer = setInterval(() => {
    if (carrying !== undefined || !node.peer.keeping[`hasOpen${what}`]) return;
    carrying = carry().catch((error: Error) => {
      onProblem(error.message);
      setTimeout(() => (carrying = undefined), againMs).unref();
    });
  }, lookMs).unref();
  return async () => {
    clearInterval(timer);
    stopped.resolve();
    await carrying;
  };
}
