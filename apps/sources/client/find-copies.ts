/** Recognises clones of one repository, and one database that several sources share. */
import { hasResult, type Part, rejectPart } from './collect-parts.ts';
import { describeSources } from './describe-coverage.ts';
import { isServer } from './server-parts.ts';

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

/** Copies within one serve-only machine are a gap of that machine, so that it cannot stop a statement for all. */
export function leaveOutServerCopies(parts: readonly Part[]): Part[] {
  const served = parts.filter((part) => isServer(part.from) && hasResult(part));
  const reason = 'its machine has several copies of this table. Choose one with --owner or --path';
  const machines = [...Map.groupBy(served, ({ from }) => from.machine).values()];
  const leftOut = new Set(machines.filter((own) => describeCopies(own).length > 0).flat());
  return parts.map((part) => (leftOut.has(part) ? rejectPart(part, reason) : part));
}
