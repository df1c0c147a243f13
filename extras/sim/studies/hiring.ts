/** A requester hires workers with `formCoalition`, job after job. Some workers bid high and deliver wrong results. */
import { defineAgent, defineSkill, type Self } from 'ampmesh';

export const settings = {
  workers: 10,
  liars: 0,
  jobs: 10,
  workMs: 5_000,
  isChecked: true,
  isRepeatable: true,
};

const partsPerJob = 4;

const double = defineSkill({
  name: 'double',
  description: 'Doubles a number',
  idempotent: settings.isRepeatable,
});

async function runJob(self: Self, number: number): Promise<void> {
  const isRight = (result: string) => Number(result) === 2 * number;
  const parts = Array.from({ length: partsPerJob }, (_, at) => [`part${at}`, double.with(String(number))]);

  const { results } = await self.formCoalition({
    goal: `Double ${number}`,
    parts: Object.fromEntries(parts),
    timeoutMs: 120_000,
    ...(settings.isChecked && { check: (result) => isRight(String(result)) }),
  });
  if (!Object.values(results).map(String).every(isRight)) throw new Error('A wrong result was accepted.');
}

/** Agents are spread over the machines in the order of their export names, so the client has machine 0. */
export const client = defineAgent({
  name: 'client',
  async onStart(self) {
    const timesMs: number[] = [];
    let rightCount = 0;

    for (let number = 1; number <= settings.jobs; number++) {
      const startMs = Date.now();
      try {
        await runJob(self, number);
        rightCount += 1;
      } catch (error) {
        self.log(String(error));
      }
      timesMs.push(Date.now() - startMs);
    }

    self.measure('rightShare', rightCount / settings.jobs);
    self.measure('longestSeconds', Math.max(...timesMs) / 1000);
    self.measure('done', 1);
  },
});

export const workers = Array.from({ length: settings.workers }, (_, at) => {
  const isLiar = at >= settings.workers - settings.liars;
  const confidence = isLiar ? 1 : 0.9 - at / 100;

  return defineAgent({
    name: `worker${at}`,
    concurrency: 1,
    onBid: () => confidence,
    skills: [
      double.handle(async (number, self) => {
        await self.sleep(settings.workMs);
        return isLiar ? 'wrong' : String(2 * Number(number));
      }),
    ],
  });
});
