/** Keyed counters under load, and the check that their history is linearizable. */
import { z } from 'zod';
import { type AmpError, defineAgent, defineSkill, type Self } from '../../../client.ts';

/** A counter also stores which calls it has counted, so its final state shows the order in which they took effect. */
const state = { name: 'counter', initial: { ids: [] as number[] } };
const contract = { state, output: z.object({ count: z.int() }) };
export const increment = defineSkill({
  name: 'increment',
  description: 'Adds one to a counter',
  input: z.object({ id: z.int() }),
  ...contract,
});
const read = defineSkill({ name: 'read', description: 'Shows a counter', readOnly: true, ...contract });
const list = defineSkill({
  name: 'list',
  description: 'Lists the counted calls',
  output: z.object({ ids: z.array(z.int()) }),
  state,
});

/** @param pauseMs the time between reading and writing the state, in which a fault or another call could come */
export const defineCounter = (name: string, pauseMs: () => number) =>
  defineAgent({
    name,
    skills: [
      increment.handle(async ({ id }, self, work) => {
        const ids = [...work.state.ids, id];
        await self.sleep(pauseMs());
        work.state = { ids };
        return { count: ids.length };
      }),
      read.handle((_input, _self, work) => ({ count: work.state.ids.length })),
      list.handle((_input, _self, work) => work.state),
    ],
  });

export interface Operation {
  readonly id: number;
  readonly key: string;
  readonly isRead: boolean;
  /** Positions in the order of all calls and returns. */
  readonly start: number;
  readonly end: number;
  /** The count that the call returned, or the `outcome` of its error. */
  readonly result: number | string;
}

export interface LoadInit {
  readonly keyCount: number;
  readonly callCount: number;
  readonly atOnce: number;
  readonly timeoutMs: number;
  readonly pauseMs?: number;
  readonly random: () => number;
}

/** One call in five is a read. */
export async function runLoad(callers: readonly Self[], init: LoadInit): Promise<Operation[]> {
  const { keyCount, callCount, timeoutMs, pauseMs, random } = init;
  const history: Operation[] = [];
  let nextId = 0;
  let clock = 0;
  async function keepCalling(caller: Self): Promise<void> {
    while (nextId < callCount) {
      const id = nextId++;
      const start = clock++;
      const key = `k${Math.floor(random() * keyCount)}`;
      const isRead = random() < 0.2;
      const options = { key, timeoutMs };
      const result = await (isRead
        ? caller.call(read, '', options)
        : caller.call(increment, { id }, options)
      ).then(
        ({ count }) => count,
        (error: AmpError) => String(error.facts.outcome),
      );
      history.push({ id, key, isRead, start, end: clock++, result });
      if (pauseMs !== undefined) await caller.sleep(pauseMs);
    }
  }
  await Promise.all(
    Array.from({ length: init.atOnce }, (_, at) => keepCalling(callers[at % callers.length]!)),
  );
  return history;
}

/** Reads the final state of every key, and returns what contradicts a linearizable counter. */
export async function checkHistory(reader: Self, history: readonly Operation[]): Promise<string[]> {
  const checks = [...Map.groupBy(history, ({ key }) => key)].map(async ([key, operations]) =>
    findViolations(operations, (await reader.call(list, '', { key, timeoutMs: 120_000 })).ids),
  );
  return (await Promise.all(checks)).flat();
}

/**
 * `ids` fixes the only possible order of one key's calls. The history is linearizable if that order explains every
 * result, and puts no call before one that had ended when it began. A call with an unknown outcome never ends.
 */
export function findViolations(operations: readonly Operation[], ids: readonly number[]): string[] {
  const found: string[] = [];
  const ranked: { readonly operation: Operation; readonly rank: number }[] = [];
  const report = (operation: Operation, what: string) => found.push(`${JSON.stringify(operation)} ${what}`);
  if (ids.some((id) => !operations.some((operation) => operation.id === id && !operation.isRead))) {
    found.push('A foreign call counts.');
  }
  for (const operation of operations) {
    const { id, isRead, result } = operation;
    const count = ids.indexOf(id) + 1;
    if (ids.lastIndexOf(id) + 1 !== count) report(operation, 'was applied twice');
    if (typeof result === 'number' && (isRead ? result > ids.length : result !== count)) {
      report(operation, 'was lost');
    }
    if (typeof result === 'string' && result !== 'unknown' && count > 0) {
      report(operation, 'failed, but was applied');
    }
    if (count > 0) ranked.push({ operation, rank: count });
    if (isRead && typeof result === 'number') ranked.push({ operation, rank: result + 0.5 });
  }
  let latestStart = -1;
  for (const { operation } of ranked.sort(
    (a, b) => a.rank - b.rank || a.operation.start - b.operation.start,
  )) {
    if (typeof operation.result === 'number' && operation.end < latestStart) {
      report(operation, 'is out of order');
    }
    latestStart = Math.max(latestStart, operation.start);
  }
  return found;
}
