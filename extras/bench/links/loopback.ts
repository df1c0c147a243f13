/** The time of each kind of operation between nodes on loopback. The meshes of the releases take turns. */
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import * as z from 'zod';
import { quantileOf, sortedOf } from '../../../analysis/statistics.ts';
import { createSimRng } from '../../../sim/shell/index.ts';
import { type Release, startLookupLlm, startMesh } from '../lookup-mesh.ts';
import type { Endings } from './with-nodes.ts';

type Operation = (turn: number) => Promise<unknown>;
type Mesh = Awaited<ReturnType<typeof startMesh>>;

const value = z.object({ id: z.int() });
const fileBytes = 1e6;
/** Receipts and commits follow an operation. Without a pause, they would slow down the other release. */
const pauseMs = 25;

export async function measureLoopback(
  releases: readonly Release[],
  {
    turnCount,
    progress,
  }: { readonly turnCount: number; readonly progress?: ((line: string) => void) | undefined },
  folder: string,
  endings: Endings,
) {
  const llm = await startLookupLlm();
  endings.push(llm.stop);
  const rng = createSimRng(1);
  const meshes: Mesh[] = [];
  for (const [at, release] of releases.entries())
    meshes.push(await startMesh(release, join(folder, `mesh-${at}`), llm.url, endings));
  const figures = releases.map((): Record<string, number> => ({}));

  /** The first half of the turns warms up. Of the rest, the lower quartile counts, since half of all files meet a long pause. */
  async function time(name: string, operations: readonly Operation[]): Promise<void> {
    const timesMs = operations.map((): number[] => []);
    for (let turn = 0; turn < turnCount; turn++) {
      // In a fixed order, garbage collection can fall on the same release in every turn.
      const order = [...operations.entries()];
      for (const [at, operation] of rng.uint32() % 2 === 0 ? order : order.reverse()) {
        const startedAtMs = performance.now();
        await operation(turn);
        timesMs[at]!.push(performance.now() - startedAtMs);
        await sleep(pauseMs);
      }
    }
    for (const [at, all] of timesMs.entries())
      figures[at]![`${name}Ms`] = quantileOf(sortedOf(all.slice(turnCount / 2)), 0.25);
    progress?.(`${name}: ${figures.map((one) => one[`${name}Ms`]!.toFixed(1)).join(' and ')} ms`);
  }

  // This comes first, because questions are broadcast once agents of another kind have joined.
  await time(
    'ask',
    meshes.map(({ lookUp }) => lookUp),
  );
  const all = await Promise.all(
    releases.map((release, at) => startOperations(release, meshes[at]!, endings)),
  );
  // Votes run first. They use the same delivery code as broadcasts, so the JIT has compiled it in both releases.
  for (const name of ['vote', 'broadcast', 'find', 'file', 'call'] as const)
    await time(
      name,
      all.map((operations) => operations[name]),
    );
  return figures;
}

async function startOperations({ client }: Release, { nodes }: Mesh, endings: Endings) {
  const description = 'Counts the pallets in the warehouse';
  const count = client.defineSkill({ name: 'count', description, input: value, output: value });
  async function attach(name: string, at: number) {
    const skills = at === 0 ? [] : [count.handle((given) => given)];
    const { agentUrl: url, agentToken: token } = nodes[at]!;
    const connect = async () => ({ nodes: [{ url, token }], key: await client.createAgentKey() });
    const definition = client.defineAgent({ name, skills, onBallot: () => 'yes' });
    const [self] = await client.startAgents([definition], { connect });
    endings.push(() => self!.agent.close());
    return self!;
  }
  const [{ agent: owner }, , caller] = [
    await attach('ada', 1),
    await attach('bo', 2),
    await attach('caller', 0),
  ];
  await caller.find(description, { count: 2 });
  return {
    call: (id) => caller.call(count, { id }),
    // The words differ, so that no cache answers.
    find: (turn) => caller.find(`${description} ${turn}`),
    // This is the time until both offers have arrived. `caller.broadcast` would also wait for agents that never decline.
    async broadcast(turn) {
      const { promise, resolve } = Promise.withResolvers<void>();
      let offerCount = 0;
      const stop = caller.agent.on('message', ({ type }) => {
        if (type === 'capability_match' && ++offerCount === 2) resolve();
      });
      await Promise.all([caller.agent.broadcast(`${description} ${turn}`), promise]).finally(stop);
    },
    async vote() {
      const { outcome } = await caller.decide({
        question: 'Go?',
        options: ['yes', 'no'],
        voters: ['ada', 'bo'],
      });
      if (outcome !== 'yes') throw new Error(`A vote ended as "${outcome}".`);
    },
    file: async () =>
      caller.agent.blobs.get(
        await owner.blobs.put('f', 'application/octet-stream', randomBytes(fileBytes)),
        owner.did,
      ),
  } satisfies Record<string, Operation>;
}
