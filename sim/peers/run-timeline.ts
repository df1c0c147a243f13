/** The timeline of a simulated run: the events of all nodes, the agents' logs, and the faults that the scenario injects. */

import type { MeshPeer } from '../../node/runtime/mesh-peer.ts';
import { presentEvent } from '../../node/runtime/present-event.ts';
import type { NodeId } from '../../protocol/brand.ts';
import { fieldsOf } from '../../protocol/fields-of.ts';
import { createDescriber, isRoutine, type TimelineEntry } from '../../protocol/timeline/index.ts';
import type { RunEvent } from '../scenario/model.ts';
import type { PeerWorld } from './peer-world.ts';
import type { Witness } from './sim-agent.ts';

/** About 1 MB for each run. */
const entriesMax = 5_000;
const logCharsMax = 1_000;

/** The fault that the scenario applies to a machine now. Faults of single links belong to no machine. */
export function findFault(world: PeerWorld, place: number): string | undefined {
  const { peer, bootCount } = world.places[place]!;
  if (peer === undefined) return bootCount === 0 ? undefined : 'crashed';
  return world.machines?.faultOf(place) ?? world.faults?.faultOf(place, world.kernel.nowTick);
}

export class RunTimeline implements Witness {
  readonly #world: PeerWorld;
  readonly #listener: Witness;
  readonly #startMs: number;
  readonly #describe = createDescriber();
  readonly #events: RunEvent[] = [];
  /** By place. */
  readonly #faults: (string | undefined)[] = [];
  #omittedCount = 0;

  constructor(world: PeerWorld, listener: Witness) {
    this.#world = world;
    this.#listener = listener;
    this.#startMs = world.nowMs;
  }

  /** Call it for each life of a node. */
  watch(peer: MeshPeer): void {
    const place = this.#world.gossip.indexOf(peer.self);
    peer.events.watch((stored) => {
      // In a large mesh these are most events, and none is in the timeline.
      if (stored.kind === 'peer-up' || stored.kind === 'peer-down') return;

      const event = presentEvent(peer, stored);
      const nodes = [event.peer ?? [], event.peers ?? []].flat() as NodeId[];
      const machines = nodes.map((node) => [node, `n${this.#world.gossip.indexOf(node)}`]);
      const names = { ...fieldsOf(event.names), ...Object.fromEntries(machines) };
      // A machine that is cut off accuses all others.
      if (nodes.length > 0 && findFault(this.#world, place) !== undefined) return;

      for (const entry of this.#describe({ ...event, names })) if (!isRoutine(entry)) this.#add(entry, place);
    });
  }

  logged(place: number, who: string, text: string, isWarning: boolean): void {
    const short = text.length > logCharsMax ? `${text.slice(0, logCharsMax)}…` : text;
    this.#add({ kind: 'log', who, what: `${isWarning ? 'warns' : 'logs'}: ${short}` }, place);
  }

  crashed(place: number): void {
    this.#checkFault(place);
  }

  /** Polls, because a packet rule begins and ends without an event. */
  look(): void {
    for (const { index } of this.#world.places) this.#checkFault(index);
  }

  result(): readonly RunEvent[] {
    if (this.#omittedCount === 0) return [...this.#events];
    const text = `omits the ${this.#omittedCount} later entries`;
    const { atMs } = this.#events.at(-1)!;
    return [...this.#events, { atMs, what: 'timeline', kind: 'problem', who: 'simulator', text }];
  }

  #checkFault(place: number): void {
    const fault = findFault(this.#world, place);
    if (fault === this.#faults[place]) return;
    this.#faults[place] = fault;

    const what = fault === undefined ? 'works again' : `is ${fault}`;
    const isFault = fault !== undefined;
    this.#add({ kind: 'machine', who: `machine n${place}`, what, detail: 'by the scenario', isFault }, place);
  }

  #add(sentence: Omit<TimelineEntry, 'atMs'>, place: number): void {
    const atMs = this.#world.nowMs - this.#startMs;
    this.#listener.described?.({ ...sentence, atMs }, place);

    const { kind, who, what: text, detail } = sentence;
    if (this.#events.length === entriesMax) this.#omittedCount++;
    else this.#events.push({ atMs, what: 'timeline', kind, who, text, ...(detail && { detail }) });
  }
}
