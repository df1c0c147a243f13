/**
 * A request's consent to texts in OpenTelemetry spans. It travels down as an entry of the `tracestate`, and each answer
 * says whether it still holds. Whatever loses either of them shows no texts. `python/ampmesh/protocol/show_mark.py`
 * does the same.
 *
 * An agent on the raw protocol may pass the entry on, also past an `audience`. So it names the end of its sender's DID.
 */
import { tracestateLengthMax } from './trace-context.ts';

/** Among the features of one connection: the node enforces an audience for this agent. */
export const audienceFeature = 'has-audience';
/** In the `ext` of a ballot, a broadcast and an offer, which have no `tracestate`. */
export const showMark = 'amp/show';

const entryStart = 'ampmesh-show=';

const entryOf = (sender: string) => entryStart + sender.slice(-5);

export function hasShowEntry(tracestate: unknown, sender: string): boolean {
  if (typeof tracestate !== 'string' || !tracestate.includes(entryStart)) return false;
  return tracestate.split(',').includes(entryOf(sender));
}

export function removeShowEntry(tracestate: string | undefined): string | undefined {
  if (typeof tracestate !== 'string' || !tracestate.includes(entryStart)) return tracestate;
  const others = tracestate.split(',').filter((entry) => !entry.trim().startsWith(entryStart));
  return others.join() || undefined;
}

/** If the entry does not fit beside the others, the consent ends here. */
export function addShowEntry(tracestate: string | undefined, sender: string): string | undefined {
  const whole = tracestate ? `${tracestate},${entryOf(sender)}` : entryOf(sender);
  return whole.length <= tracestateLengthMax ? whole : tracestate;
}
