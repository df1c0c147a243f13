/** Counts the messages that one subscription has missed. python/ampmesh/connection/topic_gaps.py has the same rules. */
import type { Did } from '../../protocol/brand.ts';
import { streamsMax, type TopicHead, type TopicPosition } from '../../protocol/delivery/topic-position.ts';

/** Messages of one publisher that did not reach a subscriber. */
export interface TopicGap {
  readonly topic: string;
  readonly from: Did;
  readonly count: number;
}

interface Hole {
  readonly first: number;
  readonly last: number;
  readonly tick: number;
}

interface Stream extends Omit<TopicGap, 'count'> {
  highest: number;
  holes: Hole[];
  heardTick: number;
  heardAt: number;
}

/** Waits are counted in ticks, so that a process that was paused reads its backlog first. */
const tickMs = 1_000;
/** Gossip reorders messages, and repairs losses for five seconds. */
const quietTicks = 5;
/** While the stream flows, a repair may wait behind other messages. */
const busyTicks = 15;

export const describeGap = ({ topic, from, count }: TopicGap) =>
  `Missed ${count} of the messages that ${from} published on the topic ${topic}.`;

export class TopicGaps {
  readonly #onGap: (gap: TopicGap) => void;
  /** The latest last. */
  readonly #streams = new Map<string, Stream>();
  readonly #incomplete = new Set<Stream>();
  /** An unknown stream's messages are expected from this time on. */
  #since = Date.now();
  #tick = 0;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(onGap: (gap: TopicGap) => void) {
    this.#onGap = onGap;
  }

  /** Notes that the message at this position exists, and whether it has just arrived. */
  see(head: TopicHead, hasArrived: boolean): void {
    const { number } = head.position;
    const stream = this.#open(head);
    if (number > stream.highest) {
      stream.holes.push({ first: stream.highest + 1, last: number, tick: this.#tick });
    }
    stream.highest = Math.max(stream.highest, number);

    if (hasArrived) {
      stream.heardTick = this.#tick;
      fill(stream.holes, number);
    }
    if (stream.holes.length === 0) return;

    this.#incomplete.add(stream);
    this.#timer ??= setTimeout(() => this.#report(), tickMs);
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#incomplete.clear();
  }

  #open({ from, topic, position }: TopicHead): Stream {
    const key = `${from} ${position.stream}`;
    const stream = this.#streams.get(key) ?? {
      topic,
      from: from as Did,
      highest: this.#countEarlier(position),
      holes: [],
      heardTick: this.#tick,
      heardAt: 0,
    };
    stream.heardAt = Date.now();
    this.#streams.delete(key);
    this.#streams.set(key, stream);

    if (this.#streams.size > streamsMax) {
      const [oldest, { heardAt }] = this.#streams.entries().next().value!;
      this.#streams.delete(oldest);
      this.#since = heardAt;
    }
    return stream;
  }

  /** How many messages of a stream may be older than the subscription. */
  #countEarlier({ number, burstFirst, startedAt, burstAt, sentAt }: TopicPosition): number {
    const clockAheadMs = Math.max(0, sentAt - Date.now());
    const since = this.#since + clockAheadMs;
    if (startedAt > since) return 0;
    return burstAt > since ? burstFirst - 1 : number;
  }

  #report(): void {
    this.#tick += 1;
    this.#timer = this.#incomplete.size > 0 ? setTimeout(() => this.#report(), tickMs) : undefined;

    for (const stream of this.#incomplete) {
      const { topic, from, holes, heardTick } = stream;
      const waitTicks = this.#tick - heardTick > quietTicks ? quietTicks : busyTicks;
      const isLost = ({ tick }: Hole) => this.#tick - tick > waitTicks;
      stream.holes = holes.filter((hole) => !isLost(hole));
      if (stream.holes.length === 0) this.#incomplete.delete(stream);

      const count = holes.filter(isLost).reduce((sum, { first, last }) => sum + last - first + 1, 0);
      if (count > 0) this.#onGap({ topic, from, count });
    }
  }
}

function fill(holes: Hole[], number: number): void {
  const at = holes.findLastIndex(({ first }) => first <= number);
  const hole = holes[at];
  if (hole === undefined || hole.last < number) return;

  const sides = [
    { ...hole, last: number - 1 },
    { ...hole, first: number + 1 },
  ];
  holes.splice(at, 1, ...sides.filter(({ first, last }) => first <= last));
}
