/** Which part of an answer is an agent's own, and which parts come before it. Agents of different authors share no ids. */
import type { TextSimilarity } from '../../protocol/attention/index.ts';
import { listGivenUp } from '../../protocol/job/coordination.ts';
import type { JobView } from '../../protocol/job/job-view.ts';
import { runningIntentions } from '../../protocol/job/roles.ts';
import type { Requirement } from '../../protocol/messages.ts';
import type { Situation } from '../job/index.ts';

/** From this similarity on two short texts mean the same. Judgement: unrelated ones reach 0.2 with the built-in embedder. */
export const sameMeaningMin = 0.3;

/** The id of the part that is nearest in meaning to `text`, if one is near. */
export function findPart(
  text: string,
  parts: readonly Requirement[],
  similarity: TextSimilarity,
): string | undefined {
  return parts
    .map(({ id, text: own }) => ({
      id,
      nearness: Math.max(similarity(text, own), similarity(text, id.replaceAll('-', ' '))),
    }))
    .filter((one) => one.nearness >= sameMeaningMin)
    .sort((a, b) => b.nearness - a.nearness)[0]?.id;
}

/** One capability is one part, under the same id wherever it runs: agents started twice share it. */
export function partIdOf(can: string): string {
  const [first = 'part', ...rest] = can.toLowerCase().match(/[\p{L}\p{N}]+/gu) ?? [];
  let id = first.slice(0, idLengthMax);
  for (const word of rest) {
    if (id.length + 1 + word.length > idLengthMax) break;
    id += `-${word}`;
  }
  return id;
}

const idLengthMax = 64;

/** A part that is written sooner needs no more than its claim, which lasts ten seconds, ms. */
const holdAfterMs = 3_000;

/**
 * Keep a part beyond its claim, so that another agent of the same trade does not pay for it too, and repeat its writes.
 * Call the answer when the work ends.
 */
export function holdPart(own: string, { space, view }: Situation): () => void {
  const said = { type: 'progress', task: view.goalId ?? '', fencing: 0, content: { holds: own } } as const;
  // A refusal reaches the agent's `error` listeners.
  const timer = setTimeout(() => space?.post(said).catch(() => undefined), holdAfterMs);
  return () => clearTimeout(timer);
}

/** Another agent said that it holds the part, and still gives signs of life. */
export function isHeldByOther(own: string, { space, view, self }: Situation): boolean {
  const holders = (space?.entries() ?? [])
    .filter((one) => one.type === 'progress' && typeof one.content === 'object' && one.content.holds === own)
    .map((one) => one.from);
  return runningIntentions(view, Date.now()).some(
    ({ agent, about }) => agent !== self && holders.includes(agent) && about.includes(own),
  );
}

/** Parts that others promised, that are not there yet, and that do not wait for `own` themselves. */
export function listComing(own: string, { view, standing }: Situation): readonly string[] {
  const made = new Set(standing.flatMap((one) => one.meets));
  const givenUp = listGivenUp(view);
  return (
    view.requirements
      .map((one) => one.id)
      .filter((id) => id !== own && view.providers.has(id) && !made.has(id) && !givenUp.has(id))
      // Two that wait for each other: the first by name begins.
      .filter((id) => own > id || !isWaitingFor(view, id, own))
  );
}

/** Whether the part `id` waits for `other`, directly or through others. */
function isWaitingFor(view: JobView, id: string, other: string, seen = new Set<string>()): boolean {
  if (seen.has(id)) return false;
  seen.add(id);
  const on = view.blocked.filter((one) => one.about.includes(id)).flatMap((one) => one.on);
  return on.includes(other) || on.some((next) => isWaitingFor(view, next, other, seen));
}
