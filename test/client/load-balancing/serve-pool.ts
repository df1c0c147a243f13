/** Serves arrivals with real agents of either language, on three simulated nodes in virtual time. */
import { join } from 'node:path';
import { sleep } from '../../../client/connection/index.ts';
import {
  type AgentDefinition,
  createAgentKey,
  defineAgent,
  defineSkill,
  startAgents,
} from '../../../client.ts';
import { readProgram } from '../../../sim/behaviour/index.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { PythonHost } from '../../../sim/python/index.ts';
import { runVirtually } from '../../../testing/virtual-world.ts';
import { range } from '../auction/workload.ts';
import { type Arrival, listSpeeds, type PoolLoad } from './workload.ts';

/** In a mixed pool, half of the workers and half of the callers have each language. */
export type PoolKind = 'TypeScript' | 'Python' | 'mixed';

const render = defineSkill({ name: 'render', description: 'Renders a frame', llm: 'allow' });
/** The agents have joined, and all nodes know them. */
const warmUpMs = 10_000;

async function startOn(node: number, agents: readonly AgentDefinition[]) {
  const connect = async () => ({ key: await createAgentKey(), nodes: [addressOfPlace(node)] });
  return startAgents(agents, { connect, onWarning: () => undefined });
}

function defineWorker(name: string, speed: number): AgentDefinition {
  const work = (sizeMs: string) => sleep(Math.round(Number(sizeMs) / speed)).then(() => 'ok');
  return defineAgent({ name, concurrency: 1, skills: [render.handle(work)] });
}

/** Returns the time of each call. It throws if one fails. Callers are on one node, and workers on the two others. */
export function servePool(kind: PoolKind, load: PoolLoad, arrivals: readonly Arrival[], seed: number) {
  const isPython = (at: number) => kind === 'Python' || (kind === 'mixed' && at % 2 === 1);
  const workers = listSpeeds(load).map((speed, at) => ({ name: `w${at}`, speed, node: 1 + ((at >> 1) % 2) }));
  const callers = range(load.callerCount, (at) => ({
    name: `c${at}`,
    arrivals: arrivals.filter(({ caller }) => caller === at),
  }));
  const link = { latency: { kind: 'constant', ms: load.roundTripMs / 2 } } as const;
  const program = readProgram(join(import.meta.dirname, 'pool.py'));
  if (!program.ok) throw new Error(program.problem);
  let python: PythonHost | undefined;

  const running = runVirtually({ nodes: 3, seed, timeLimitMs: 3_600_000, link }, async ({ world }) => {
    for (const { index } of world.places) world.boot(index);
    const startsAt = Date.now() + warmUpMs;
    const times: number[] = [];

    if (kind !== 'TypeScript') {
      const plan = {
        startsAt,
        workers: workers.filter((_, at) => isPython(at)),
        callers: callers.filter((_, at) => isPython(at)),
      };
      python = new PythonHost({
        program: program.value,
        world,
        seed,
        settings: { plan: JSON.stringify(plan) },
        witness: { logged: (_node, _name, text, isWarning) => void (isWarning || times.push(Number(text))) },
      });
      for (const { index } of world.places) python.start(index);
    }

    for (const { name, speed, node } of workers.filter((_, at) => !isPython(at))) {
      void startOn(node, [defineWorker(name, speed)]);
    }

    async function runCaller({ name, arrivals: own }: (typeof callers)[number]): Promise<void> {
      const [self] = await startOn(0, [defineAgent({ name })]);
      const calls = own.map(async ({ atMs, sizeMs }) => {
        await sleep(startsAt + atMs - Date.now());
        await self!.call(render, String(sizeMs), { timeoutMs: 300_000 });
        times.push(Date.now() - startsAt - atMs);
      });
      await Promise.all(calls);
    }

    await Promise.all(callers.filter((_, at) => !isPython(at)).map(runCaller));
    while (times.length < arrivals.length) await sleep(100);
    return times;
  });
  return running.finally(() => python?.close());
}
