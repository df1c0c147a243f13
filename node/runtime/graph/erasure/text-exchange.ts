/**
 * Fetches the sealed texts that did not come with their frames. It also
 * tells the agents that hold a copy which claims are erased.
 */
import { type MemoryBody, namesPerPacketMax } from '../../../../crdt/exchange/index.ts';
import { readSeal } from '../../../../crdt/texts/index.ts';
import type { Did, NodeId, SpaceId } from '../../../../protocol/brand.ts';
import type { PeerCore } from '../../core/index.ts';
import type { MemorySpace } from '../memory-space.ts';
import type { StoredTexts } from './stored-texts.ts';

/** The pause between requests doubles while they bring nothing. */
const pauseMs = { min: 200, max: 10_000 };

export interface TextExchangeComponents {
  readonly core: PeerCore;
  readonly storedTexts: StoredTexts;
  readonly spaces: ReadonlyMap<SpaceId, MemorySpace>;
  /** The other nodes that may have texts of the space. */
  readonly sources: (id: SpaceId) => readonly NodeId[];
  readonly send: (to: NodeId | Did, body: MemoryBody) => void;
}

export class TextExchange {
  readonly #parts: TextExchangeComponents;
  readonly #fetching = new Set<SpaceId>();

  constructor(parts: TextExchangeComponents) {
    this.#parts = parts;
  }

  /** Starts to fetch a space's missing texts. Call this whenever the space may have come to lack a text. */
  fetchMissing({ id, texts }: MemorySpace): void {
    if (texts.missingCount > 0 && !this.#fetching.has(id)) this.#askAfter(id, pauseMs.min);
  }

  #askAfter(id: SpaceId, waitMs: number): void {
    const { core, spaces, sources } = this.#parts;
    this.#fetching.add(id);

    core.timers.apply(
      'claim-texts',
      { type: 'set-timer', timer: id, dueAtMs: core.clock.nowMs() + waitMs },
      () => {
        const space = spaces.get(id);
        space?.reopen(space.texts.settleWanted());
        if (space === undefined || space.texts.missingCount === 0) return void this.#fetching.delete(id);

        const nodes = sources(id);
        this.#ask(space, nodes[core.rng.uint32() % nodes.length]);
        this.#askAfter(id, Math.min(pauseMs.max, 2 * waitMs));
      },
    );
  }

  #ask({ id, texts }: MemorySpace, node: NodeId | Did | undefined): void {
    const seals = [...texts.nextWanted(namesPerPacketMax)];
    if (node !== undefined && seals.length > 0) {
      this.#parts.send(node, { kind: 'want-texts', space: id, seals });
    }
  }

  /** Handles the texts of a verified message, before its frames are applied. */
  receive(space: MemorySpace, from: NodeId | Did, body: MemoryBody): void {
    if ('texts' in body && ['frames', 'page', 'texts'].includes(body.kind)) {
      space.texts.offer(body.texts ?? []);
    }

    if (body.kind === 'want-texts') {
      const texts = space.texts.pack(body.seals.flatMap((name) => readSeal(name) ?? []));
      if (texts.length > 0) this.#parts.send(from, { kind: 'texts', space: space.id, texts });
    }

    const settled = body.kind === 'texts' ? space.texts.settleWanted() : [];
    if (settled.length === 0) return;

    space.reopen(settled);
    this.#ask(space, from);
    this.#askAfter(space.id, pauseMs.max / 4);
  }

  sendErased(to: Did, space: SpaceId, entities = this.#parts.storedTexts.listErased(space)): void {
    for (let at = 0; at < entities.length; at += namesPerPacketMax) {
      this.#parts.send(to, { kind: 'erased', space, entities: entities.slice(at, at + namesPerPacketMax) });
    }
  }
}
