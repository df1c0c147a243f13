/** Recognises clones of one repository, and one database that several sources share. */
import type { Part } from './collect-parts.ts';
import { describeSources } from './describe-coverage.ts';

/** One sentence for each table of which several copies have sent rows. */
export function describeCopies(parts: readonly Part[]): string[] {
  const claims = parts.flatMap(({ from, reply, rowCount }) =>
    rowCount ? (reply?.identities ?? []).map((identity) => ({ ...identity, from })) : [],
  );
  const copies = [...Map.groupBy(claims, ({ table, id }) => `${id} ${table}`).values()];
  const sentences = copies
    .filter(({ length }) => length > 1)
    .map((own) => {
      const sources = describeSources([...new Set(own.map(({ from }) => from))]);
      return `There are ${own.length} copies of ${own[0]!.table}, in ${sources}, so a total would count its rows more than once. Choose one with --on, --owner or --path.`;
    });
  return [...new Set(sentences)];
}
