/** A PostgreSQL database as a share. It holds no connection between requests. */
import { reasonOf } from '../../../../client/internal.ts';
import { fieldsOf } from '../../../../protocol/fields-of.ts';
import { adviseOnWaiting } from '../../consent/describe-waiting.ts';
import { qualify } from '../../consent/judge-tables.ts';
import { openPostgresConsent, type PostgresConsentInit } from '../../consent/postgres-consent.ts';
import { restrictColumns } from '../../consent/restrict-listing.ts';
import type { Listing, Share } from '../../serve/open-exit.ts';

export interface PostgresInit extends PostgresConsentInit {
  readonly allowsQueries: boolean;
}

export const databaseNameOf = (url: string) =>
  decodeURIComponent(new URL(url).pathname.slice(1)) || 'postgres';

/** `onResult` gets the reason of each failure. After a success, it gets what waits for consent, if anything does. */
export function openPostgresShare(
  init: PostgresInit,
  onResult: (problem: string | undefined) => void,
): Share {
  const { server, tables, unmask, allowsQueries, consent } = init;
  const file = databaseNameOf(server.url);
  const review = openPostgresConsent(init);
  let pending: ReturnType<typeof review> | undefined;

  async function listRelations(deadlineAtMs: number) {
    try {
      const reviewed = await review(deadlineAtMs);
      onResult(consent && adviseOnWaiting(reviewed.waitingColumns.map(qualify), consent.command));
      return reviewed;
    } catch (error) {
      onResult(reasonOf(fieldsOf(error).cause ?? error));
      throw new Error((error as Error).message);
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
      const { relations, ...columns } = await pending;
      const lost = tables.filter(
        (name) => isNamed(name) && !relations.some((relation) => relation.name === name),
      );
      const text = `it cannot read ${lost.join(', ')} any more`;
      if (lost.length > 0 && request.kind === 'query') throw new Error(text);
      const listing: Listing = {
        inputs: [{ kind: 'postgres', file, server, relations }],
        gaps: lost.length === 0 ? [] : [{ severity: 'unread', text: `${file}: ${text}.` }],
      };
      return restrictColumns(listing, request, columns);
    },
  };
}
