/** A thin agent's use of queues: the methods that add and await tasks, and the workers that call `onTask`. */
import * as z from 'zod';
import { queueRequests } from '../../protocol/queue/requests.ts';
import { within } from '../connection/index.ts';
import { openScope, type RunningAgent, readScope, recordMethod, runInScope } from '../define/index.ts';
import type { Queue, QueuedTask } from '../queue/index.ts';
import type { AgentCalls } from './agent-calls.ts';
import type { JoinFrame } from './frames.ts';
import { type Given, type Method, method } from './method.ts';
import { anyValue } from './results.ts';

const text = z.string();
const taskTerms = queueRequests.add.shape.tasks.element.pick({
  id: true,
  label: true,
  priority: true,
  delayMs: true,
  key: true,
  limit: true,
  after: true,
  on: true,
  keys: true,
  tries: true,
  timeoutMs: true,
  deadlineMs: true,
}).shape;
const shownTask = z.object({
  id: text,
  state: text,
  reason: text.optional(),
});
/** As long as the library waits for its own handlers. */
const drainMsDefault = 30_000;
/** Without an answer by then, the leases of the tasks expire instead. */
const giveBackMs = 1_000;

/** In a durable run, each of these is a step. */
function queueMethod<Shape extends z.ZodRawShape>(
  kind: string,
  summary: string,
  shape: Shape,
  result: z.ZodType,
  run: (queue: Queue, value: Given<Shape>, stepId: string | undefined) => Promise<unknown>,
): Record<string, Method> {
  const row = method(summary, { queue: text, ...shape }, result, (given, { openQueue }) => {
    const { queue, ...value } = given as { queue: string };
    const isStep = readScope()?.journal?.isCleaningUp === false;
    const act = (name: string, fields: object) =>
      run(openQueue(name), fields as Given<Shape>, isStep ? readScope()?.within?.step.id : undefined);
    return recordMethod(kind, act, {}, undefined)(queue, value);
  });
  return { [kind]: row };
}

export const queueMethods: Readonly<Record<string, Method>> = {
  ...queueMethod(
    'queue.add',
    'Stores a task in a [queue](../queues.md), and returns its id. Adding the same `id` again creates no second task.',
    { value: anyValue, ...taskTerms },
    text,
    // A step that was in flight at a crash runs again.
    (queue, { value, ...terms }, stepId) => queue.add(value, { id: stepId, ...terms }),
  ),
  ...queueMethod(
    'queue.result',
    'Waits for the result of a task. It fails with AMP-2003 if the task is dead or cancelled.',
    { id: text },
    anyValue,
    (queue, { id }) => queue.result(id, { signal: readScope()?.signal }),
  ),
  ...queueMethod(
    'queue.show',
    'Returns the state of a task.',
    { id: text },
    shownTask,
    async (queue, { id }) => shownTask.parse(await queue.show(id)),
  ),
  ...queueMethod('queue.cancel', 'Cancels a task.', { id: text }, shownTask, async (queue, { id }) =>
    shownTask.parse(await queue.cancel(id)),
  ),
};

/** Starts a worker for each queue. Returns the agent with a `stop` that also waits for their tasks. */
export function serveQueues(
  self: RunningAgent,
  queues: NonNullable<JoinFrame['queues']>,
  calls: AgentCalls,
  onProblem: (problem: unknown) => void,
): RunningAgent {
  function work(queue: string, { id, attempt, key, isLastTry, value, signal, giveUp }: QueuedTask) {
    const head = { method: 'onTask', queue, task: { id, attempt, key, isLastTry }, value } as const;
    return runInScope(openScope({ traceparent: undefined, ...readScope(), signal }), () =>
      calls.call(head, { onReply: ({ error }) => error?.isFinal && giveUp(error.message) }),
    );
  }

  const workers = queues.map(({ name, concurrency }) =>
    self.agent.queue(name).serve((task) => work(name, task), { concurrency, onProblem }),
  );
  for (const { ended } of workers) ended.catch(onProblem);

  async function stop(drainMs = drainMsDefault): Promise<void> {
    const untilMs = Date.now() + drainMs;
    const stopWorkers = (giveBack: boolean) =>
      Promise.allSettled(workers.map((worker) => worker.stop({ giveBack })));
    await within(stopWorkers(false), drainMs);
    await within(stopWorkers(true), giveBackMs);
    await self.stop(Math.max(0, untilMs - Date.now()));
  }

  return workers.length === 0 ? self : { ...self, stop };
}
