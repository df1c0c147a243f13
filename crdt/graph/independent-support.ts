/**
 * Finds the heaviest set of attestations of which no two share an agent, an owner, an LLM or a piece of evidence.
 * A further attestation only adds a choice, so it never lowers the result.
 */

/** Each mark has a prefix for its kind. A mark that the policy ignores is missing. */
export interface Supporter {
  readonly weight: number;
  readonly agent: string;
  readonly owner: string | undefined;
  readonly model: string | undefined;
  readonly evidence: readonly string[];
}

/** Set packing is NP-hard. The search is exact for 16 linked attestations, and otherwise keeps the best set so far. */
const choicesMax = 2 ** 16;

const marksOf = ({ agent, owner, model, evidence }: Supporter) =>
  [agent, owner ?? [], model ?? [], evidence].flat();

/** The supporters must be in the same order on all nodes. */
export function weighIndependent(supporters: readonly Supporter[]): number {
  return groupLinked(supporters).reduce((sum, group) => sum + weighGroup(group), 0);
}

function groupLinked(supporters: readonly Supporter[]): Supporter[][] {
  const byMark = new Map<string, Supporter[]>();
  for (const supporter of supporters) {
    for (const mark of marksOf(supporter)) {
      if (byMark.get(mark)?.push(supporter) === undefined) byMark.set(mark, [supporter]);
    }
  }

  return supporters.flatMap((first) => {
    if (!byMark.has(first.agent)) return [];

    const group = new Set([first]);
    for (const mark of group.values().flatMap(marksOf)) {
      for (const other of byMark.get(mark) ?? []) group.add(other);
      byMark.delete(mark);
    }
    return [[...group]];
  });
}

function weighGroup(group: readonly Supporter[]): number {
  const { weight } = group[0]!;
  if (group.length === 1) return weight;

  const models = new Map(group.map(({ agent, model }) => [agent, model]));
  const isBipartite = group.every(
    (supporter) =>
      supporter.weight === weight &&
      supporter.evidence.length === 0 &&
      models.get(supporter.agent) === supporter.model,
  );
  return isBipartite ? weight * countMatches(group) : searchHeaviest(group);
}

/** A maximum matching between agents, or their LLMs, and owners, by augmenting paths (Kuhn's algorithm). */
function countMatches(group: readonly Supporter[]): number {
  const choices = Map.groupBy(group, ({ model, agent }) => model ?? agent);
  const matched = new Map<string, string>();

  function place(voice: string, tried: Set<string>): boolean {
    for (const { owner = voice } of choices.get(voice)!) {
      if (tried.has(owner)) continue;
      tried.add(owner);
      if (matched.has(owner) && !place(matched.get(owner)!, tried)) continue;

      matched.set(owner, voice);
      return true;
    }
    return false;
  }

  // Owners from which no path leads on stay so until the matching changes.
  const tried = new Set<string>();
  for (const voice of choices.keys()) if (place(voice, tried)) tried.clear();
  return matched.size;
}

function searchHeaviest(group: readonly Supporter[]): number {
  const sorted = group
    .map((supporter) => ({ ...supporter, marks: marksOf(supporter) }))
    .sort((a, b) => b.weight - a.weight);
  const taken = new Set<string>();
  let choicesLeft = choicesMax + sorted.length;

  function search(from: number): number {
    let best = 0;
    for (let at = from; at < sorted.length && choicesLeft-- > 0; at++) {
      const { marks, weight } = sorted[at]!;
      if (marks.some((mark) => taken.has(mark))) continue;

      for (const mark of marks) taken.add(mark);
      best = Math.max(best, weight + search(at + 1));
      for (const mark of marks) taken.delete(mark);
    }
    return best;
  }

  return search(0);
}
