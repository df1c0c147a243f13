/** Four workers, of which the first can be sick, behind each way to hand out work. */
import {
  ask,
  callForProposals,
  composeAnswer,
  connectAgent,
  createAgentKey,
  defineAgent,
  defineSkill,
  getDone,
  serveModel,
  serveWork,
} from '../../../client.ts';
import type { TestMesh } from '../../../testing/index.ts';
import { pause } from './scene.ts';

/** Does one task on the worker with this number. */
export type Work = (worker: number, input: string) => Promise<string>;
/** Starts the workers, and returns a function that has one task done. */
export type Way = (
  mesh: TestMesh,
  workers: readonly number[],
  work: Work,
  concurrency?: number,
) => Promise<(input: string) => Promise<unknown>>;

export const sicknesses = {
  fails: () => pause(20).then(() => Promise.reject(new Error('The key has expired'))),
  hangs: () => pause(9e7),
  slow: () => pause(50_000),
  flaps: (): Promise<unknown> => (Date.now() % 20_000 < 10_000 ? sicknesses.fails() : pause(1_000)),
};

const description = 'Weighs a parcel';
export const weigh = defineSkill({ name: 'weigh', description, readOnly: true });
export const skillFor = (sickness: string) => defineSkill({ name: sickness, description, readOnly: true });
const keyed = defineSkill({ name: 'weigh', description, state: { name: 'scales', initial: {} } });

/** The sick one bids highest. */
function startBidders(...[mesh, workers, work, concurrency]: Parameters<Way>) {
  const agents = workers.map((at) =>
    defineAgent({
      name: `worker${at}`,
      onBid: () => (at === 0 ? 0.99 : 0.6),
      skills: [weigh.handle((input) => work(at, String(input)), { ...(concurrency && { concurrency }) })],
    }),
  );
  return mesh.startOn(1, ...agents);
}

async function connectWorker(mesh: TestMesh, at: number) {
  const key = await createAgentKey();
  return connectAgent({
    name: `worker${at}`,
    key,
    capabilities: [{ text: description }],
    nodes: [mesh.addresses[1]!],
  });
}

export const ways = {
  async call(mesh, ...rest) {
    await startBidders(mesh, ...rest);
    return (input) => mesh.user.call(weigh, input, { timeoutMs: rest[2] ? 3_600_000 : 60_000 });
  },

  async 'call with a key'(mesh, workers, work, concurrency) {
    const handle = (at: number) =>
      keyed.handle((input) => work(at, String(input)), { ...(concurrency && { concurrency }) });
    await mesh.startOn(1, ...workers.map((at) => defineAgent({ name: `worker${at}`, skills: [handle(at)] })));
    return (input) =>
      mesh.user.call(keyed, input, { key: input, timeoutMs: concurrency ? 3_600_000 : 60_000 });
  },

  async queue(mesh, workers, work, concurrency) {
    const agents = await mesh.startOn(1, ...workers.map((at) => defineAgent({ name: `worker${at}` })));
    for (const [at, { agent }] of agents.entries()) {
      agent.queue<string>('parcels').serve(({ value }) => work(workers[at]!, value), {
        concurrency: concurrency ?? 1,
        onProblem: () => undefined,
      });
    }

    const queue = mesh.user.agent.queue('parcels');
    return async (input) =>
      queue.result(await queue.add(input, { timeoutMs: concurrency ? undefined : 60_000 }));
  },

  async coalition(mesh, ...rest) {
    await startBidders(mesh, ...rest);
    return (input) => mesh.user.formCoalition({ goal: 'Weigh', parts: { parcel: weigh.with(input) } });
  },

  async contract(mesh, ...rest) {
    const to = (await startBidders(mesh, ...rest)).map(({ did }) => did);
    const terms = {
      to,
      skills: [description],
      bidMs: 1_000,

      leaseMs: 10_000,
      endMs: 60_000,
    };
    return async (content) => {
      const outcome = await callForProposals(mesh.user.agent, { ...terms, content });
      if (!JSON.stringify(outcome).includes('"weighed"')) throw new Error(JSON.stringify(outcome));
    };
  },

  async getDone(mesh, workers, work) {
    for (const at of workers) {
      serveWork(await connectWorker(mesh, at), { work: ({ content }) => work(at, String(content)) });
    }
    return (input) => getDone(mesh.user.agent, { capability: description }, input, { deadlineMs: 60_000 });
  },

  async ask(mesh, workers, work) {
    for (const at of workers) {
      const call = async () => ({ text: `It is ${await work(at, '')}.`, tokenCount: 1 });
      const models = [{ name: `model${at}`, call }];
      serveModel(await connectWorker(mesh, at), { can: description, models, onProblem: () => undefined });
    }
    return async (input) => {
      const result = await ask(mesh.user.agent, { query: `Weigh ${input}`, deadlineMs: 60_000 });
      if (!composeAnswer(result).text.includes('It is weighed')) throw new Error(result.end);
    };
  },
} satisfies Record<string, Way>;

/** Work takes a second, so three workers are half busy. */
const gapMs = 700;

/** Starts tasks at a steady rate. The p95 is that of the second half. */
export async function applyLoad(count: number, run: (input: string) => Promise<unknown>) {
  const runs = [];
  for (let at = 0; at < count; at++) {
    const startedAt = Date.now();
    runs.push(
      Promise.allSettled([run(`parcel ${at}`)]).then(([{ status }]) => ({
        status,
        ms: Date.now() - startedAt,
      })),
    );
    await pause(gapMs);
  }

  const ends = await Promise.all(runs);
  const times = ends
    .slice(count / 2)
    .map(({ ms }) => ms)
    .sort((a, b) => a - b);
  return {
    failedCount: ends.filter(({ status }) => status === 'rejected').length,
    p95Ms: times[Math.ceil(0.95 * times.length) - 1]!,
  };
}
