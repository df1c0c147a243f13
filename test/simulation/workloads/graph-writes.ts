/** The callers write to the graph. Its copies converge, and keep every write that was confirmed. */
import type { Self } from 'ampmesh/client';
import { sleep } from '../../../client/connection/index.ts';
import { callerNames } from '../callers.ts';
import type { GraphWrite } from '../plans/plan.ts';
import { isGentle } from '../plans/severity.ts';
import { describeError, type Simulation, type Workload } from '../simulation.ts';

interface View {
  readonly claims: readonly string[];
  /** By subject: the number of the write whose value holds. */
  readonly values: Readonly<Record<string, number | undefined>>;
}

/** Copies compare their states at least this often. */
const convergenceMsMax = 90_000;

export async function startGraphWrites(
  simulation: Simulation,
  writes: readonly GraphWrite[],
): Promise<Workload> {
  const { mesh, supervisor, breach, plan } = simulation;
  const subjects = [...new Set(writes.flatMap(({ subject }) => subject ?? []))];
  const startedAt = new Map<number, number>();
  const confirmedAt = new Map<number, number>();

  async function write(self: Self, at: number): Promise<void> {
    const { subject } = writes[at]!;
    startedAt.set(at, performance.now());
    try {
      await (subject ? self.graph.set(subject, 'write', String(at)) : self.graph.claim(`Write ${at}`));
      confirmedAt.set(at, performance.now());
    } catch (error) {
      if (isGentle(plan)) breach('a hidden fault fails a write', describeError(error));
    }
  }

  async function read({ graph }: Self): Promise<View> {
    const claims = (await graph.query({ limit: 1_000 })).map(({ text }) => text).sort();
    const values: Record<string, number | undefined> = {};
    for (const subject of subjects) {
      const belief = await graph.get(subject, 'write');
      values[subject] = belief && Number(belief.value);
    }
    return { claims, values };
  }

  function isLost({ claims, values }: View, at: number): boolean {
    const { subject, by } = writes[at]!;
    if (subject === undefined) return !claims.includes(`Write ${at}`);

    const winner = values[subject];
    if (winner === undefined) return true;
    return writes[winner]!.by === by && confirmedAt.get(winner)! < startedAt.get(at)!;
  }

  async function findProblem(): Promise<[rule: string, detail: string] | undefined> {
    const readers = [mesh.user, ...callerNames.flatMap((name) => supervisor.listRunning(name))];
    const views = await Promise.all(readers.map(read));
    const texts = new Set(views.map((view) => JSON.stringify(view)));
    if (texts.size > 1) return ['the copies of the graph differ', [...texts].join(' ')];

    const lost = [...confirmedAt.keys()].find((at) => isLost(views[0]!, at));
    return lost === undefined ? undefined : ['a confirmed write is lost', `write ${lost}: ${[...texts]}`];
  }

  return {
    run: () =>
      Promise.all(
        writes.map(async ({ atMs, by }, at) => {
          await sleep(atMs);
          await supervisor.runAs(callerNames[by]!, (self) => write(self, at));
        }),
      ),

    async check() {
      for (const untilMs = performance.now() + convergenceMsMax; ; await sleep(3_000)) {
        const problem = await findProblem();
        if (problem === undefined) return;
        if (performance.now() > untilMs) return breach(...problem);
      }
    },
  };
}
