/** The mesh-wide knowledge graph as a source. The requester's own node has it, so no clue leaves that node. */
import type { Agent } from '../../../client/connection/index.ts';
import type { Known } from '../../../client/graph/index.ts';
import { hasOriginMark } from '../../../protocol/models/fence.ts';
import { hasWhole, recordCharsMax, type SourceRequest } from '../../../protocol/sources/index.ts';
import type { SourceAnswer } from './ask-source.ts';

export const graphName = 'knowledge graph';
/** A graph up to this size is read once. A larger one is searched for each identifier. */
const smallGraphMax = 50;
const candidatesMax = 20;

/** The returned function resolves with `undefined` if the graph has no claims. */
export function openGraphSource(agent: Agent) {
  async function query(limit: number, text?: string) {
    const kinds = ['fact', 'hypothesis'];
    const filter = { space: 'commons', types: kinds, statuses: kinds, ...(text !== undefined && { min: 0 }) };
    const { items } = await agent.askNode({ type: 'query', what: 'graph', filter, text, limit });
    return items as readonly Known[];
  }
  let first: ReturnType<typeof query> | undefined;

  return async ({ identifiers = [] }: SourceRequest): Promise<SourceAnswer | undefined> => {
    first ??= query(smallGraphMax + 1);
    const known = await first;
    if (known.length === 0) return undefined;

    const found = identifiers.map(async (identifier) => {
      const claims = known.length <= smallGraphMax ? known : await query(candidatesMax, identifier);
      // A document may have dictated a claim with an origin mark, so that enters no job unasked.
      return claims
        .filter(({ body }) => hasWhole(body.text, identifier) && !hasOriginMark(body.text))
        .map(({ id, status, body }) => ({
          text: body.text.slice(0, recordCharsMax).toWellFormed(),
          place: `${status} ${id}`,
          identifier,
        }));
    });
    const records = (await Promise.all(found)).flat();
    return { name: graphName, records, passages: [], passageCounts: new Map(), notices: [] };
  };
}
