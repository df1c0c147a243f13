/** Notifies subscribed agents of graph and document changes, and broadcasts calls for help for needs in the graph. */

import type { GraphEffect } from '../../../crdt/index.ts';
import type { Did, SpaceId } from '../../../protocol/brand.ts';
import type { PeerCore } from '../core/index.ts';
import type { LocalAgents, Speaker } from '../presence/index.ts';
import { isEntityReadable } from './memory-reading.ts';
import { type DocumentUpdate, encodeUpdate } from './memory-shared.ts';
import type { MemorySpace } from './memory-space.ts';
import { nameSpace } from './own-graphs.ts';

export interface MemoryWatchComponents {
  readonly core: PeerCore;
  readonly agents: LocalAgents;
  readonly space: (id: SpaceId) => MemorySpace | undefined;
  readonly isMember: (space: SpaceId, agent: Did) => boolean;
  /** Broadcasts a call for help on behalf of an agent that recorded a need. */
  readonly speaker: Speaker;
}

export type WatchedEffect = Extract<GraphEffect, { type: 'notify' | 'call-for-help' | 'need-closed' }>;

export interface MemoryWatch {
  /** Subscribes to graph changes. The caller must have validated `filter`. */
  subscribe(agent: Did, subscription: string, space: MemorySpace, filter: object): void;
  isWatched(id: SpaceId): boolean;
  /** Renews the subscriptions of a space that was opened again. */
  resubscribe(space: MemorySpace): void;
  /** Subscribes to new updates of one document. */
  subscribeDocument(agent: Did, subscription: string, id: SpaceId, document: string): void;
  unsubscribe(agent: Did, subscription: string, spaces: Iterable<MemorySpace>): void;
  /** Ends all subscriptions of an agent that disconnected. */
  forget(agent: Did, spaces: Iterable<MemorySpace>): void;
  onGraph(id: SpaceId, effect: WatchedEffect): void;
  onDocuments(id: SpaceId, fresh: ReadonlyMap<string, readonly DocumentUpdate[]>): void;
}

const changesPerEventMax = 256;
/** Maximum number of document updates in one event. Each update is at most 24 KiB. */
const updatesPerEventMax = 4;

export function createMemoryWatch({
  core,
  agents,
  space,
  isMember,
  speaker,
}: MemoryWatchComponents): MemoryWatch {
  /** The filter of each graph subscription, by name and space. */
  const names = new Map<string, Map<SpaceId, object>>();
  /** `<space> <document>`, by subscription. */
  const documentOf = new Map<string, string>();

  function end(name: string, spaces: Iterable<MemorySpace>): void {
    documentOf.delete(name);
    if (!names.delete(name)) return;
    for (const memorySpace of spaces) memorySpace.tellGraph({ type: 'unsubscribe', subscription: name });
  }

  function notify(
    id: SpaceId,
    name: string,
    changes: readonly { readonly id: string; readonly status: string | undefined }[],
  ): void {
    const [did, subscription] = name.split(' ') as [Did, string];
    const view = space(id)?.graph.view;
    const shown = changes
      .map((change) => ({ ...change, entity: view?.find(change.id) }))
      .filter(({ entity, ...change }) =>
        isEntityReadable(change.id, entity?.body, (...blocks) => mayRead(id, did, blocks)),
      );
    if (shown.length === 0) return;
    core.turn.afterCommit(() => {
      for (let at = 0; at < shown.length; at += changesPerEventMax) {
        const event = {
          kind: 'graph',
          space: nameSpace(id),
          changes: shown.slice(at, at + changesPerEventMax),
        };
        agents.get(did)?.link?.send(JSON.stringify({ type: 'event', subscription, event }));
      }
    });
  }

  /** Checked for every event, because membership and scopes may have changed since the agent subscribed. */
  function mayRead(id: SpaceId, agent: Did, blocks: readonly string[]): boolean {
    return isMember(id, agent) && space(id)?.scopes().mayRead(agent, blocks) === true;
  }

  function notifyDocuments(id: SpaceId, fresh: ReadonlyMap<string, readonly DocumentUpdate[]>): void {
    for (const [name, place] of documentOf) {
      const document = place.slice(id.length + 1);
      const updates = place.startsWith(`${id} `) ? fresh.get(document) : undefined;
      if (updates === undefined) continue;
      const [did, subscription] = name.split(' ') as [Did, string];
      if (!mayRead(id, did, [`document/${document}`])) continue;
      for (let at = 0; at < updates.length; at += updatesPerEventMax) {
        const said = updates.slice(at, at + updatesPerEventMax).map(encodeUpdate);
        const event = { kind: 'document', space: id, document, updates: said };
        const text = JSON.stringify({ type: 'event', subscription, event });
        core.turn.afterCommit(() => agents.get(did)?.link?.send(text));
      }
    }
  }

  /** Only the node of the need's author broadcasts, so there is one call however many nodes see the need. */
  function callForHelp(id: SpaceId, need: string, capability: string): void {
    const author = agents.get(need.slice(0, need.indexOf('/')) as Did);
    if (author === undefined) return;
    core.note({ kind: 'call-for-help', space: id, need, agent: author.did });
    speaker.post(author, { type: 'broadcast', query: capability, context: { space: nameSpace(id), need } });
  }

  return {
    subscribe(agent, subscription, { id, tellGraph }, filter) {
      const name = nameOf(agent, subscription);
      tellGraph({ type: 'subscribe', subscription: name, filter: filter as never });
      names.set(name, (names.get(name) ?? new Map()).set(id, filter));
    },
    isWatched: (id) =>
      names.values().some((filters) => filters.has(id)) ||
      documentOf.values().some((place) => place.startsWith(`${id} `)),
    resubscribe({ id, tellGraph }) {
      for (const [subscription, filters] of names) {
        if (filters.has(id)) tellGraph({ type: 'subscribe', subscription, filter: filters.get(id)! });
      }
    },
    subscribeDocument: (agent, subscription, id, document) =>
      void documentOf.set(nameOf(agent, subscription), `${id} ${document}`),
    unsubscribe: (agent, subscription, spaces) => end(nameOf(agent, subscription), spaces),
    forget(agent, spaces) {
      const all = [...spaces];
      for (const name of [...names.keys(), ...documentOf.keys()]) {
        if (name.startsWith(`${agent} `)) end(name, all);
      }
    },
    onDocuments: notifyDocuments,
    onGraph(id, effect) {
      switch (effect.type) {
        case 'notify':
          return notify(id, effect.subscription, effect.changes);
        case 'need-closed':
          return core.note({ kind: 'need-closed', space: id, need: effect.need });
        case 'call-for-help':
          return callForHelp(id, effect.need, effect.capability);
      }
    },
  };
}

function nameOf(agent: Did, subscription: string): string {
  return `${agent} ${subscription}`;
}
