/**
 * The second search. "The P-4 is made by Douro Works" does not say where the maker is based, but the name "Douro Works"
 * leads to a passage that does, at any owner.
 */
import type { Did } from '../../protocol/brand.ts';
import { mergeCopies } from './merge-copies.ts';
import type { OwnerReply, OwnerRequest } from './owner-protocol.ts';
import { type Passage, placeOf, relevantScoreMin } from './passage.ts';

export type AskOwner = (owner: Did, request: OwnerRequest) => Promise<OwnerReply | string>;

export const T = {
  anchors: 2,
  anchors2: 1,
  share: 0.7,
  limit: 4,
  base: 0.45,
  slope: 0.6,
  decay: 0.9,
  direct: 0.1,
  cap: 0.99,
  min: 0.15,
};
/** Owners that are asked for names, besides those that the first search reached. */
const furtherOwnersMax = 16;

/** The passages of all replies. */
export function listPassages(replies: Iterable<readonly [Did, OwnerReply | string]>): readonly Passage[] {
  return [...replies].flatMap(([agent, reply]) => {
    if (typeof reply === 'string') return [];
    const { name, isRestricted } = reply;
    return reply.passages.map((passage) => ({
      agent,
      name,
      ...passage,
      ...(passage.copies && { copies: passage.copies.map((copy) => ({ name, ...copy })) }),
      ...(isRestricted && { isRestricted }),
    }));
  });
}

/**
 * Returns the passages of `replies` and those that their names lead to. Names from a restricted passage go only to its
 * own owner. Owners that are new or fail in the second search are added to `replies`.
 *
 * @param owners the most promising first
 */
export async function followLinks(
  replies: Map<Did, OwnerReply | string>,
  owners: readonly Did[],
  ask: AskOwner,
): Promise<readonly Passage[]> {
  const found = new Map(listPassages(replies).map((passage) => [keyOf(passage), passage]));
  const direct = new Map(found);
  const further = owners.filter((owner) => !replies.has(owner)).slice(0, furtherOwnersMax);
  const followed = new Set<string>();

  async function follow(anchor: Passage): Promise<readonly Passage[]> {
    followed.add(keyOf(anchor));
    const { names, rest } = anchor.lead!;
    const reached = owners.filter((owner) => {
      const reply = replies.get(owner);
      // A passage that has every word of the query gives no reason to involve more owners.
      if (reply === undefined) return rest !== '' && further.includes(owner);
      return typeof reply !== 'string' && reply.isRestricted !== undefined && !reply.isWithheld;
    });
    const first = replies.get(anchor.agent);
    const isOpen = typeof first === 'object' && first.isRestricted === false && !anchor.isRestricted;
    const latest = await Promise.all(
      (isOpen ? reached : [anchor.agent]).map(
        async (owner) => [owner, await ask(owner, { text: rest, names, limit: T.limit })] as const,
      ),
    );
    for (const [owner, reply] of latest)
      if (typeof reply === 'string')
        replies.set(owner, replies.has(owner) ? `in the second search, ${reply}` : reply);
      else if (!replies.has(owner)) replies.set(owner, { ...reply, passages: [], score: 0 });
    const linked = listPassages(latest).filter(
      (one) => names.includes(one.link ?? '') && keyOf(one) !== keyOf(anchor) && one.score >= T.min,
    );
    return mergeCopies(linked, T.limit).map((passage, rank) => {
      const strength = (T.base + T.slope * passage.score) * T.decay ** rank;
      const score = anchor.score * strength + T.direct * (direct.get(keyOf(passage))?.score ?? 0);
      const step = { name: anchor.name, ...placeOf(anchor), link: passage.link! };
      return {
        ...passage,
        score: Math.floor(1_000 * Math.min(score, T.cap * anchor.score)) / 1_000,
        via: [...(anchor.via ?? []), step],
      };
    });
  }

  for (const anchorsMax of [T.anchors, T.anchors2]) {
    const ranked = mergeCopies([...found.values()]);
    const scoreMin = Math.max(relevantScoreMin, T.share * (ranked[0]?.score ?? 0));
    const anchors = ranked
      .filter(
        (one) =>
          (one.via !== undefined || one.score >= scoreMin) &&
          one.lead !== undefined &&
          !followed.has(keyOf(one)),
      )
      .slice(0, anchorsMax);
    for (const passage of (await Promise.all(anchors.map(follow))).flat())
      if (passage.score > (found.get(keyOf(passage))?.score ?? 0)) found.set(keyOf(passage), passage);
  }
  return [...found.values()];
}

const keyOf = ({ agent, file, page, text }: Passage) => JSON.stringify([agent, file, page, text]);
