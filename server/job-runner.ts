/** Runs detached jobs and workflows on each node that stores some. The client code is loaded on first use. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { RunningNode } from '../node/start-node.ts';

type RunnerKind = 'Jobs' | 'Flows';
type RunnerNode = Pick<RunningNode, 'agentUrl' | 'token' | 'runnerToken' | 'peer' | 'onDetachedWork'>;
/** A simulated node has the code already, because virtual time does not wait for an import. */
export type LoadRunner = typeof loadRunner;

const retryMs = 5_000;
/** How long a stopping node tries to hand its leases back. After that they expire by themselves. */
const handBackMs = 1_000;

/** Starts the runners for jobs and workflows. Returns a function that stops them. */
export function runDetachedWork(
  node: RunnerNode,
  name = 'runner',
  onProblem: (problem: string) => void = (problem) => process.emitWarning(problem),
  load = loadRunner,
): () => Promise<void> {
  const stops = (['Jobs', 'Flows'] as const).map((what) =>
    startRunner(node, { what, name, onProblem, load }),
  );
  return async () => void (await Promise.all(stops.map((stop) => stop())));
}

interface RunnerInit {
  readonly what: RunnerKind;
  readonly load: LoadRunner;
  readonly name: string;
  readonly onProblem: (problem: string) => void;
}

async function loadRunner(what: RunnerKind) {
  const [{ actOnlyForOthers, connectAgent, createAgentKey }, { carryJobs }, { followJob }] =
    await Promise.all([
      import('../client/connection/index.ts'),
      import('../apps/jobs/detached/index.ts'),
      import('./job-timeline.ts'),
    ]);
  const serve: typeof carryJobs =
    what === 'Jobs' ? carryJobs : (await import('../apps/workflows/index.ts')).carryFlows;
  return { actOnlyForOthers, connectAgent, createAgentKey, serve, followJob };
}

function startRunner(node: RunnerNode, { what, name, onProblem, load }: RunnerInit): () => Promise<void> {
  const stopped = Promise.withResolvers<void>();
  let retry: NodeJS.Timeout | undefined;
  let running: Promise<void> | undefined;

  async function run(): Promise<void> {
    const { actOnlyForOthers, connectAgent, createAgentKey, serve, followJob } = await load(what);
    const by = (token: string) => [{ url: node.agentUrl, token }];
    const runner = await connectAgent({
      nodes: by(node.token),
      name: name.slice(0, 64),
      key: await createAgentKey(),
      transient: true,
    });
    try {
      const worker = serve(runner, {
        connect: (key, own = 'asker') =>
          connectAgent({ nodes: by(node.runnerToken), name: own, key }).then(actOnlyForOthers),
        narrate: followJob,
      });
      await Promise.race([worker.ended, stopped.promise]);
      await Promise.race([worker.stop({ giveBack: true }), sleep(handBackMs, undefined, { ref: false })]);
    } finally {
      runner.close();
    }
  }

  function startIfNeeded(): void {
    if (running !== undefined || !node.peer.keeping[`hasOpen${what}`]) return;
    // Its tasks would reach no worker, so it leaves the runs to the other keepers.
    if (node.peer.isClockTooFarOff) return startLater();

    clearTimeout(retry);
    running = run().catch((error: Error) => {
      onProblem(error.message);
      startLater();
    });
  }

  function startLater(): void {
    clearTimeout(retry);
    retry = setTimeout(() => {
      running = undefined;
      startIfNeeded();
    }, retryMs).unref();
  }

  const unsubscribe = node.onDetachedWork(startIfNeeded);
  startIfNeeded();
  return async () => {
    unsubscribe();
    stopped.resolve();
    await running;
    clearTimeout(retry);
  };
}
