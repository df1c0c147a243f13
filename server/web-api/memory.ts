/**
 * Knowledge graph queries for the web UI. The operator reads everything on the node; other viewers query through their
 * own agent.
 */
import * as z from 'zod';
import type { Known } from '../../client/graph/index.ts';
import type { Observability } from '../../node/observability/index.ts';
import { authorize } from '../../node/permissions/index.ts';
import type { SpaceId } from '../../protocol/brand.ts';
import { AmpError, isCodeNamed } from '../../protocol/errors.ts';
import type { JsonObject } from '../../protocol/json.ts';
import * as f from '../../protocol/message-fields.ts';
import type { PageViewer } from './person.ts';

export const memoryLookSchema = z.object({
  what: z.enum(['graph', 'newest', 'beliefs', 'around', 'conflicts', 'traces', 'history', 'in-jobs']),
  filter: z.looseObject({ space: f.spaceId, entity: z.string().max(384).optional() }),
  text: z.string().max(2_000).optional(),
});
export type MemoryLookAsked = z.infer<typeof memoryLookSchema>;

const itemsMax = 100;
/** The number of recent spaces that a search covers, in addition to the commons. */
const searchedMax = 30;

export function listMemories({ peer, journal }: Observability, viewer: PageViewer) {
  const withVotes = new Set(peer.decisions.list().flatMap((vote) => ('space' in vote ? vote.space : [])));
  const isOnlyForVotes = (id: SpaceId) =>
    withVotes.has(id) &&
    journal.find(id) === undefined &&
    !peer.memory.storedSpace(id)?.graph.view.nodes.size;

  const spaces = peer.spaces
    .list()
    .filter((id) => authorize(viewer.access, 'POST /memory').ok || viewer.isMember(id))
    .filter((id) => !isOnlyForVotes(id));
  return spaces
    .toSorted()
    .reverse()
    .map((id) => ({ id, name: journal.find(id)?.query.slice(0, 80) ?? id, at: journal.find(id)?.at }));
}

export async function lookIntoMemory(
  observability: Observability,
  viewer: PageViewer,
  asked: MemoryLookAsked,
): Promise<readonly unknown[]> {
  const { peer } = observability;
  const { space, entity = '' } = asked.filter;
  const isOperator = authorize(viewer.access, 'POST /memory').ok;

  async function readAll(what: string, filter: JsonObject, text?: string, limit = itemsMax) {
    await new Promise<void>((resolve) => peer.memory.prepare(what, filter, text, resolve));
    const found = peer.memory.look(what, filter, text, limit);
    if (found.ok) return found.value.items;
    // A space has no knowledge graph until the first write.
    if (isCodeNamed(found.refusal.code, 'not-a-member')) return [];
    throw new AmpError(found.refusal.code, found.refusal.message);
  }

  async function read(what: string, filter: JsonObject, text?: string, limit = itemsMax) {
    if (isOperator) return readAll(what, filter, text, limit);
    const agent = await viewer.person!.agent();
    const found = await agent.askNode({ type: 'query', what, filter, text, limit: Math.min(limit, 1_000) });
    return found.items as readonly unknown[];
  }

  if (asked.what === 'in-jobs') {
    const found: Known[] = [];
    for (const { id } of listMemories(observability, viewer).slice(0, searchedMax)) {
      const near = (await read(
        'graph',
        { ...(asked.filter as JsonObject), space: id, types: ['fact', 'hypothesis'] },
        asked.text,
        10,
      )) as Known[];
      found.push(
        ...near.filter(({ body }) => !body.tags?.includes('known')).map((claim) => ({ ...claim, space: id })),
      );
    }
    return found;
  }
  if (asked.what === 'newest') {
    // This read checks the viewer's permission, and opens the space.
    if ((await read('graph', { space }, undefined, 1)).length === 0) return [];
    const ids = peer.memory.storedSpace(space as SpaceId)?.graph.view.nodes.selectNewest(itemsMax) ?? [];
    return ((await read('graph', { space, ids })) as Known[]).toSorted((a, b) => b.at - a.at);
  }
  if (asked.what === 'history') {
    if ((await read('graph', { space, ids: [entity] })).length === 0) return [];
    const changes = (await readAll('history', { space, entity }, undefined, 1_000)) as readonly {
      key: string;
    }[];
    // A relation names another entry, which the viewer may be kept from reading.
    return changes.filter(({ key }) => isOperator || !key.startsWith('r/'));
  }
  if (asked.what !== 'around') return read(asked.what, asked.filter as JsonObject, asked.text);
  return read('relations', { space, entity });
}
