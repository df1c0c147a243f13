/** The ledgers of serving nodes, with keepers that answer after 10 ms. */
import { setImmediate } from 'node:timers/promises';
import { vi } from 'vitest';
import { allow, findDemand } from '../../node/model-sharing/allowance.ts';
import type { AskKeepers } from '../../node/model-sharing/ask-keepers.ts';
import { Ledger, type LedgerComponents } from '../../node/model-sharing/ledger.ts';
import type { BudgetLimit } from '../../protocol/models/model-budgets.ts';
import type { ModelServer } from '../../protocol/models/shared-models.ts';
import { createSimDisk } from '../../sim/shell/sim-store.ts';
import { askLeader, openMemoryRows } from './memory-ledgers.ts';

/** A token costs 0.001. */
export const model = { name: 'mini', price: { in: 1_000, out: 1_000 } };
export const serverOf = (budget?: ModelServer['budget'], name = 'llm') => ({ name, budget }) as ModelServer;
const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

export function openServingMesh(shopLimits: BudgetLimit[] = []) {
  const rows = openMemoryRows();
  const keepers = { state: 'up' as 'up' | 'away' | 'old', requestCount: 0 };

  const connect = (node: string): AskKeepers =>
    async function askKeepers(verb, terms) {
      keepers.requestCount += 1;
      await sleep(10);
      if (keepers.state === 'away') throw new Error('No majority.');
      return keepers.state === 'old' ? undefined : (askLeader(rows, verb, terms, { node }) as never);
    };

  /** With the same `store`, the node has restarted. */
  function startNode(node: string, init: Partial<LedgerComponents> = {}) {
    let woken = Promise.withResolvers<void>();
    function wake(): void {
      woken.resolve();
      woken = Promise.withResolvers();
    }

    const parts = {
      store: createSimDisk().open(),
      nowMs: () => Date.now(),
      limitsOf: (payer: string) => (payer === 'shop' ? shopLimits : []),
      askKeepers: connect(node),
      temporaryName: undefined,
      onLeased: vi.fn(wake),
      onFatal: vi.fn(),
      ...init,
    };
    const ledger = new Ledger(parts);

    /** Waits as a call does that reads 10 tokens and may write 90. Resolves with its end, or with why it is refused. */
    async function admit(server: ModelServer, payer: string, run = '') {
      const demand = { input: 10, inputMax: 10, output: 90, answers: 1, isContinued: false };
      for (;;) {
        const verdict = allow(ledger.listHeadroom(server, payer), model, demand);
        if (verdict !== 'wait' && 'usedUp' in verdict) {
          return verdict.usedUp.outage ?? verdict.usedUp.explain();
        }

        if (verdict !== 'wait') {
          const settle = ledger.reserve(server, { payer, agent: 'poet', run }, model, verdict);
          ledger.flush();
          return (written = verdict.outputMax ?? 90) => {
            settle({ input: 10, output: written, cost: (10 + written) / 1_000 });
            wake();
            return 10 + written;
          };
        }
        ledger.want(server, payer, findDemand([model], demand));
        await woken.promise;
      }
    }

    /** Resolves with the tokens of up to `count` calls in a row, each of which takes 100 ms. */
    async function spend(server: ModelServer, payer: string, count = Infinity): Promise<number> {
      let spent = 0;
      for (let made = 0; made < count; made++) {
        const end = await admit(server, payer);
        if (typeof end === 'string') break;
        await sleep(100);
        spent += end();
      }
      return spent;
    }

    const readLeft = async (server: ModelServer, payer?: string) =>
      (await ledger.readBudgets(server, payer)).map(({ left }) => left);
    return { ...parts, ledger, admit, spend, readLeft };
  }

  return { keepers, connect, startNode };
}

/** Lets fake time pass until the work has ended. */
export async function finish<Value>(work: Promise<Value>): Promise<Value> {
  let isOver = false;
  void Promise.allSettled([work]).then(() => (isOver = true));

  for (let stepCount = 0; stepCount < 5_000; stepCount++) {
    await setImmediate();
    if (isOver) return work;
    vi.advanceTimersToNextTimer();
  }
  throw new Error('The work does not end.');
}
