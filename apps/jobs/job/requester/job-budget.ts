/**
 * The requester's budget for one job. A member requests a grant before each expert call, then reports its spending and
 * returns the rest. So no member holds unused budget, and the total stays within the limit.
 */

import type { Agent, DeliveredOf } from '../../../../client/connection/index.ts';
import { within } from '../../../../client/internal.ts';
import type { Space } from '../../../../client/space/index.ts';
import type { Did } from '../../../../protocol/brand.ts';
import {
  type Amount,
  addAmounts,
  amountMax,
  fitsCeiling,
  mapAmount,
  nothing,
  subtractAmounts,
} from '../../../../protocol/budget/amount.ts';
import { addSpending, findExcess, type Spending } from '../../../../protocol/budget/spending.ts';
import { type JobMessage, jobMessage, readJobMessage } from '../../../../protocol/job/messages.ts';

export interface JobSpending extends Spending {
  /** Usage per agent. Agents that reported none are omitted. */
  readonly by: readonly (Spending & { readonly agent: Did })[];
}

export interface JobBudget {
  /** Records spending outside a grant, such as for evaluating the request. */
  noteSpent(agent: Did, spent: Spending): void;
  /** Takes a member's report of its usage. `grant` is the grant that it returns. */
  receive(from: Did, report: JobMessage, grant?: string): void;
  /** Answers the grant requests of a space's members. Returns a function that stops. */
  serve(space: string): () => void;
  spent(): JobSpending;
  /** The spending that did not happen in this space: by earlier teams, and for evaluating the request. */
  spentOutside(): JobSpending['by'];
  /**
   * After the requester has moved to another node: asks the members for their totals and records the spending that it
   * missed.
   */
  recount(space: Space, before: JobSpending['by']): Promise<void>;
}

/** Timeout for a recount, because members that are gone never report their totals. */
const recountMs = 5_000;
const microsPerUnit = 1_000_000;
/** A grant with no report for this long (ms) is presumed lost with its holder. Longer than one call takes. */
const silentMs = 180_000;

