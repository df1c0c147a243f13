/** Durable runs in both languages that wait for an approval, while their workers and keepers change their release. */
import { expect, onTestFinished } from 'vitest';
import { defineAgent, defineSkill, startAgents } from '../../client.ts';
import { until } from '../harness/nodes.ts';
import { startDurableWorker, type WorkerInit } from './start-durable-worker.ts';

/** By machine. The first machine is also the one that goes back. */
const languages = ['typescript', 'python'] as const;
const timeoutMs = 850_000;

interface Run {
  readonly invoice: string;
  readonly approval: string;
  readonly result: Promise<unknown>;
}

/** Needs three nodes. The caller uses the last one. */
export async function startWaitingRuns(nodes: readonly WorkerInit['node'][], home: string, release: string) {
  const entries: string[] = [];
  const book = defineSkill({ name: 'book', description: 'Books an entry in the ledger' });
  const skills = [book.handle((entry) => `entry ${entries.push(entry)}`)];
  const self = (await startAgents([defineAgent({ name: 'ledger', skills })], { nodes: [nodes[2]!] }))[0]!;
  onTestFinished(() => self.agent.close());

  const stops = new Map<number, () => Promise<unknown>>();
  const runs: Run[] = [];

  async function startWorker(at: number, release: string): Promise<void> {
    const language = languages[at];
    if (language === undefined) return;

    stops.set(at, await startDurableWorker({ kind: 'paying', language, release, home, node: nodes[at]! }));
    await until(async () =>
      (await self.agent.listAgents()).some(
        (agent) => agent.name === language && agent.capabilities.length > 0,
      ),
    );
  }

  /** Starts one run in each language, and returns when both wait. */
  async function beginRuns(): Promise<void> {
    for (const name of languages) {
      const invoice = `${name}-${runs.length}`;
      const pay = defineSkill({ name, description: 'Pays an invoice once it is approved', state: { name } });
      const asked = Promise.withResolvers<string>();
      const result = self.call(pay, invoice, {
        key: invoice,
        timeoutMs,
        onWaiting: ({ approvals }) => approvals.map(({ id }) => asked.resolve(id)),
      });
      result.catch(asked.reject);
      runs.push({ invoice, approval: await asked.promise, result });
    }
  }

  /** Approves every run, checks that each has made each of its calls once, and returns their number. */
  async function endRuns(approve: (id: string) => Promise<unknown>): Promise<number> {
    const listEntries = (verb: string) => runs.map(({ invoice }) => `${verb} ${invoice}`);
    const findEntry = (entry: string) => `entry ${entries.indexOf(entry) + 1}`;
    expect(entries).toEqual(listEntries('reserve'));

    for (const { invoice, approval, result } of runs) {
      await approve(approval);
      expect(await result).toBe(`${findEntry(`reserve ${invoice}`)}, ${findEntry(`pay ${invoice}`)}`);
    }
    expect(entries).toEqual([...listEntries('reserve'), ...listEntries('pay')]);
    return runs.length;
  }

  for (const at of languages.keys()) await startWorker(at, release);
  return { startWorker, stopWorker: (at: number) => stops.get(at)?.(), beginRuns, endRuns };
}
