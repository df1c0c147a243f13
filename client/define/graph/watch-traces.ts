/** Follows the traces under a prefix. `python/ampmesh/graph/traces.py` does the same. */

import type { Sensed } from '../../../crdt/traces/index.ts';
import type { Chain } from '../../../protocol/calls/index.ts';
import { isErrorNamed } from '../../../protocol/errors.ts';
import { type DatedTrace, pageTraces, unlessAborted, waitFor } from '../../connection/index.ts';
import { whenUp } from '../agent/reconnect.ts';
import { chainOfEvent } from '../events/chains.ts';
import type { Self } from '../types.ts';

const space = 'commons';
/** Once this many traces have been added since the last reading, another reading drops the faded traces. */
const unreadMax = 10_000;

const keyOf = ({ kind, location }: Sensed) => `${kind} ${location}`;

/** Reports each trace under `prefix` that exists (unless `skipsOld`), appears or grows, until the agent stops. */
export async function watchTraces(
  { agent, signal }: Self,
  prefix: string,
  skipsOld: boolean,
  listener: (trace: Sensed, chain: Chain | undefined, at: number) => void,
): Promise<void> {
  let known = new Map<string, DatedTrace>();
  let isSkipping = skipsOld;

  function reportIfNew({ at, chain, ...trace }: DatedTrace): void {
    const before = known.get(keyOf(trace));
    const hasDeposit = at !== undefined && before?.at !== undefined && at > before.at;
    const hasAuthor = at !== undefined && trace.authors.length > (before?.authors.length ?? 0);
    if (!hasDeposit && !hasAuthor && trace.amount <= (before?.amount ?? 0)) return;
    listener(trace, chainOfEvent(chain, `${keyOf(trace)} ${at}`), at ?? 0);
  }

  async function readAll(): Promise<void> {
    const read = async () => pageTraces(agent, space, prefix);
    const all = (await unlessAborted(read(), signal)).filter(({ amount }) => amount > 0);
    if (!isSkipping) all.forEach(reportIfNew);
    isSkipping = false;
    known = new Map(all.map((trace) => [keyOf(trace), trace]));
  }

  /** Ends when the connection breaks, or all traces must be read again. */
  async function followEvents(): Promise<void> {
    const events: Record<string, unknown>[] = [];
    let wake: (() => void) | undefined;
    const add = (event: Record<string, unknown>) => {
      events.push(event);
      wake?.();
    };
    const unsubscribe = agent.subscribe({ topic: 'graph', space, traces: prefix }, add);
    const stopListening = agent.on('down', () => add({ complete: false }));

    try {
      await readAll();
      for (const knownMax = known.size + unreadMax; known.size < knownMax;) {
        if (events.length === 0) {
          await waitFor({ signal }, (resolve) => {
            wake = () => resolve();
            return [];
          });
        }

        const event = events.shift()!;
        if (!event.complete) return;
        for (const trace of event.traces as DatedTrace[]) {
          reportIfNew(trace);
          known.set(keyOf(trace), trace);
        }
      }
    } finally {
      unsubscribe();
      stopListening();
    }
  }

  for (;;) {
    try {
      await whenUp(agent, signal);
      await followEvents();
    } catch (error) {
      if (!isErrorNamed(error, 'timed-out')) throw error;
    }
  }
}
