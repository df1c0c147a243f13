/** Waits for a belief. `python/ampmesh/graph/await_belief.py` does the same. */
import type { CountedBelief } from '../../../crdt/graph/index.ts';
import { AmpError, isErrorNamed } from '../../../protocol/errors.ts';
import type { Agent } from '../../connection/index.ts';
import { readBelief } from './beliefs.ts';
import type { BeliefWait } from './graph-types.ts';
import { space, type Topic } from './own-claims.ts';

const timeoutMsDefault = 60_000;
/** No event comes for a change during a reconnect, or if the node has no room for another subscription. */
const lookMs = 5_000;

/** The waits of one agent for one predicate, by subject. They share a subscription. */
interface Watch {
  readonly listeners: Map<string, Set<() => void>>;
  unsubscribe(): void;
}

const watchesByAgent = new WeakMap<Agent, Map<string, Watch>>();

/** @throws AmpError AMP-1505 with the belief's last `status` in its facts, or the reason of the signal */
export async function awaitBelief(
  agent: Agent,
  signal: AbortSignal,
  topic: Topic,
  { waitFor, timeoutMs = timeoutMsDefault }: BeliefWait,
): Promise<CountedBelief> {
  signal.throwIfAborted();
  const ended = new AbortController();
  let changed = Promise.withResolvers<void>();
  let belief: CountedBelief | undefined;
  const abort = () => ended.abort(signal.reason);
  const timer = setTimeout(() => ended.abort(describeTimeout(topic, belief, timeoutMs)), timeoutMs);
  const stopListening = listen(agent, topic, () => changed.resolve());
  const looks = setInterval(() => changed.resolve(), lookMs);
  signal.addEventListener('abort', abort);
  ended.signal.addEventListener('abort', () => changed.resolve());

  try {
    for (;;) {
      belief = await readBelief(agent, ended.signal, topic).catch((error: unknown) => {
        // A busy node has not answered in time.
        if (isErrorNamed(error, 'timed-out')) return belief;
        throw error;
      });
      if (belief !== undefined && (waitFor === 'value' || belief.status === 'fact')) return belief;

      await changed.promise;
      ended.signal.throwIfAborted();
      changed = Promise.withResolvers();
    }
  } finally {
    clearTimeout(timer);
    clearInterval(looks);
    stopListening();
    signal.removeEventListener('abort', abort);
  }
}

/** Returns a function that stops. */
function listen(agent: Agent, { subject, predicate }: Topic, listener: () => void): () => void {
  const watches = watchesByAgent.get(agent) ?? new Map<string, Watch>();
  const watch = watches.get(predicate) ?? subscribe(agent, predicate);
  const listeners = watch.listeners.get(subject) ?? new Set();
  watchesByAgent.set(agent, watches.set(predicate, watch));
  watch.listeners.set(subject, listeners.add(listener));

  return () => {
    listeners.delete(listener);
    if (listeners.size === 0) watch.listeners.delete(subject);
    if (watch.listeners.size > 0) return;

    watch.unsubscribe();
    watches.delete(predicate);
  };
}

function subscribe(agent: Agent, predicate: string): Watch {
  const listeners: Watch['listeners'] = new Map();
  const unsubscribe = agent.subscribe({ topic: 'graph', space, predicate, by: 'voices' }, ({ changes }) => {
    for (const { subject } of changes as { subject?: string }[]) {
      // A change without a subject may concern any subject, so notify all listeners.
      const sets = subject === undefined ? [...listeners.values()] : [listeners.get(subject) ?? []];
      for (const listener of sets.flatMap((set) => [...set])) listener();
    }
  });
  return { listeners, unsubscribe };
}

function describeTimeout(topic: Topic, belief: CountedBelief | undefined, timeoutMs: number): AmpError {
  const state = belief === undefined ? 'no value' : `the status ${belief.status}`;
  const what = `"${topic.predicate}" of "${topic.subject}" still had ${state} after ${timeoutMs} ms.`;
  const advice = 'Check that an agent sets it, and for a fact that others confirm it. Or raise `timeoutMs`.';
  return new AmpError('AMP-1505', what, { ...topic, status: belief?.status }, undefined, advice);
}
