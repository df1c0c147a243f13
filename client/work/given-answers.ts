/**
 * Makes repeatable awards idempotent. If a requester resends one after a crash, it gets the stored answer and the work
 * is not redone.
 */
import {
  type Agent,
  type AgentStore,
  createMemoryStore,
  type DeliveredOf,
  sendOrReport,
} from '../connection/index.ts';

/** The `ext` field that marks an award as safe to repeat. */
export const repeatableMark = 'amp/repeatable';

const bucket = 'task-answer/1';
/** Answers retained: more than a worker produces while a crashed requester is replaced. */
const keptMax = 1_024;

export function keepGivenAnswers(agent: Agent, store: AgentStore = createMemoryStore()) {
  // A task's id begins with its time, so the oldest come first.
  const kept = new Set([...store.keys(bucket)].sort());
  const stop = agent.on('sent', (message) => {
    const isAnswer = message.type === 'result' || message.type === 'failure' || message.type === 'decline';
    if (kept.size === 0 || !isAnswer) return;
    const key = `${message.task} ${message.fencing} ${message.to}`;
    const { amp, id, mesh, from, name, at, sig, delivery, ...said } = { delivery: undefined, ...message };
    if (kept.has(key)) store.save(bucket, key, JSON.stringify(said));
  });
  return {
    stop,
    /** True when this award was answered before: the answer is then on its way again. */
    repeat({ ext, task, fencing, from, id }: DeliveredOf<'award'>): boolean {
      if (ext?.[repeatableMark] !== true) return false;
      const key = `${task} ${fencing} ${from}`;
      const said = store.load(bucket, key);
      if (said !== undefined) void sendOrReport(agent, { ...JSON.parse(said), parent: id });
      else if (kept.add(key).size > keptMax) {
        const [oldest] = kept;
        kept.delete(oldest!);
        store.save(bucket, oldest!, null);
      }
      return said !== undefined;
    },
  };
}
