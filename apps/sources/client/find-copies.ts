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

/**
 * A copy on a serve-only machine is a gap of that machine, so that it cannot stop a statement for all. A trusted
 * machine's copy counts in its place, or else that of the first server by name.
 */
export function leaveOutServerCopies(parts: readonly Part[]): Part[] {
  const holders = new Map<string, Part>();
  const reasons = new Map<Part, string>();
  function keep(part: Part): void {
    for (const key of listKeys(part)) holders.set(key, part);
  }

  for (const part of parts) if (!isServer(part.from)) keep(part);
  const served = parts
    .filter((part) => isServer(part.from) && hasResult(part))
    .sort((a, b) => a.from.machine.localeCompare(b.from.machine));

  for (const own of Map.groupBy(served, ({ from }) => from.machine).values()) {
    const hasOwnCopies = describeCopies(own).length > 0;
    for (const part of own) {
      const [holder] = listKeys(part).flatMap((key) => holders.get(key) ?? []);
      if (hasOwnCopies)
        reasons.set(part, 'its machine has several copies of this table. Choose one with --owner or --path');
      else if (holder === undefined) keep(part);
      else
        reasons.set(
          part,
          `it has a copy of the table on ${holder.from.machine}, which was counted instead. Choose one with --on`,
        );
    }
  }
  return parts.map((part) => (reasons.has(part) ? rejectPart(part, reasons.get(part)) : part));
}

function listKeys({ reply, rowCount }: Part): string[] {
  return rowCount ? (reply?.identities ?? []).map(({ table, id }) => `${id} ${table}`) : [];
}