export function createJobBudget(
  agent: Agent,
  limit: Spending | undefined,
  onProblem: (problem: unknown) => void,
): JobBudget {
  /** The amount that is neither spent nor granted. */
  let available = toAmount(limit ?? {}, amountMax);
  const granted = new Map<string, Amount>();
  const reports = new Map<Did, Spending>();
  let outside = new Map<Did, Spending>();
  /** The usage of each member's last call, which predicts its next call. */
  const lastCalls = new Map<string, Amount>();
  const waiting: DeliveredOf<'progress'>[] = [];
  /** The grant requests already seen. A member repeats its request, because the requester may have moved. */
  const received = new Set<string>();
  /** For each unsettled grant: its holder and the spending reported so far. */
  const unsettled = new Map<string, readonly [Did, Spending]>();
  /** The calls that each member has begun and not finished. */
  const running = new Map<Did, Spending>();
  /** For each open grant: the timer after which the grant counts as fully spent. */
  const timers = new Map<string, ReturnType<typeof setTimeout>>();

  function noteSpent(from: Did, spent: Spending): void {
    if (Object.keys(spent).length === 0) return;
    reports.set(from, addSpending(reports.get(from) ?? {}, spent));
    charge(toAmount(spent, 0));
  }

  /** Charges spending that has already happened, even beyond the budget. */
  function charge(amount: Amount): void {
    available = subtractAmounts(available, amount);
  }

  function open(grant: string, amount: Amount): void {
    charge(amount);
    granted.set(grant, amount);
    watchGrant(grant);
  }

  function watchGrant(grant: string): void {
    clearTimeout(timers.get(grant));
    const lose = (): void => {
      granted.delete(grant);
      grantNext();
    };
    timers.set(grant, setTimeout(lose, silentMs));
  }

  function settle(from: Did, grant: string, spent: Spending): void {
    clearTimeout(timers.get(grant));
    timers.delete(grant);
    unsettled.delete(grant);
    const amount = toAmount(spent, 0);
    if (Object.keys(spent).length > 0) {
      reports.set(from, addSpending(reports.get(from) ?? {}, spent));
      lastCalls.set(from, amount);
    }
    available = subtractAmounts(addAmounts(available, granted.get(grant) ?? nothing), amount);
    granted.delete(grant);
    grantNext();
  }

  /**
   * Serves waiting grant requests with half of what is left, or as much as the last call used. If less is available,
   * they wait for returns.
   */
  function grantNext(): void {
    while (waiting.length > 0) {
      const [request] = waiting;
      const need = lastCalls.get(request!.from) ?? { ...nothing, calls: 1 };
      const isThere = fitsCeiling(need, available) && isSomethingLeft(available);
      if (!isThere && granted.size > 0) return;
      waiting.shift();
      const amount: Amount = {
        ...mapAmount((kind) => Math.max(need[kind], Math.floor(available[kind] / 2))),
        calls: Math.max(need.calls ?? 1, Math.floor((available.calls ?? 0) / 2)),
      };
      if (isThere) open(request!.id, amount);
      answer(request!, isThere ? toSpending(amount, limit ?? {}) : false);
    }
  }

  function answer({ id, from, task, space }: DeliveredOf<'progress'>, grant: Spending | false): void {
    const place = space === undefined ? {} : { space };
    agent.send({ ...jobMessage(task, { grant }), ...place, to: from, parent: id }).catch(onProblem);
  }

  async function recount(space: Space, before: JobSpending['by']): Promise<void> {
    outside = new Map(before.map(({ agent: spender, ...spent }) => [spender, spent]));
    const awaited = new Set(space.members().filter((did) => did !== agent.did));
    const done = Promise.withResolvers<void>();
    const stop = agent.on('message', (message) => {
      const from = message.from as Did;
      const { total } = readJobMessage(message);
      if (message.space !== space.id || total === undefined || !awaited.delete(from)) return;
      noteSpent(from, findExcess(addSpending(outside.get(from) ?? {}, total), reports.get(from) ?? {}));
      if (awaited.size === 0) done.resolve();
    });
    const request = { ...jobMessage(space.id, { wantsTotal: true }), space: space.id };
    for (const to of awaited) agent.send({ ...request, to }).catch(onProblem);
    await within(done.promise, recountMs);
    stop();
  }

  function receive(from: Did, report: JobMessage, grant = ''): void {
    if (report.running !== undefined) running.set(from, report.running);
    if (report.spent !== undefined) settle(from, grant, report.spent);
  }

  return {
    recount,
    receive,
    noteSpent(from, spent) {
      outside.set(from, addSpending(outside.get(from) ?? {}, spent));
      noteSpent(from, spent);
    },
    spentOutside: () => [...outside].map(([spender, spent]) => ({ agent: spender, ...spent })),
    serve(space) {
      const stop = agent.on('message', (message) => {
        if (message.type !== 'progress' || message.to !== agent.did || message.space !== space) return;
        const report = readJobMessage(message);
        receive(message.from as Did, report, message.parent);
        if (report.spentSoFar !== undefined && message.parent !== undefined && timers.has(message.parent)) {
          unsettled.set(message.parent, [message.from as Did, report.spentSoFar]);
          watchGrant(message.parent);
        }
        const id = report.wantsGrant === true ? message.id : report.stillWants;
        if (id === undefined || received.has(id)) return;
        received.add(id);
        waiting.push({ ...message, id });
        grantNext();
      });
      return () => {
        stop();
        for (const timer of timers.values()) clearTimeout(timer);
      };
    },
    spent() {
      const all = new Map(reports);
      for (const [spender, spent] of [...unsettled.values(), ...running]) {
        if (Object.keys(spent).length > 0) all.set(spender, addSpending(all.get(spender) ?? {}, spent));
      }
      const by = [...all].map(([spender, spent]) => ({ agent: spender, ...spent }));
      return { ...[...all.values()].reduce(addSpending, {}), by };
    },
  };
}

/** Converts a `Spending` to an `Amount`, using `rest` for absent fields. */
function toAmount({ tokens, cost, calls }: Spending, rest: number): Amount {
  const whole = (value: number): number => Math.min(amountMax, Math.ceil(value));
  return {
    tokens: whole(tokens ?? rest),
    moneyMicros: cost === undefined ? rest : whole(cost * microsPerUnit),
    timeMs: rest,
    calls: whole(calls ?? rest),
  };
}

/** Converts an amount to a `Spending` that has only the fields that `limit` sets. */
function toSpending({ tokens, moneyMicros, calls }: Amount, limit: Spending): Spending {
  return {
    ...(limit.tokens === undefined ? {} : { tokens }),
    ...(limit.cost === undefined ? {} : { cost: moneyMicros / microsPerUnit }),
    ...(limit.calls === undefined || calls === undefined ? {} : { calls }),
  };
}

function isSomethingLeft({ tokens, moneyMicros, calls = 0 }: Amount): boolean {
  return tokens > 0 && moneyMicros > 0 && calls > 0;
}
