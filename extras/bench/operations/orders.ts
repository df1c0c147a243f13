/** What `bench operations` asks of its parties, and what they share. */
import type { NodeAddress } from '../../../client.ts';

export type Way = 'typescript' | 'python' | 'thin' | 'http' | 'nats' | 'jetstream';

export interface PartyInit {
  readonly way: Way;
  /** One process has all workers, and another the requester. */
  readonly isWorker: boolean;
  /** The requester's node, and then one for each worker. For NATS, the servers. */
  readonly nodes: readonly NodeAddress[];
}

export interface Order {
  readonly operation:
    | 'call'
    | 'stream'
    | 'keyed'
    | 'coalition'
    | 'vote'
    | 'publish'
    | 'claim'
    | 'set'
    | 'queue';
  /** The bytes of its text, or the number of its items or parts. */
  readonly size: number;
}

/** Each one throws for a wrong result. */
export type Operations = Partial<
  Record<Order['operation'], (size: number, lane: number) => Promise<unknown>>
>;

/** The operations that run at once in a busy round, each in a lane of its own. */
export const busyLaneCount = 64;

const prose = 'The pump in the north field was checked, and its valve is dry. ';
let count = 0;

/** No two are equal, so that nothing counts as a repeat. */
export const makeText = (size = 60) =>
  `${count++} ${prose.repeat(Math.ceil(size / prose.length))}`.slice(0, size);

export const listWords = (length: number) => Array.from({ length }, (_, at) => ` word${at}`);

/** The names of skills, agents, topics and queues, which the ways must not share. */
export const nameIn = (way: Way) => (name: string | number) => `${way}_${name}`;
