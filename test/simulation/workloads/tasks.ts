/** Tasks of a queue. Each runs at least once, has one result, and keeps the order of its key. */
import { defineAgent, type QueuedTask } from 'ampmesh/client';
import { sleep } from '../../../client/connection/index.ts';
import type { TasksPlan } from '../plans/plan.ts';
import { isGentle } from '../plans/severity.ts';
import { describeError, type Simulation, type Workload } from '../simulation.ts';

const queueName = 'mails';
const triesMax = 3;

export async function startTasks(simulation: Simulation, plan: TasksPlan): Promise<Workload> {
  const { owner, supervisor, breach } = simulation;
  const queue = owner.queue<number, number>(queueName, { timeoutMs: Infinity });
  /** The task of each attempt. An attempt's result is its position here. */
  const attempts: number[] = [];
  const results: Promise<number | string>[] = [];

  async function handle({ value }: QueuedTask<number>): Promise<number> {
    const { ms, failsOnce } = plan.tasks[value]!;
    const isFirst = !attempts.includes(value);
    const position = attempts.push(value) - 1;

    await sleep(ms);
    if (failsOnce && isFirst) throw new Error('planned');
    return position;
  }

  async function checkTask(at: number): Promise<void> {
    const result = await results[at];
    const shown = await queue.show(`mail${at}`);

    if (typeof result === 'string') {
      const isDead = shown.state === 'dead' && shown.attempts.length >= triesMax;
      if (!isDead || isGentle(simulation.plan)) {
        breach('a task is lost', `task ${at} is ${shown.state}: ${result}`);
      }
    } else if (attempts[result!] !== at || (await queue.result(`mail${at}`)) !== result) {
      breach('a task has two results', `task ${at}`);
    }
  }

  const mailer = defineAgent({
    name: 'mailer',
    onStart(self) {
      self.agent
        .queue<number, number>(queueName)
        .serve(handle, { concurrency: 2, onProblem: () => undefined });
    },
  });
  await supervisor.start(plan.nodes, mailer);

  return {
    async run() {
      for (const [at, { afterMs, key }] of plan.tasks.entries()) {
        await sleep(afterMs);
        const id = await queue.add(at, { id: `mail${at}`, key });
        results.push(queue.result(id).catch(describeError));
      }
      await Promise.all(results);
    },

    async check() {
      await Promise.all(plan.tasks.map((_, at) => checkTask(at)));

      const ordered = await Promise.all(results.filter((_, at) => plan.tasks[at]!.key !== undefined));
      const positions = ordered.filter((result) => typeof result === 'number');
      if (positions.some((position, at) => position < positions[at - 1]!)) {
        breach('the tasks of a key change their order', attempts);
      }
    },
  };
}
