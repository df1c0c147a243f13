/**
 * The scope of running work: its signal, its deadline, its trace and its request's terms. Everything that gives work, and waits
 * for it, takes them from here. `python/ampmesh/define/scope.py` does the same.
 *
 * A handler's own end cancels nothing. Its requester cancels, and its account limits. So what outlives a success is the
 * agent's own work, and what outlives a failure stays on the account.
 */
import type { Payer, RequestTerms } from '../../protocol/calls/index.ts';
import { toPlainSignal } from './plain-signal.ts';

export interface WorkTerms {
  /** Aborted when the requester cancels. */
  readonly signal: AbortSignal;
  /** If this is absent, the handler's calls keep their own deadlines. */
  readonly deadlineAt?: number | undefined;
  readonly traceparent: string | undefined;
  /** These terms never have a user, a listener or consent. */
  readonly terms?: RequestTerms | undefined;
  /** The requester. */
  readonly from?: string | undefined;
  /** Set in a call with a key, whose deadline moves with each suspension. */
  readonly journal?: { readonly idle: { readonly deadlineAt: number } } | undefined;
}

/** The state that changes while a handler runs. The scopes of the handler's steps share this state. */
export interface WorkLife {
  /** How many methods of `self` it waits for. */
  waitCount: number;
  isOver: boolean;
  /** The scope of the branches that outlive a failure. */
  rest?: WorkScope;
}

export interface WorkScope extends WorkTerms {
  readonly life: WorkLife;
}

const hooks = globalThis.process?.getBuiltinModule?.('node:async_hooks');
const storage = hooks && new hooks.AsyncLocalStorage<WorkScope | undefined>();

/** Without it, as in a browser, only the `self` that a handler is given knows its scope. */
export const hasAmbientScope = storage !== undefined;

export const openWorkScope = <Terms extends WorkTerms>(terms: Terms): Terms & WorkScope => ({
  life: { waitCount: 0, isOver: false },
  ...terms,
});

export const runInWorkScope = <Value>(scope: WorkScope | undefined, run: () => Value): Value =>
  storage ? storage.run(scope, run) : run();

/** Returns the scope that the running code has inherited, even if its handler is over. */
export const peekWorkScope = () => storage?.getStore();

/** Returns the running handler's scope, or `undefined` for the agent's own work. */
export function readWorkScope(bound?: WorkScope): WorkScope | undefined {
  const scope = bound ?? peekWorkScope();
  return scope?.life.isOver ? scope.life.rest : scope;
}

/** Returns whether the handler leaves a branch that may go on spending after the bill is made. */
export function endScope(scope: WorkScope, hasFailed: boolean): boolean {
  const { life, signal, traceparent, terms, from } = scope;
  life.isOver = true;
  if (!hasFailed || terms?.account === undefined) return false;

  life.rest = openWorkScope({ signal: neverAborted(), traceparent, terms, from });
  return life.waitCount > 0 && !signal.aborted;
}

/** Runs the work on a queue's task, which has a payer of its own, also inside a handler. */
export async function runForPayer<Value>(payer: Payer | undefined, work: () => Value): Promise<Value> {
  const outer = readWorkScope();
  if (outer !== undefined) {
    const isSame = payer === outer.terms?.payer;
    return runInWorkScope(isSame ? outer : { ...outer, terms: { ...outer.terms, payer } }, work);
  }
  if (payer === undefined) return work();

  const scope = openWorkScope({ signal: neverAborted(), traceparent: undefined, terms: { payer } });
  try {
    return await runInWorkScope(scope, work);
  } finally {
    endScope(scope, false);
  }
}

/**
 * A signal for a scope that ends only when the agent stops. Each scope gets its own signal, because Node.js warns
 * about a signal with many listeners.
 */
export const neverAborted = () => new AbortController().signal;

/** Aborts when the scope is cancelled, or one of the others aborts. */
export function signalIn(
  scope: WorkScope | undefined,
  first: AbortSignal | undefined,
  second?: AbortSignal,
): AbortSignal {
  const all = [first, scope?.signal, second].filter((signal) => signal !== undefined);
  return all.length === 1 ? all[0]! : AbortSignal.any(all.map(toPlainSignal));
}

/** The time by which the handler's calls must end. */
export const deadlineIn = (scope: WorkScope | undefined) =>
  scope?.journal?.idle.deadlineAt ?? scope?.deadlineAt ?? Infinity;
