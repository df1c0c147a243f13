/**
 * A chain is one event and all that follows from it: the reactions to it, their calls, and the events that those cause.
 * Its text is `id/depth/name/…`. An event carries that text, and work carries it in its terms.
 * `python/ampmesh/protocol/chain.py` does the same.
 */
import { sha256 } from '@noble/hashes/sha2.js';
import { toHex, utf8 } from '../../bytes.ts';

export interface Chain {
  /** Follows from the first event, so all who react to it agree. */
  readonly id: string;
  /** The first event has the depth 1. */
  readonly depth: number;
  /** The agents that have caused the latest events, each once, the latest last. */
  readonly circle: readonly string[];
}

/** In the `ext` of a topic's message. Claims and traces have the field `chain`. */
export const chainMark = 'amp/chain';
export const chainForm = /^[0-9a-f]{16}\/\d{1,9}(\/[\w.~-]{1,24}){0,6}$/;

const circleMax = 6;
const depthMax = 999_999_999;

/** @param event identifies the first event */
export function beginChain(event: string): Chain {
  return { id: toHex(sha256(utf8(event)).subarray(0, 8)), depth: 1, circle: [] };
}

/** The chain of an event that this agent causes. Those before the agent's previous turn are not part of its circle. */
export function extendChain({ id, depth, circle }: Chain, agent: string): Chain {
  const name = agent.replaceAll(/[^\w.~-]/gu, '_').slice(0, 24);
  const since = circle.slice(circle.indexOf(name) + 1);
  return { id, depth: Math.min(depth + 1, depthMax), circle: [...since, name].slice(-circleMax) };
}

export const formatChain = ({ id, depth, circle }: Chain): string => [id, depth, ...circle].join('/');

export function parseChain(text: unknown): Chain | undefined {
  if (typeof text !== 'string' || !chainForm.test(text)) return undefined;
  const [id = '', depth, ...circle] = text.split('/');
  return { id, depth: Number(depth), circle };
}
