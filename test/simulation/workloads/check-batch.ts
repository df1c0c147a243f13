/** The promises of docs/batches.md and docs/reference/runs.md. */
import type { RunShown } from 'ampmesh/client';
import type { BatchInput } from '../../../apps/batches/read-batch.ts';
import type { BatchPlan, FaultKind } from '../plans/plan.ts';
import { areSpared, type Simulation } from '../simulation.ts';
import type { BatchWorkers } from './batch-workers.ts';

export interface SettledBatch {
  readonly shown: RunShown & { readonly kind: 'batch' };
  readonly inputs: readonly BatchInput[];
}

type Limit = BatchPlan['budget'];

/** No plan needs more. */
const enough = { calls: 1_000, tokens: 5_000_000 };

const countOf = (log: readonly number[], number: number) => log.filter((entry) => entry === number).length;

export class BatchChecks {
  readonly #simulation: Simulation;
  readonly #plan: BatchPlan;
  readonly #workers: BatchWorkers;
  /** By the number of a done input: how often it had begun by then. */
  readonly #done = new Map<number, number>();

  constructor(simulation: Simulation, plan: BatchPlan, workers: BatchWorkers) {
    this.#simulation = simulation;
    this.#plan = plan;
    this.#workers = workers;
  }

  /** `tokens` is strict only with a shared model. */
  checkLimit(limit: Limit): void {
    if (limit === undefined) return;
    const { provider, breach } = this.#simulation;
    const bill = provider.billOf('batch');

    for (const kind of provider.server ? (['calls', 'tokens'] as const) : (['calls'] as const)) {
      if (bill[kind] > limit[kind]) breach(`a batch exceeds its ${kind}`, `${bill[kind]} of ${limit[kind]}`);
    }
  }

  /** What holds after any faults. */
  checkResults({ shown, inputs }: SettledBatch): void {
    const { breach } = this.#simulation;
    const { begun, acted, isForced } = this.#workers;
    const hasEffects = this.#plan.skill === 'pay';

    const isComplete = inputs.every(({ input }, at) => input === String(at + 1));
    if (!isComplete || inputs.length !== this.#plan.inputs.length) {
      breach('a batch loses inputs', inputs.length);
    }
    for (const [state, count] of Object.entries(shown.batch.counts)) {
      const listed = inputs.filter((input) => input.state === state).length;
      if (listed !== count) breach('a batch miscounts', `${count} ${state}, but ${listed} in its results`);
    }

    for (const { number, state, output, error } of inputs) {
      const detail = `input ${number} is ${state}: ${error}`;
      const effectCount = countOf(acted, number);

      if (state === 'running' && shown.endedAt) breach('an ended batch has a running input', detail);
      if (state === 'done' && output !== this.#workers.outputOf(number)) breach('a wrong output', detail);
      if (state === 'done' && effectCount === 0) breach('a done input has not run', detail);
      if (hasEffects && !isForced && effectCount > 1) breach('an input acts twice', detail);
      if (hasEffects && !isForced && effectCount > 0 && (state === 'waiting' || state === 'failed')) {
        breach('a batch forgets an effect', detail);
      }

      const earlier = this.#done.get(number);
      if (earlier !== undefined && (state !== 'done' || (hasEffects && earlier < countOf(begun, number)))) {
        breach('a done input runs again', detail);
      }
      if (state === 'done') this.#done.set(number, countOf(begun, number));
    }
  }

  /** With healthy workers, only the plan itself keeps an input from being done. */
  checkFirstEnd({ shown, inputs }: SettledBatch, limit: Limit): void {
    const { breach } = this.#simulation;
    const { timeoutMs, operations, skill } = this.#plan;
    if (!this.#areWorkersSpared) return;

    const isTight = this.#isTight;
    const isCancelled = operations.some(({ kind }) => kind === 'cancel');
    const pause = shown.batch.pause?.cause;
    if (pause !== undefined && !(pause === 'budget' && isTight)) {
      breach(`a batch pauses for its ${pause}`, `${shown.note} with ${JSON.stringify(limit)}`);
    }

    for (const { number, state, error } of inputs) {
      const isExplained = {
        done: !this.#plan.inputs[number - 1]!.isBroken,
        waiting: pause !== undefined || isCancelled,
        running: pause !== undefined || isCancelled,
        failed:
          this.#plan.inputs[number - 1]!.isBroken || (isTight && skill === 'pay') || timeoutMs !== undefined,
        unknown: timeoutMs !== undefined,
      }[state];
      if (!isExplained) breach(`an input with a healthy worker is ${state}`, `input ${number}: ${error}`);
    }
  }

  /** After a repair, with an ample budget, in the healed mesh. */
  checkRetriedEnd({ shown, inputs }: SettledBatch): void {
    const { breach, provider } = this.#simulation;
    const { skill, timeoutMs, operations } = this.#plan;

    for (const { number, state, error } of inputs) {
      const mayStay =
        state === 'done' || (state === 'unknown' && (skill === 'pay' || timeoutMs !== undefined));
      if (!mayStay) breach(`a retry leaves an input ${state}`, `input ${number}: ${error}; ${shown.note}`);
    }

    const { bill, forfeited } = shown.batch;
    const isInterrupted =
      timeoutMs !== undefined || (skill !== 'pay' && operations.some(({ kind }) => kind === 'cancel'));
    if (!this.#areWorkersSpared || isInterrupted) return;
    // The runner itself holds the lease of a durable run. And a refused branch ends a handler whose other branch still spends.
    const mayForfeit = skill === 'count' || (this.#isTight && this.#plan.inputs.some(({ second }) => second));
    if (forfeited !== undefined && !mayForfeit) {
      breach('a batch with healthy workers forfeits', JSON.stringify(forfeited));
    }

    // The provider bills a call that has broken off, but states no usage for it.
    if (this.#has('modelRestart') || bill?.unknown !== undefined) return;
    const billed = provider.billOf('batch');
    if (bill?.calls !== billed.calls || bill.tokens !== billed.tokens) {
      breach('the bill of a batch is wrong', `${JSON.stringify(bill)}, but ${JSON.stringify(billed)}`);
    }
  }

  get #isTight(): boolean {
    const { calls, tokens } = this.#plan.budget ?? enough;
    return calls < enough.calls || tokens < enough.tokens;
  }

  get #areWorkersSpared(): boolean {
    return areSpared(this.#simulation, this.#plan.nodes, this.#simulation.plan.model?.node);
  }

  #has(kind: FaultKind): boolean {
    return this.#simulation.faults.some((fault) => fault.kind === kind);
  }
}
