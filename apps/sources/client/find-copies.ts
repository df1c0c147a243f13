/** Recognises clones of one repository, and one database that several sources share. */
import type { Gap } from '../../../protocol/sources/index.ts';
import { hasResult, type Part, rejectPart } from './collect-parts.ts';
import { describeSources } from './describe-coverage.ts';
import { isServer } from './server-parts.ts';

type Claim = ReturnType<typeof listClaims>[number];

/** One sentence for each table of which several copies have sent rows. */
export function describeCopies(parts: readonly Part[]): string[] {
  const sentences = groupByAncestor(parts)
    .map(selectCopies)
    .filter(({ length }) => length > 0)
    .map(
      (own) =>
        `There are ${own.length} copies of ${own[0]!.table}, in ${nameSources(own)}, so a total would count its rows more than once. Choose one with --on, --owner or --path.`,
    );
  return [...new Set(sentences)];
}

/** A notice for the tables that have only begun as copies, such as shards from one image. They all count. */
export function noteCommonAncestors(collected: readonly (readonly Part[])[]): Gap[] {
  const sentences = collected
    .flatMap(groupByAncestor)
    .filter((own) => selectCopies(own).length < own.length)
    .map(
      (own) =>
        `${own.length} tables ${own[0]!.table}, in ${nameSources(own)}, have a common ancestor. Rows that they have from it count in each.`,
    );
  return [...new Set(sentences)].map((text) => ({ severity: 'assumed', text }));
}

/**
 * A copy on a serve-only machine is a gap of that machine, so that it cannot stop a statement for all. A trusted
 * machine's copy counts in its place, or else that of the first server by name.
 */
export function leaveOutServerCopies(parts: readonly Part[]): Part[] {
  const holders = new Map<string, Part>();
  const reasons = new Map<Part, string>();
  function keep(part: Part): void {
    for (const key of listClaims(part).flatMap(listOwnKeys)) holders.set(key, part);
  }

  for (const part of parts) if (!isServer(part.from)) keep(part);
  const served = parts
    .filter((part) => isServer(part.from) && hasResult(part))
    .sort((a, b) => a.from.machine.localeCompare(b.from.machine));

  for (const own of Map.groupBy(served, ({ from }) => from.machine).values()) {
    const hasOwnCopies = describeCopies(own).length > 0;
    for (const part of own) {
      const [holder] = listClaims(part)
        .flatMap(listKeysOfCopies)
        .flatMap((key) => holders.get(key) ?? []);
      if (hasOwnCopies) {
        reasons.set(part, 'its machine has several copies of this table. Choose one with --owner or --path');
      } else if (holder === undefined) {
        keep(part);
      } else {
        reasons.set(
          part,
          `it has a copy of the table on ${holder.from.machine}, which was counted instead. Choose one with --on`,
        );
      }
    }
  }
  return parts.map((part) => (reasons.has(part) ? rejectPart(part, reasons.get(part)) : part));
}

function listClaims({ from, reply, rowCount }: Part) {
  return rowCount ? (reply?.identities ?? []).map((identity) => ({ ...identity, from })) : [];
}

const nameSources = (claims: readonly Claim[]) =>
  describeSources([...new Set(claims.map(({ from }) => from))]);

function groupByAncestor(parts: readonly Part[]): Claim[][] {
  const groups = Map.groupBy(parts.flatMap(listClaims), ({ table, id }) => `${id} ${table}`);
  return [...groups.values()].filter(({ length }) => length > 1);
}

function selectCopies(claims: readonly Claim[]): Claim[] {
  const entries = claims.flatMap((claim) => listOwnKeys(claim).map((key) => ({ key, claim })));
  const byKey = Map.groupBy(entries, ({ key }) => key);
  return claims.filter((own) =>
    listKeysOfCopies(own).some((key) => byKey.get(key)?.some(({ claim }) => claim !== own)),
  );
}

/** With these keys, a thousand shards need not be compared in pairs. */
function listOwnKeys({ table, id, head, ancestors = [] }: Claim): string[] {
  const states =
    head === undefined ? ['unknown'] : [`at ${head}`, ...ancestors.map((ancestor) => `past ${ancestor}`)];
  return ['any', ...states].map((state) => `${id} ${table} ${state}`);
}

/** A copy has the same head, is ahead or behind, or does not name its head, as a standby does. */
function listKeysOfCopies({ table, id, head, ancestors = [] }: Claim): string[] {
  const states =
    head === undefined
      ? ['any']
      : [`at ${head}`, `past ${head}`, ...ancestors.map((ancestor) => `at ${ancestor}`), 'unknown'];
  return states.map((state) => `${id} ${table} ${state}`);
}
