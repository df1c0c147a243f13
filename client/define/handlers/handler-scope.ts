/** What the handlers of a defined agent have in their scope beyond its terms: a slot, a journal, a user and a listener. */
import {
  causeOf,
  listCauses,
  markCause,
  markOrigin,
  type Origin,
  originOf,
} from '../../../protocol/calls/index.ts';
import type { Place, TextConsent } from '../../calls/index.ts';
import type { RunReporter } from '../../request/index.ts';
import {
  openWorkScope,
  peekWorkScope,
  readWorkScope,
  runInWorkScope,
  type WorkLife,
  type WorkTerms,
} from '../../scope/index.ts';
import type { Journal } from '../journal/journal.ts';
import type { Step } from '../journal/journal-types.ts';

export interface ScopeTerms extends WorkTerms {
  /** For a reply: the latest time at which its LLM calls are cancelled. */
  readonly wantedUntil?: number | undefined;
  /** The handler reacts to an event, so nobody waits for it. */
  readonly isReaction?: boolean;
  /** Only the handler of a skill holds a place. */
  readonly place?: ScopePlace;
  /** Learns that a wait for an LLM or a person begins or ends. */
  readonly onCost?: ((wait: unknown, isOpen: boolean) => void) | undefined;
  /** The keys, as `state/key`, that this handler and the handlers that wait for it hold. */
  readonly held?: readonly string[] | undefined;
  /** Those of the handler's skill. */
  readonly approvers?: readonly string[] | undefined;
  /** Set in a call with a key. */
  readonly journal?: Journal | undefined;
  /** The step whose function is running. */
  readonly step?: Step | undefined;
  /** The step that records the running method of `self`. */
  readonly within?: RunningStep | undefined;
  /** The same object for a handler and for its checks and undos, which may use its `self`. */
  readonly family?: object | undefined;
  /** Set if the work has a user or a listener. Read it with `readRequest`. */
  readonly request?: HandlerRequest | undefined;
  /** Set if the request consents to texts in spans. Read it with `readConsent`. */
  readonly consent?: TextConsent | undefined;
  /** The running method is one of the `self` that this handler was given. */
  readonly isOwnSelf?: boolean;
  /** A thin agent has named this handler in its call, so no queue has mixed up the context. */
  readonly isExplicit?: boolean;
}

export interface HandlerRequest {
  /** The origin that the handler's calls and parts pass on. */
  readonly origin: Origin;
  /** Gives a question the same id in each attempt at this work. */
  readonly asker: { readonly id: string; readonly counts: Map<string, number> };
  /** Set if the listener takes events. */
  readonly reporter?: RunReporter | undefined;
}

interface ScopePlace extends Pick<Place, 'freeDuring'> {
  readonly lendDuring?: Place['freeDuring'];
  /** The program has written its `concurrency`. */
  readonly isChosen?: boolean;
  readonly isOfBatch?: boolean | undefined;
}

export interface RunningStep {
  readonly journal: Journal;
  readonly step: Step;
}

interface HandlerLife extends WorkLife {
  /** The handler has waited for an agent, an LLM or a person. */
  hasAskedOthers?: boolean;
  /** How many of the handler's waits for an agent, an LLM or a person are open. */
  askingCount?: number;
  /** When the latest of them ended. */
  answeredAtMs?: number;
  /** One of the handler's waits has failed. */
  hasFailedWait?: boolean;
  /**
   * The handler has waited for an LLM or a person. For a reply, an LLM call of its nested work counts too.
   */
  hasHadCost?: boolean;
  /** A budget has refused a call of `modelClient`. */
  refusal?: Error;
  /** The error of its latest wait for an LLM or an agent, until it begins another. */
  lastFailure?: unknown;
}

export interface Scope extends ScopeTerms {
  readonly life: HandlerLife;
}

export const openScope = (terms: ScopeTerms): Scope => openWorkScope(terms);

export const runInScope = <Value>(scope: Scope | undefined, run: () => Value): Value =>
  runInWorkScope(scope, run);

// Only this module opens scopes with a journal, and all its other fields are optional.
export const readScope = readWorkScope as (bound?: Scope) => Scope | undefined;
export const peekScope = peekWorkScope as () => Scope | undefined;

export const familyOf = (scope: Scope): object => scope.family ?? scope.life;

/** Runs a handler. A framework may hide that a budget has refused its LLM call, and return half an answer. */
export async function runToEnd<Value>(scope: Scope, handler: () => Value): Promise<Awaited<Value>> {
  try {
    const value = await runInScope(scope, handler);
    if (scope.life.refusal === undefined) return value;
  } catch (error) {
    inheritFailure(error, scope.life.lastFailure);
    if (scope.life.refusal === undefined) throw error;
  }
  throw scope.life.refusal;
}

/** Runs code whose own error is a verdict, as in a check. Such an error inherits nothing from a failed call before it. */
export async function runAsVerdict<Value>(run: () => Value): Promise<Awaited<Value>> {
  const life = peekScope()?.life;
  try {
    return await run();
  } finally {
    if (life !== undefined) life.lastFailure = undefined;
  }
}

/** A handler or its framework may throw an error of its own in place of a failed call's. */
function inheritFailure(error: unknown, failure: unknown): void {
  if (causeOf(error) !== undefined || listCauses(error).includes(failure as Error)) return;

  markCause(error, causeOf(failure));
  if (originOf(failure) === 'llm' && originOf(error) === undefined) markOrigin(error, 'llm');
}
