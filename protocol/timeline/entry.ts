/** One line of the timeline, and the event that it comes from. */

import { fieldsOf } from '../fields-of.ts';

export interface LoggedEvent {
  readonly kind: string;
  readonly atMs: number;
  /** The name of the node that logged it. */
  readonly node: string;
  readonly [fact: string]: unknown;
}

export interface Sentence {
  readonly kind:
    | 'goal'
    | 'bid'
    | 'award'
    | 'result'
    | 'replacement'
    | 'claim'
    | 'question'
    | 'ballot'
    | 'outcome'
    | 'machine'
    | 'problem'
    | 'message'
    | 'log'
    | 'routine';
  /** The name of an agent or a machine. */
  readonly who: string;
  readonly what: string;
  /** The reason, or the numbers. */
  readonly detail?: string | undefined;
  readonly isFault?: boolean | undefined;
}

/** An entry's texts come from agents, so make them printable before you show them. */
export interface TimelineEntry extends Sentence {
  readonly atMs: number;
  /** The id of its coalition, contract or vote. */
  readonly topic?: string | undefined;
}

/** Routine events are the connections of agents, and deliveries. Only `ampmesh events` lists them. */
export const isRoutine = ({ kind }: Sentence) => kind === 'routine';

export function formatEntry({ who, what, detail }: Sentence): string {
  return `${who} ${what}${detail ? ` (${detail})` : ''}`;
}

/** The name that the event gives to an agent or a node, or else the end of its DID. */
export function nameIn({ names }: LoggedEvent, did: unknown): string {
  return String(fieldsOf(names)[String(did)] ?? `…${String(did).slice(-8)}`);
}

/** Names the agents of the field `missing`, and counts the agents that the field omits. */
export function listMissing(event: LoggedEvent): string {
  const names = ((event.missing ?? []) as readonly string[]).map((did) => nameIn(event, did)).sort();
  const moreCount = Number(event.missingCount ?? 0) - names.length;
  return names.join(', ') + (moreCount > 0 ? ` and ${moreCount} more` : '');
}
