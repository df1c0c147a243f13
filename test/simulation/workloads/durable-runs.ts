/** Calls of counters with keys, each a durable run of two steps. A counter lists its calls, which shows their order. */
import { defineAgent, defineSkill, type Self } from 'ampmesh/client';
import { sleep } from '../../../client/connection/index.ts';
import { factsOf } from '../../../protocol/fields-of.ts';
import { findViolations, type Operation } from '../../client/durable-runs/history.ts';
import type { DurableCall, DurableRunsPlan } from '../plans/plan.ts';
import { isGentle } from '../plans/severity.ts';
import { describeError, type Simulation, type Workload } from '../simulation.ts';

const state = { name: 'counter', initial: { ids: [] as number[] } };
const add = defineSkill({ name: 'add', description: 'Adds to a counter', state });
const addLive = defineSkill({ name: 'addLive', description: 'Adds aloud', state, stream: true, live: true });
const list = defineSkill({ name: 'list', description: 'Lists the counted calls', state });

/** A call that has lost this many replicas may be set aside. */
const lostReplicasMax = 3;

export async function startDurableRuns(simulation: Simulation, plan: DurableRunsPlan): Promise<Workload> {
  const { mesh, breach, note } = simulation;
  const operations: Operation[] = [];
  /** By call: the steps and undos that have begun. */
  const logs = plan.calls.map((): string[] => []);
  const returned = new Set<number>();
  const submitted = new Set<number>();
  let clock = 0;

  async function handle(
    id: number,
    self: Self,
    work: { readonly state: typeof state.initial },
  ): Promise<string> {
    const { ms, hasUndo, throws } = plan.calls[id]!;
    const log = logs[id]!;
    const hadFinishedFirst = log.includes('second');
    simulation.supervisor.noteHandler(self, work);

    for (const name of ['first', 'second']) {
      function begin(): void {
        note(`run ${id} takes its ${name} step`);
        if (returned.has(id)) breach('a step starts after its call has returned', `run ${id}`);
        if (name === 'first' && hadFinishedFirst) breach('a finished step runs again', `run ${id}`);
        log.push(name);
      }
      await self.step(name, begin, hasUndo ? { undo: () => void log.push(`undo ${name}`) } : {});
      await sleep(ms / 2);
    }
    if (throws) throw new Error('planned');
    return String(work.state.ids.push(id));
  }

  /** Returns the counter's value, or `unknown` for a submitted call. */
  async function send(id: number, { how, key, timeoutMs }: DurableCall): Promise<Operation['result']> {
    const init = { key, ...(timeoutMs && { timeoutMs }) };
    if (how === 'read') return JSON.parse(await mesh.user.call(list, '', init)).length;
    if (how === 'call') return Number(await mesh.user.call(add, String(id), init));
    if (how === 'submit') {
      await mesh.user.submit(add, String(id), { key });
      submitted.add(id);
      return 'unknown';
    }

    const items: string[] = [];
    const onRestart = () => items.splice(0);
    for await (const item of mesh.user.stream(addLive, String(id), { ...init, onRestart })) items.push(item);
    if (items.length !== 2 || items[0] !== 'begun') breach('a live stream has wrong items', items);
    return Number(items[1]);
  }

  async function call(planned: DurableCall, id: number): Promise<void> {
    const { atMs, key, how, throws, timeoutMs } = planned;
    await sleep(atMs);
    const start = clock++;

    const result = await send(id, planned).catch((error: unknown) => {
      const mayFail = throws || timeoutMs !== undefined || !isGentle(simulation.plan);
      if (!mayFail) breach('a hidden fault fails a durable run', `run ${id}: ${describeError(error)}`);
      note(`run ${id} fails: ${describeError(error)}`);
      return String(factsOf(error).outcome);
    });
    note(`run ${id} returns ${result}`);
    if (typeof result === 'number') returned.add(id);
    operations.push({ id, key, isRead: how === 'read', start, end: clock++, result });
  }

  async function checkKey(key: string, own: readonly Operation[]): Promise<void> {
    const ids: number[] = JSON.parse(await mesh.user.call(list, '', { key, timeoutMs: 600_000 }));
    for (const violation of findViolations(own, ids)) {
      breach('a key is not linearizable', `${violation}: ${ids}`);
    }

    const mayBeSetAside = !isGentle(simulation.plan) && simulation.faults.length >= lostReplicasMax;
    for (const { id } of own) {
      const { hasUndo, throws } = plan.calls[id]!;
      const log = logs[id]!;
      const detail = `run ${id}: ${log}`;

      if (ids.includes(id)) {
        if (log.some((entry) => entry.startsWith('undo'))) breach('a committed run is undone', detail);
      } else if (!mayBeSetAside) {
        if (submitted.has(id) && !throws) breach('a submitted call is lost', detail);
        if (hasUndo && log.includes('first') && !log.includes('undo first')) {
          breach('a failed run is not undone', detail);
        }
      }
    }
  }

  const skills = [
    add.handle((id, self, work) => handle(Number(id), self, work)),
    addLive.handle(async function* (id, self, work) {
      yield 'begun';
      yield await handle(Number(id), self, work);
    }),
    list.handle((_, __, work) => JSON.stringify(work.state.ids)),
  ];
  await simulation.supervisor.start(plan.nodes, defineAgent({ name: 'bank', skills }));

  return {
    run: () => Promise.all(plan.calls.map(call)),
    async check() {
      await Promise.all(
        [...Map.groupBy(operations, ({ key }) => key)].map(([key, own]) => checkKey(key, own)),
      );
    },
  };
}
