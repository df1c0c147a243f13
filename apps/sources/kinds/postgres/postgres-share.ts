/** A PostgreSQL database as a share. It holds no connection between requests. */
import { reasonOf } from '../../../../client/internal.ts';
import type { MaskInit } from '../../../host/release/credentials.ts';
import type { Share } from '../../serve/open-exit.ts';
import { type Relation, readCatalogue } from './read-catalogue.ts';
import type { Server } from './session.ts';

export interface PostgresInit extends MaskInit {
  readonly server: Server;
  readonly tables: readonly string[];
  readonly allowsQueries: boolean;
}

export const databaseNameOf = (url: string) =>
  decodeURIComponent(new URL(url).pathname.slice(1)) || 'postgres';

/** `onResult` gets the reason of each failure, and `undefined` after each success. */
export function openPostgresShare(
  { server, tables, unmask, allowsQueries }: PostgresInit,
  onResult: (problem: string | undefined) => void,
): Share {
  const file = databaseNameOf(server.url);
  let pending: Promise<Relation[]> | undefined;

  async function listRelations(deadlineAtMs: number): Promise<Relation[]> {
    try {
      const relations = await readCatalogue(server, deadlineAtMs, tables);
      onResult(undefined);
      return relations;
    } catch (error) {
      onResult(reasonOf(Object(error).cause ?? error));
      throw new Error(Object(error).message);
    } finally {
      pending = undefined;
    }
  }

  return {
    unmask,
    allowsQueries,
    async listInputs(request, { deadlineAtMs }) {
      const isNamed = (name: string) =>
        request.kind !== 'query' || request.sql.toLowerCase().includes(name.replace('.', '_').toLowerCase());
      // A server that is down must not make a query of logs incomplete.
      const isForLogs =
        request.kind === 'query' && /\b(?:lines|requests)\b/i.test(request.sql) && !tables.some(isNamed);
      if (request.kind === 'follow' || isForLogs) return { inputs: [] };

      // Requests that arrive together share one connection.
      pending ??= listRelations(deadlineAtMs);
      const relations = await pending;
      const lost = tables.filter((name) => isNamed(name) && !relations.some((one) => one.name === name));
      const text = `it cannot read ${lost.join(', ')} any more`;
      if (lost.length > 0 && request.kind === 'query') throw new Error(text);
      return {
        inputs: [{ kind: 'postgres', file, server, relations }],
        gaps: lost.length === 0 ? [] : [{ severity: 'unread', text: `${file}: ${text}.` }],
      };
    },
  };
}
