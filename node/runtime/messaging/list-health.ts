/** Answers the query `health`. */
import * as z from 'zod';
import type { Did, NodeId } from '../../../protocol/brand.ts';
import { accept, refuse } from '../../../protocol/errors.ts';
import type { EdgeMessageOf } from '../../../protocol/messages.ts';
import type { WorkerReport } from '../../../protocol/work/index.ts';
import type { LocalAgent } from '../presence/index.ts';
import type { MessagingComponents } from './messaging-components.ts';

type Parts = Pick<MessagingComponents, 'experience' | 'presence' | 'roster'>;

const healthFilter = z.object({ kinds: z.array(z.string()).max(256) });

/** To a guest, all workers are healthy. */
export function answerHealth(parts: Parts, { link }: LocalAgent, { filter }: EdgeMessageOf<'query'>) {
  const kinds = healthFilter.safeParse(filter).data?.kinds;
  if (kinds === undefined)
    return refuse('AMP-1005', 'Give the kinds of work as a list of texts.', 'filter.kinds');
  return accept({ items: link?.access?.limits === undefined ? listHealth(parts, kinds) : [] });
}

/** Without `kinds` it lists all. Only operators may see that, because a kind can be the text of a private request. */
export function listHealth(
  { experience, presence, roster }: Parts,
  kinds?: readonly string[],
): WorkerReport[] {
  return experience.health.list(kinds).flatMap((finding) => {
    const attachment = presence.registry.locate(finding.agent as Did);
    if (attachment === undefined) return [];
    const { name = finding.agent.slice(-8), node } = attachment;
    return { ...finding, name, machine: roster.nameOf(node as NodeId) };
  });
}
