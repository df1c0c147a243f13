/** Chains of dependent subtasks: workers that share a queue and their notes, against an orchestrator that works in rounds. */
import { defineAgent, defineSkill, type Self } from 'ampmesh';

export const settings = {
  design: 'queue',
  workers: 4,
  depth: 4,
  workMs: 10_000,
  mergeMs: 1_000,
  waits: true,
};
const { design, workers, depth, workMs, mergeMs, waits } = settings;

interface Subtask {
  readonly chain: number;
  readonly step: number;
}

const range = (count: number) => [...Array(count).keys()];
const chainCount = 2 * workers;
const solve = defineSkill({
  name: 'solve',
  description: 'Solves a subtask, given the note of the previous one',
});

/** It takes an exponentially distributed time. A note counts the subtasks of its chain that are done. */
async function work(self: Self, note: unknown, step: number): Promise<number> {
  self.sample('missedShare', Number(note !== step));
  await self.sleep(Math.round(-workMs * Math.log(1 - Math.random())));
  return step + 1;
}

/** Notes and tasks travel separately, so a task can overtake the note that it needs. */
async function readNote(self: Self, { chain, step }: Subtask): Promise<unknown> {
  if (step === 0) return 0;
  const belief = await self.graph.get(
    `chain ${chain}`,
    `note ${step - 1}`,
    waits ? { waitFor: 'value' } : {},
  );
  return belief?.value;
}

export const team = range(workers).map((index) =>
  defineAgent({
    name: `worker-${index}`,
    skills: [
      solve.handle(async (input, self) => {
        const { note, step } = JSON.parse(input);
        return String(await work(self, note, step));
      }),
    ],
    onStart(self) {
      if (design !== 'queue') return;

      self.agent.queue<Subtask>('subtasks').serve(async ({ value }) => {
        const note = await work(self, await readNote(self, value), value.step);
        await self.graph.set(`chain ${value.chain}`, `note ${value.step}`, note);
      });
    },
  }),
);

/** Any idle worker takes any subtask whose predecessor is done. */
async function useQueue(self: Self): Promise<void> {
  const queue = self.agent.queue<Subtask>('subtasks');

  async function runChain(chain: number): Promise<void> {
    let after: string[] = [];
    for (const step of range(depth)) after = [await queue.add({ chain, step }, { after })];
    await queue.result(after[0]!);
  }
  await Promise.all(range(chainCount).map(runChain));
}

/** Each round gives every worker one subtask, waits for the slowest, and merges the notes one by one. */
async function orchestrate(self: Self): Promise<void> {
  const notes = range(chainCount).map(() => 0);

  async function assign(worker: number, { chain, step }: Subtask): Promise<void> {
    const input = JSON.stringify({ note: notes[chain], step });
    notes[chain] = Number(await self.call(solve, input, { to: `worker-${worker}`, timeoutMs: 100 * workMs }));
  }

  for (const step of range(depth)) {
    for (const first of [0, workers]) {
      await Promise.all(range(workers).map((worker) => assign(worker, { chain: first + worker, step })));
      await self.sleep(workers * mergeMs);
    }
  }
}

/** The expected time without a network. For the queue it is a lower bound, which ignores the order within chains. */
function predictMs(): number {
  const slowestMs = workMs * range(workers).reduce((sum, index) => sum + 1 / (index + 1), 0);
  const roundCount = 2 * depth;
  return design === 'queue'
    ? (roundCount - 1) * workMs + slowestMs
    : roundCount * (slowestMs + workers * mergeMs);
}

export const user = defineAgent({
  name: 'user',
  async onStart(self) {
    const startMs = Date.now();
    await (design === 'queue' ? useQueue(self) : orchestrate(self));
    self.sample('seconds', (Date.now() - startMs) / 1_000);
    self.sample('idealSeconds', predictMs() / 1_000);
  },
});
